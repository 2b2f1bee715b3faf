package volumes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// A program can go on writing to a full disk, into files that it has allocated before. So copies and moves must need no new space there:
// the record has a spare file, and a round does without a snapshot.

// spareSlack is how much a record can grow on a full disk, in bytes.
const spareSlack = 16 << 10

func (n *volumeDir) spareFile() string { return filepath.Join(n.dir, "record.spare") }

// keepSpare allocates the spare file for a record of some size, if the disk has room. The caller holds mu.
func (n *volumeDir) keepSpare(size int) {
	if info, err := os.Stat(n.spareFile()); err == nil && info.Size() >= int64(size+spareSlack/2) {
		return
	}
	_ = fsync.Replace(n.spareFile(), make([]byte, size+spareSlack)) // the next update tries again
}

// store replaces the record durably. On a full disk, it overwrites the spare file, and the two change places. The caller holds mu.
func (n *volumeDir) store(raw []byte) error {
	err := fsync.Replace(n.file(), raw)
	if !errors.Is(err, unix.ENOSPC) {
		return err
	}

	n.swapping.Lock()
	defer n.swapping.Unlock()
	if overwrite(n.spareFile(), raw) != nil {
		return err
	}
	if unix.Renameat2(unix.AT_FDCWD, n.spareFile(), unix.AT_FDCWD, n.file(), unix.RENAME_EXCHANGE) != nil {
		return err
	}
	return fsync.Dir(n.dir)
}

// overwrite writes JSON to an existing file, durably. It pads that with spaces, so the file keeps its blocks.
func overwrite(path string, raw []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return err
	}
	_, err = f.Write(append(raw, bytes.Repeat([]byte(" "), max(int(info.Size())-len(raw), 0))...))
	return cmp.Or(err, f.Sync())
}

// mayPauseInstead reports whether a round whose snapshot has failed can send the home itself, while its pods are paused. That takes a
// full disk, and a copy that only lacks the changes since an earlier round: a pause is too short for more.
func (n *volumeDir) mayPauseInstead(ctx context.Context, d *record.Data, round round, failure error) bool {
	var refusal *lifecycle.Error
	lacksRoom := errors.Is(failure, unix.ENOSPC) || errors.Is(failure, errSqueezed) ||
		(errors.As(failure, &refusal) && refusal.Code == api.DiskFull)
	return lacksRoom && ctx.Err() == nil && n.disk(d).spare() == 0 && n.lastCopy(round.Volume, round.To).complete
}
