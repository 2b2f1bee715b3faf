// Package subpath gives a part of a volume a path that no container can redirect.
//
// The OCI runtime mounts by path, and another container can replace any directory of a shared volume with a link meanwhile. So the
// kernel resolves the subpath once, confined to the volume, and the open file is mounted outside of it. That mount is a pin.
// It is needed only until the runtime has created the container's own mounts.
package subpath
