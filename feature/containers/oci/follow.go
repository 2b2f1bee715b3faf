package oci

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// followPatience is how long a follower waits for the last lines of an old run once a later
// run has begun to write. It waits only if the old run's logger died without a closing
// line. It is also the limit of every wait, in case the kernel drops notices.
const followPatience = time.Second

// followLog reads the existing lines and then follows the log.
func followLog(ctx context.Context, dir string, o LogOptions, each func(LogLine) error) error {
	// Watch before reading, so that no line is missed.
	notices, err := watchDir(dir)
	if err != nil {
		return err
	}
	defer notices.close()
	list, err := segments(dir)
	if err != nil {
		return err
	}
	r, err := readSegments(ctx, dir, list, o, each)
	if err != nil {
		return err
	}

	r.isBounded = false
	for ctx.Err() == nil {
		if _, err := r.read(dir, math.MaxInt, false, matching(ctx, o, each)); err != nil {
			return err
		}
		if gone := notices.wait(ctx); gone {
			return nil
		}
	}
	return ctx.Err()
}

// dirNotices reports changes in a directory.
type dirNotices struct{ file *os.File }

func watchDir(dir string) (*dirNotices, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("follow the log: %w", err)
	}
	n := &dirNotices{os.NewFile(uintptr(fd), "inotify")}
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_MODIFY|unix.IN_CREATE|unix.IN_DELETE_SELF|unix.IN_ONLYDIR); err != nil {
		n.close()
		return nil, fmt.Errorf("follow the log: %w", err)
	}
	return n, nil
}

func (n *dirNotices) close() { n.file.Close() }

// wait returns when something has changed or ctx ends, but at most after followPatience.
// gone means that the directory was removed.
func (n *dirNotices) wait(ctx context.Context) (gone bool) {
	if err := n.file.SetReadDeadline(time.Now().Add(followPatience)); err != nil {
		return true
	}
	stop := context.AfterFunc(ctx, func() { n.file.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	buffer := make([]byte, 4096)
	read, err := n.file.Read(buffer)
	if err != nil {
		return errors.Is(err, fs.ErrClosed)
	}
	return dirGone(buffer[:read])
}

// dirGone reports whether the directory itself was removed.
func dirGone(notices []byte) bool {
	const head = unix.SizeofInotifyEvent
	for len(notices) >= head {
		mask := binary.NativeEndian.Uint32(notices[4:8])
		if mask&(unix.IN_DELETE_SELF|unix.IN_IGNORED) != 0 {
			return true
		}
		size := head + int(binary.NativeEndian.Uint32(notices[12:16]))
		notices = notices[min(size, len(notices)):]
	}
	return false
}
