// Package seed copies files of an image or a config into a volume, before a container starts. Other containers may
// use the volume meanwhile, so no link in it can lead outside.
package seed
