// Package rootfs reads the files of a container's image before it starts.
//
// The part in seed*.go copies files of an image or a config into a volume, before a container starts. Other containers may use the
// volume meanwhile, so no link in it can lead outside.
//
// The part in users*.go sets the user and the groups of a container. Names are looked up in the files of its image. Start reading at
// [WithUser].
package rootfs
