package oci

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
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
	at, err := readSegments(ctx, dir, list, o, each)
	for err == nil && ctx.Err() == nil {
		waited, gone := notices.wait(ctx)
		if gone {
			return nil
		}
		err = at.advance(dir, waited, o.Since, matching(ctx, o, each))
	}
	if err == nil {
		err = ctx.Err()
	}
	return err
}

// advance reads the new lines in the cursor's segment and in the segments after it. patient
// means that the last wait timed out.
func (c *cursor) advance(dir string, patient bool, since time.Time, each func(LogLine) error) error {
	for {
		// List the segments before reading. Lines written before the next segment was
		// opened are then read first.
		list, err := segments(dir)
		if err != nil {
			return err
		}
		if err := c.read(dir, endOfFile, since, each); err != nil {
			return err
		}
		next, ok := c.next(list, patient)
		if !ok {
			return nil
		}
		if !next.follows(c.at) {
			c.joiner.skip()
		}
		*c = cursor{at: next, joiner: c.joiner}
	}
}

// next returns the segment to continue with, if it is time to leave the current one. The
// next segment of the same run follows at once. A later run follows once it has written
// something and the current run has ended.
func (c *cursor) next(list []segment, patient bool) (segment, bool) {
	at := slices.IndexFunc(list, func(s segment) bool { return s.compare(c.at) > 0 })
	if at < 0 {
		return segment{}, false
	}
	next := list[at]
	here := slices.ContainsFunc(list, func(s segment) bool { return s.compare(c.at) == 0 })
	sameRun := next.Run == c.at.Run
	return next, sameRun || !here || (next.Size > 0 && (c.ended || patient))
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
// waited means that it timed out, gone that the directory was removed.
func (n *dirNotices) wait(ctx context.Context) (waited, gone bool) {
	if err := n.file.SetReadDeadline(time.Now().Add(followPatience)); err != nil {
		return false, true
	}
	stop := context.AfterFunc(ctx, func() { n.file.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	buffer := make([]byte, 4096)
	read, err := n.file.Read(buffer)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return true, false
	}
	if err != nil {
		return false, errors.Is(err, fs.ErrClosed)
	}
	return false, dirGone(buffer[:read])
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
