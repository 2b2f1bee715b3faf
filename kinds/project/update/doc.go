// Package update names the fields by which a project follows its tags, and says which image a container runs after an update.
//
// An update leaves a container's image as people wrote it, and records the digest in a field of its own. Package updater writes that.
package update
