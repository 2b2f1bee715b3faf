// Package store keeps a peer's log and its local keys on disk, in Badger. Start reading at
// [Open], [Store.Commit] and [Store.Recover].
//
// A data directory contains these files:
//
//	LOCK       ID of the process that has the directory open; the lock itself is on the directory
//	FORMAT     version of the layout, and the machine that the directory belongs to
//	highwater  number of the last commit and the peer's own head, outside the database
//	reserve    reserved disk space, for closing and opening the database on a full disk
//	db/        the database
//	checkpoint the folded state up to some entries, so that a start folds only later
//	           ones; it is ignored in case of doubt
//
// # Durability
//
// [Store.Commit] is atomic and durable. Once it returns nil, the whole commit survives a
// crash and a power loss. If the machine stops earlier, [Store.Recover] finds the whole
// commit or nothing. A commit
//
//  1. waits until the high-water file of the previous commit is synced;
//  2. writes and syncs the database transaction;
//  3. writes the high-water file;
//  4. returns, while the file is synced in the background.
//
// Invariant: the commit number in the high-water file is never above that of the last
// durable commit in the database, and on disk it is at most one below, with the exception
// that follows. So if the database
// is behind the file, it has lost its tail: Badger silently cuts off a torn or rotten
// record when it opens. If the database is one commit ahead, the machine only crashed
// before the file was synced. Only the write of the next record can tear the record of a
// commit, and it waits until the file durably contains that commit.
//
// The exception is a commit with nothing but entries from other peers. It syncs the database,
// and leaves the file to the kernel or to the next commit of own data. If a power cut comes before
// that and also damages the database, the loss of such commits is not reported. Anti-entropy
// brings their entries back from any peer that has them.
//
// A commit that is too large for one transaction is written in parts. The transaction of
// each part includes an undo record with the previous values of its keys. The last
// transaction writes the new commit number and deletes the undo records. [Open] rolls back
// an unfinished commit with the undo records that are left. A large commit costs one sync
// per part.
//
// Commits also compact logs. A batch with stubs replaces the batches that it was made from,
// if these are complete and sound and end with the same hash.
//
// # Integrity
//
// Every stored value has a checksum over its key and its bytes, in addition to Badger's
// own. The record of the last commit holds the number of keys and the sum of their
// checksums. Recover compares them, so it notices a table that is missing or that Badger
// ignores, even if all remaining data is sound. Damage is contained: Recover returns all
// readable data and lists the rest.
//
// # Full disks
//
// Badger writes through memory maps, where a full disk causes a fatal signal instead of an
// error. The store therefore checks before each commit that the disk has room for
// everything that the commit can cause. If not, it returns [ErrDiskFull] before it writes
// anything. It also allocates the blocks of the write-ahead log in advance. A commit that
// fits into these blocks needs no free space, so a machine can still report that other
// programs filled its disk. All commits succeed again as soon as there is space.
//
// Badger writes tables in the background, right after the commit that filled a memtable. A
// compaction that is due at a start runs within [Open], right after its check. If another
// program takes all free space during such a write, the process still ends. No commit is
// lost, and the reserve lets it start again.
//
// After a commit that failed midway, the content of the disk is unknown until it is read
// again, so the store returns [ErrBroken] until it is reopened. A failed sync is never
// retried, since the kernel reports such an error only once.
//
// # Badger's options
//
// The options (badger.go) suit a small machine with one writer. To measure them, run the
// benchmarks Open and Commit, and test/bench/logbench, which compares a peer with etcd.
//
//   - Values are stored in parts of at most 256 KiB in the tree, and never in the value log:
//     if a sync of the value log fails, Badger only logs the error and acknowledges the write.
//   - The memtable has 8 MiB, since a full disk can need a multiple of it at once. Commits of 64
//     changes wrote 18,000 changes/s, and between 11,300 and 15,100 with 4, 16 or 64 MiB. These
//     differences are within the noise.
//   - Tables are not compressed, and there is no block cache. Snappy saves a third of the disk, and
//     costs up to twice the CPU time when a start reads the whole log.
//   - The compactors run only while they have work (compactors.go).
//   - Iterators don't prefetch, which would start a goroutine for each value. That halves the CPU
//     time to read the log.
//   - After the database was read in full it is reopened, because mapped tables count as memory of
//     the process: 357 MiB instead of 24 with 100,000 objects.
//   - One sync per commit: with three in sequence, a commit of 33 writes took 4.0 ms instead of 3.0
//     on a busy machine.
package store
