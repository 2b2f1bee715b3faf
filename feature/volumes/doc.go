// Package volumes keeps the data of volumes on a machine's disk, and sends it to other machines and to backups.
//
// Each name has a directory, NAMESPACE.NAME, with the file record.json and a directory for each set of data. The
// pods' files are in fs/data there. If the volume has a size, fs is a file system in the file image. Package record
// has the rules, and package mirror copies the files.
//
// Start with [Store].
//
// The part in backups*.go answers the API's questions about the backups of a volume, on the machine that opens their repository.
package volumes
