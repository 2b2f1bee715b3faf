package store

import (
	"fmt"
	"log/slog"
	"strings"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
)

// compactAt is the number of tables in level 0 at which they are compacted.
const compactAt = 3

// badgerOptions returns options for a small machine with few, large, synced commits. The
// package documentation explains them. Without compaction the database writes no more than the
// reserve has room for.
func badgerOptions(dir string, logger *slog.Logger, compact bool) badger.Options {
	o := badger.DefaultOptions(dir)
	o.Logger = badgerLogger{logger}
	o.SyncWrites = false      // see walKeeper.sync
	o.DetectConflicts = false // there is only one writer
	o.MetricsEnabled = false
	o.NumGoroutines = 2

	o.MemTableSize = memTableSize
	o.NumMemtables = 2
	o.NumLevelZeroTables = compactAt
	o.NumLevelZeroTablesStall = 8
	o.NumCompactors = 2
	if !compact {
		o.NumCompactors = 0
		o.NumLevelZeroTablesStall = 1 << 20 // no compaction would end the stall
	}

	// No value is above ValueThreshold (see partSize), so the value log stays empty, needs
	// no garbage collection, and can be as small as Badger allows.
	o.ValueThreshold = 2 * partSize
	o.ValueLogFileSize = 1 << 20

	// Uncompressed tables are read directly from the page cache, which the kernel can
	// reclaim, instead of from a cache on our own heap.
	o.Compression = options.None
	o.BlockCacheSize = 0
	o.IndexCacheSize = 0
	o.ChecksumVerificationMode = options.OnBlockRead
	return o
}

// compactIfDue compacts level 0 of a closed database, if opening it could leave that to do. The caller has just
// found room for it. Badger would begin up to a second later, when the room may be gone.
func compactIfDue(dir string, logger *slog.Logger) error {
	n, err := countTables(dir)
	if err != nil || n < compactAt {
		return err
	}

	db, err := badger.Open(badgerOptions(dir, logger, false).WithCompactL0OnClose(true))
	if err != nil {
		return err
	}
	return db.Close()
}

// badgerLogger logs Badger's errors and warnings. It drops the progress messages, which are
// for debugging Badger.
type badgerLogger struct{ log *slog.Logger }

func (l badgerLogger) Errorf(f string, a ...any)   { l.log.Error(line(f, a), "part", "badger") }
func (l badgerLogger) Warningf(f string, a ...any) { l.log.Warn(line(f, a), "part", "badger") }
func (l badgerLogger) Infof(string, ...any)        {}
func (l badgerLogger) Debugf(string, ...any)       {}

func line(f string, a []any) string { return strings.TrimSpace(fmt.Sprintf(f, a...)) }
