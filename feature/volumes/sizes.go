package volumes

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/singleflight"
	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/volume/record"
)

// Data without a size has no file system that could tell its usage, and the figure of an image includes its history. So the files are
// counted. A list shows the last count with its time, and repeats a count the more rarely, the more files there are.

const (
	// fewFiles is the number of files and directories that every list counts again.
	fewFiles = 100
	// restPerFile is how long a count lasts for each further one, up to longestRest.
	restPerFile = 10 * time.Millisecond
	longestRest = time.Hour
	// countPatience is how long a list waits for counts that replace earlier ones. They go on without it.
	countPatience = 250 * time.Millisecond
)

// count is the result of visiting all files of some data.
type count struct {
	bytes, files int64
	began        time.Time
	// volume and role are those of the data at that time, and used says whether a pod had it.
	volume string
	role   record.Role
	used   bool
}

// isDue reports whether a list repeats the count.
func (c count) isDue(d *record.Data) bool {
	rest := min(time.Duration(c.files-fewFiles)*restPerFile, longestRest)
	return time.Since(c.began) >= rest || c.role != d.Role || c.used != (len(d.Users) > 0)
}

// counts holds the last count for each data of one name of a volume.
type counts struct {
	last    sync.Map // of count, by the name of the data
	running singleflight.Group
}

func (c *counts) get(d *record.Data) (count, bool) {
	stored, _ := c.last.Load(d.Name)
	last, ok := stored.(count)
	return last, ok && last.volume == d.Volume
}

// start counts the files of data, unless that is in progress. The channel delivers once the count is stored.
func (c *counts) start(k disk, d *record.Data) <-chan singleflight.Result {
	name, next := d.Name, count{began: time.Now(), volume: d.Volume, role: d.Role, used: len(d.Users) > 0}
	return c.running.DoChan(d.Volume+"/"+name, func() (any, error) {
		next.bytes, next.files = k.walk()
		c.last.Store(name, next)
		return next, nil
	})
}

// flush writes a file system's cached data to its disk, and waits for that until the context ends. Until then, XFS counts several
// further blocks for each new file as used, so small files seem to take six times their space.
func (c *counts) flush(ctx context.Context, k disk) {
	flushed := c.running.DoChan(string(k), func() (any, error) {
		dir, err := os.Open(k.at("fs"))
		if err != nil {
			return nil, err
		}
		defer dir.Close()
		return nil, unix.Syncfs(int(dir.Fd()))
	})

	select {
	case <-flushed: // after a failure, the figure is only higher
	case <-ctx.Done():
	}
}

// prune forgets the data that a record no longer has.
func (c *counts) prune(r *record.Record) {
	for name := range c.last.Range {
		if r.Named(name.(string)) == nil {
			c.last.Delete(name)
		}
	}
}

// listedUsage returns the bytes that data takes, and when they were counted if that was before the list began. It waits for the first
// count, and with exact for any, until the context ends.
func (n *volumeDir) listedUsage(ctx context.Context, d *record.Data, began time.Time, exact bool) (bytes int64, counted time.Time) {
	k := n.disk(d)
	if k.sized() && !k.hasHistory() {
		if exact && d.Role == record.Home {
			n.counts.flush(ctx, k)
		}
		return k.usage(), time.Time{}
	}

	last, known := n.counts.get(d)
	if known && !exact && !last.isDue(d) {
		return last.bytes, last.began
	}

	var late <-chan time.Time
	if known && !exact {
		late = time.After(time.Until(began.Add(countPatience)))
	}
	select {
	case <-n.counts.start(k, d):
	case <-late:
	case <-ctx.Done():
	}

	last, _ = n.counts.get(d)
	if last.began.Before(began) {
		return last.bytes, last.began
	}
	return last.bytes, time.Time{}
}

// knowsUsage reports whether the data has a mounted file system whose figures are those of the data.
func (k disk) knowsUsage() bool { return k.device() != "" && !k.hasHistory() }

// recentUsage is like [disk.usage]. For data with a history, it returns the figure of the newest snapshot, and counts nothing.
func (n *volumeDir) recentUsage(k disk) int64 {
	if list, _ := n.history(k).List(); len(list) > 0 && time.Since(list[len(list)-1].Until) < 2*timedEvery {
		return list[len(list)-1].Used
	}
	return k.usage()
}

// usage returns the space that the data takes now, in bytes.
func (k disk) usage() int64 {
	if k.knowsUsage() {
		return k.used()
	}
	bytes, _ := k.walk()
	return bytes
}

// walk returns the space that the data's files take, and the number of files and directories. It skips those that it can't read.
func (k disk) walk() (bytes, files int64) {
	_ = filepath.Walk(k.data(), func(_ string, info fs.FileInfo, err error) error {
		files++
		if err == nil && !info.IsDir() {
			s := info.Sys().(*syscall.Stat_t)
			bytes += s.Blocks * 512 / max(int64(s.Nlink), 1)
		}
		return nil
	})
	return bytes, files
}
