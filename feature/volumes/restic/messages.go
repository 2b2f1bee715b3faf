package restic

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"
)

// maxMessages limits the bytes that are kept of one line, and of restic's messages.
const maxMessages = 32 << 10

// retryLine matches restic's report of a request that it repeats, and captures the cause.
var retryLine = regexp.MustCompile(`returned error, retrying after \S+ (.*)`)

// stackFrame matches a function and its place in the source, as restic prints them after an unexpected error.
var stackFrame = regexp.MustCompile(`(?m)^\S+\n\t?\S+\.(?:go|s):\d+\n`)

// messages sorts the lines of restic's standard error as they arrive. There may be one for each file of a backup.
type messages struct {
	// onRetry is called with the number of retries so far. Optional.
	onRetry func(retries int)
	// dir is restic's working directory, and began the time of its start.
	dir   string
	began time.Time

	partial []byte // the beginning of the next line
	retries int
	retried string // the cause of the last retry
	// vanished and unreadable count the files that a backup has skipped.
	vanished, unreadable int
	firstUnreadable      string
	other                strings.Builder
}

// Write implements io.Writer.
func (m *messages) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		if len(m.partial) < maxMessages {
			m.partial = append(m.partial, line...)
		}
		if bytes.HasSuffix(line, []byte("\n")) {
			m.flush()
		}
	}

	return len(p), nil
}

// report is a line of restic in JSON. Before version 0.17, an error of the system has only its parts.
type report struct {
	Type    string `json:"message_type"`
	Message string
	Item    string
	Error   struct {
		Message string
		Err     syscall.Errno
	}
}

// flush ends the current line.
func (m *messages) flush() {
	line := strings.TrimSpace(string(m.partial))
	m.partial = m.partial[:0]

	var r report
	_ = json.Unmarshal([]byte(line), &r) // most lines are text, and errors have many shapes
	retry := retryLine.FindStringSubmatch(line)

	switch {
	case r.Type == "error":
		m.skipped(r)
	case retry != nil:
		m.retries, m.retried = m.retries+1, retry[1]
		if m.onRetry != nil {
			m.onRetry(m.retries)
		}
	case line != "" && m.other.Len() < maxMessages:
		m.other.WriteString(cmp.Or(r.Message, line) + "\n")
	}
}

// skipped counts a file that restic could not read.
func (m *messages) skipped(r report) {
	cause := r.Error.Message
	if r.Error.Err != 0 {
		cause = r.Error.Err.Error()
	}

	// restic may give the cause only as text.
	missing := strings.HasSuffix(cause, syscall.ENOENT.Error()) || strings.HasSuffix(cause, syscall.ENOTDIR.Error())
	if missing || (cause == "" && m.gone(r.Item)) {
		m.vanished++
		return
	}

	m.unreadable++
	if m.firstUnreadable == "" {
		m.firstUnreadable = fmt.Sprintf("%s: %s", r.Item, cmp.Or(cause, "restic gives no reason"))
	}
}

// gone reports whether a file was removed or replaced during the backup. restic 0.14 leaves out the cause of some errors.
func (m *messages) gone(item string) bool {
	if item == "" || strings.ContainsRune(item, utf8.RuneError) { // JSON has changed the name
		return false
	}
	if !filepath.IsAbs(item) {
		item = filepath.Join(m.dir, item)
	}

	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, item, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME, &stat)
	if err != nil {
		return errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR)
	}

	return stat.Mask&unix.STATX_BTIME != 0 && time.Unix(stat.Btime.Sec, int64(stat.Btime.Nsec)).After(m.began)
}

// summary returns what restic has said about a failure.
func (m *messages) summary() string {
	return cmp.Or(stackFrame.ReplaceAllString(m.other.String(), ""), m.retried, m.firstUnreadable)
}
