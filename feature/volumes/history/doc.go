// Package history keeps earlier states of a directory, on a file system whose files share blocks.
//
// A snapshot is a list of files. Their content is in objects: clones of one part of a file each, which nothing changes afterwards.
// A snapshot inherits the objects of the one before it wherever the file still has the same blocks. So it costs a look at each file,
// and a clone of the parts that have changed.
//
//	index.json    the snapshots, oldest first
//	ID.list       the files of one snapshot, in gob and zstd
//	objects/HEX   a part of a file, at its own offset in a sparse file
//
// A snapshot exists while it is in the index and has its list. A crash leaves only files that nothing names, which [History.Sweep] removes.
//
// Start with [History.Begin]. [History.Open] reads a snapshot, and [Surplus] says which ones can go.
package history
