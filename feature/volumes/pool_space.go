package volumes

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/feature/volumes/mirror"
)

// A write that the pool accepts must find a block on the machine's disk, or it is lost. Three rules see to that:
//
//  1. The file fs/reserve, which has no blocks there, takes up all that the disk could not give. So programs get ENOSPC from the pool.
//  2. Once the disk is tight, all free space of the pool gets its blocks, and other programs can't take them any more.
//  3. Until then, the ballast holds blocks for the writes in progress if another program fills the disk at one stroke.

const ballastFile = "ballast"

// kept returns the bytes of the machine's disk that the pool leaves to others. The ballast has as many.
func (p pool) kept() int64 {
	total, _ := space(string(p.disk))
	return spared(total) / 2
}

// slack returns by how many bytes the image's blocks exceed those that the pool's files need. Blocks that are free but not trimmed
// raise it, and those that are used but not written yet lower it.
func (p pool) slack() int64 {
	var image unix.Stat_t
	_ = unix.Stat(p.at("image"), &image) // one that can't be read has no blocks
	_, free := space(p.at("fs"))
	return image.Blocks*512 - (image.Size - free - p.length("fs/reserve"))
}

// available returns the bytes that the pool's files can still get. It is negative if they have got too many.
func (p pool) available() int64 {
	_, free := space(string(p.disk))
	return free + p.length(ballastFile) + p.slack() - p.kept()
}

// isTight reports whether the machine counts its disk as full.
func (p pool) isTight() bool { return p.spare() == 0 }

// leaveFree resizes the reserve, so that the pool has about so many free bytes.
func (p pool) leaveFree(bytes int64) error {
	before := p.length("fs/reserve")
	if err := p.reserveUntilFree(bytes, bytes/16); err != nil || p.length("fs/reserve") <= before {
		return err
	}
	return p.punchReserve(before)
}

// reserved returns the places of the reserve from an offset on, in order. The reserve has them durably.
func (p pool) reserved(from int64) ([]extents.Range, error) {
	reserve, err := os.OpenFile(p.at("fs/reserve"), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	defer reserve.Close()
	places, err := extents.Places(reserve, extents.Range{From: from, To: p.length("fs/reserve")})
	slices.SortFunc(places, func(a, b extents.Range) int { return cmp.Compare(a.From, b.From) })
	return places, cmp.Or(err, reserve.Sync())
}

// punchReserve gives the blocks of the reserve back to the machine, from an offset on.
func (p pool) punchReserve(from int64) error {
	places, err := p.reserved(from)
	if err != nil {
		return err
	}
	return p.fallocate(unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, places)
}

// back gives blocks to all of the pool but the reserve.
func (p pool) back() error {
	places, err := p.reserved(0)
	if err != nil {
		return err
	}
	var rest []extents.Range
	var at int64
	for _, r := range append(places, extents.Range{From: p.length("image")}) {
		if at < r.From {
			rest = append(rest, extents.Range{From: at, To: r.From})
		}
		at = r.To
	}
	return p.fallocate(unix.FALLOC_FL_KEEP_SIZE, rest)
}

func (p pool) fallocate(mode uint32, ranges []extents.Range) error {
	image, err := os.OpenFile(p.at("image"), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer image.Close()
	for _, r := range ranges {
		if err := unix.Fallocate(int(image.Fd()), mode, r.From, r.Len()); err != nil {
			return &os.PathError{Op: "change the blocks of", Path: image.Name(), Err: err}
		}
	}
	return nil
}

// trim gives the free ranges of at least a size back to the machine.
func (p pool) trim(least string) error {
	return run("fstrim", "--minimum", least, p.at("fs"))
}

// grow follows a machine's disk that was enlarged.
func (p pool) grow() error {
	inner, _ := space(p.at("fs"))
	length := max(p.wantedLength(), p.length("image"))
	if length-poolLog-inner < length/64 {
		return nil
	}
	if err := os.Truncate(p.at("image"), length); err != nil {
		return err
	}
	if err := run("losetup", "--set-capacity", p.device()); err != nil {
		return err
	}
	return run("xfs_growfs", "-d", p.at("fs"))
}

const (
	// The pool is trimmed once its slack has grown by trimFrom bytes, and at most every trimEvery. A trim delays writes.
	trimFrom  = 32 << 20
	trimEvery = 10 * time.Second
)

// poolKeeper applies the rules for the space of a pool, again and again. One goroutine uses it.
type poolKeeper struct {
	pool
	// isBacked says that all free space has its blocks, while the reserve has the length backedAt.
	isBacked bool
	backedAt int64
	// leastSlack is the lowest slack since the last trim.
	leastSlack int64
	trimmed    time.Time
	// free is the pool's free space, which was different before changed.
	free    int64
	changed time.Time
}

// balance does nothing unless the pool is mounted.
func (p *poolKeeper) balance() error {
	if p.device() == "" || p.failed() {
		*p = poolKeeper{pool: p.pool}
		return nil
	}
	return p.locked(func() error {
		limit := 2 * p.kept()
		if p.isBacked {
			limit += p.kept()
		}
		if p.available() < limit {
			return p.balanceTight()
		}
		return p.balanceRoomy()
	})
}

func (p *poolKeeper) balanceRoomy() error {
	err := cmp.Or(p.grow(), p.leaveFree(p.available()))

	slack := p.slack()
	p.leastSlack = min(p.leastSlack, slack)
	if p.isBacked || p.trimmed.IsZero() || (slack > p.leastSlack+trimFrom && time.Since(p.trimmed) > trimEvery) {
		err = cmp.Or(err, p.trim("1M"), p.punchReserve(0))
		p.isBacked, p.trimmed, p.leastSlack = false, time.Now(), p.slack()
	} else if p.isTight() && time.Since(p.trimmed) > time.Second { // the next write may take a new block, although others are free
		err = cmp.Or(err, p.trim("0"))
		p.trimmed, p.leastSlack = time.Now(), p.slack()
	}

	if p.length(ballastFile) == 0 && p.spare() > p.kept() {
		err = cmp.Or(err, allocate(p.at(ballastFile), p.kept()))
	}
	return err
}

func (p *poolKeeper) balanceTight() error {
	if err := os.Remove(p.at(ballastFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	available := p.available()
	if err := p.leaveFree(available); err != nil {
		return err
	}
	if p.isBacked && p.length("fs/reserve") >= p.backedAt {
		p.backedAt = p.length("fs/reserve")
		return nil
	}

	var err error
	p.isBacked, p.backedAt = true, p.length("fs/reserve")
	if available > 0 {
		err = p.back()
	} else { // the blocks that are left must go to the writes in progress
		err = mirror.Sync(p.at("fs"))
	}
	p.isBacked = err == nil
	return err
}
