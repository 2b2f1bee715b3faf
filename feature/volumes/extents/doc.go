// Package extents finds the blocks in which two files differ without reading them, and lets files share blocks.
//
// A file system never overwrites a block that two files share. So a file still has the content of its clone wherever both have the
// same place on the disk. That holds only while the clone exists, and after the file's dirty pages have been written.
//
// Start with [Of] and [Share].
package extents
