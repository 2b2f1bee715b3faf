// Package volumes keeps the data of volumes on a machine's disk, and sends it to other machines and to backups.
//
// Each name has a directory, NAMESPACE.NAME, with the file record.json and a directory for each set of data. The
// pods' files are in fs/data there. If the volume has a size, fs is a file system in the file image. Otherwise it is a
// directory, or a link into the machine's [pool]. Package record has the rules, and package mirror copies the files. Package history
// keeps the timed snapshots in fs/history.
//
// Start with [Store]. [Store.Send] sends a copy, [Store.RunHistory] takes the timed snapshots, and
// [SyncStore] adds synchronous volumes.
package volumes
