// Package backup saves a cluster's state in a file, and restores it on a new machine.
//
// A backup holds the signed logs and the key of the machine that made it. It holds no volumes and no images. It is
// a gzip stream of gob values: a [Header], and then records (backup_linux.go). The command that a person runs
// encrypts it with age (encrypt.go), so a peer never sees a passphrase. Other systems than Linux have only that part.
package backup
