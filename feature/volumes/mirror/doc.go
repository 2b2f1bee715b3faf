// Package mirror makes one directory equal to another, on the same machine or over a stream.
//
// It keeps owners, modes, times of modification, links, named pipes, holes, ACLs and extended attributes. It skips
// sockets and devices. Neither the source's files nor the sender can lead it outside of its directories.
//
// Start with [Send] and [Target].
package mirror
