// Package docker inspects, stops and starts the containers of this computer's Docker. It runs the command docker, which knows the
// person's context and the daemon's version. Nothing here removes a container, an image or a volume.
//
// Start with [Containers].
package docker
