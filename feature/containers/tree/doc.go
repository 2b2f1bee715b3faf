// Package tree copies files and directories as tar archives between file systems that don't
// trust each other, such as those of a container and a user. It never reads or writes
// outside the given [os.Root], whatever an archive contains, and even if a program changes
// files at the same time. Start reading at [PackDir] and [Unpack].
package tree
