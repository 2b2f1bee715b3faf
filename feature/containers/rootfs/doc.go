// Package rootfs prepares a container from the files of its image.
//
// [Seed] copies files of an image or a config into a volume. Other containers may use the volume meanwhile, so no link in it can lead
// outside. [WithUser] sets the user and the groups of a container, whose names it looks up in the image.
package rootfs
