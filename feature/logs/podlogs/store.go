package podlogs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs"
)

// Config configures a [Store].
type Config struct {
	// StateDir is that of the container runtime.
	StateDir string
	// Describe returns those of some pods that the cluster knows, by ID.
	Describe func(ctx context.Context, ids []string) (map[string]logs.Pod, error)
	// Credentials returns those that a pod may have got, as far as the machine still has them.
	Credentials func(ctx context.Context, pod api.Key, id string) ([]string, error)
	// Key is the machine's private key. It encrypts the credentials that are kept with the logs.
	Key []byte
	// Short reports whether the disk lacks room.
	Short func() bool
	// Limit is the most bytes that the archive holds.
	Limit int64
	Now   func() time.Time
	Log   *slog.Logger
}

// Store holds the logs of a machine.
type Store struct {
	cfg      Config
	loaded   atomic.Bool               // the whole archive has been read
	retryAt  atomic.Pointer[time.Time] // before which it is not read again; nil if it may be now
	notifier notifier
	masks    masks

	mu      sync.RWMutex  // guards the fields below; a reader holds it so that no directory moves meanwhile
	ended   []stay        // the archive, oldest first
	changed chan struct{} // closed and replaced when a log may have appeared or gone
}

// New returns a store. It starts nothing.
func New(cfg Config) *Store { return &Store{cfg: cfg, changed: make(chan struct{})} }

// Log is the output of one container during one stay.
type Log struct {
	Pod       logs.Pod
	Container string
	// Ended says that the log is in the archive, and grows no more.
	Ended bool

	raw  bool // its lines keep their credentials
	stay string
	live string // the stay's directory before it ends
}

// ID identifies the log on its machine, also across restarts of the peer.
func (l Log) ID() string { return l.stay + "/" + l.Container }

func (l Log) podID() string { return l.stay[:strings.LastIndex(l.stay, "-")] }

// Opened tells the readers that a container has a new log.
func (s *Store) Opened() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.announce()
}

func (s *Store) announce() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// Changed returns a channel that is closed when the result of [Store.List] may have changed.
func (s *Store) Changed() <-chan struct{} {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.changed
}

// List returns the logs of the selected pods, sorted by ID.
func (s *Store) List(ctx context.Context, selects func(logs.Pod) bool) ([]Log, error) {
	s.loadArchive()
	dirs, err := oci.LogDirs(s.cfg.StateDir)
	if err != nil {
		return nil, err
	}
	pods, err := s.cfg.Describe(ctx, slices.Collect(maps.Keys(dirs)))
	if err != nil {
		return nil, err
	}

	s.mu.RLock()
	defer s.mu.RUnlock()
	var list []Log
	for id, pod := range pods {
		if !selects(pod) {
			continue
		}
		if name, ok := stayOf(id, dirs[id]); ok {
			list = appendLogs(list, dirs[id], Log{Pod: pod, stay: name, live: dirs[id]})
		}
	}
	for _, e := range s.ended {
		if e.Pod.Name != "" && selects(e.Pod) {
			list = appendLogs(list, s.archived(e.name), Log{Pod: e.Pod, Ended: true, stay: e.name})
		}
	}

	slices.SortFunc(list, func(a, b Log) int { return cmp.Compare(a.ID(), b.ID()) })
	return list, nil
}

// Gone returns those of some IDs of logs whose directories no longer exist. [Store.List] also lacks a log while its pod is unknown.
func (s *Store) Gone(ids []string) (gone []string) {
	if len(ids) == 0 {
		return nil
	}
	s.mu.RLock()
	defer s.mu.RUnlock()

	dirs, err := oci.LogDirs(s.cfg.StateDir)
	if err != nil {
		return nil
	}
	live := map[string]string{} // by stay
	for podID, dir := range dirs {
		if name, ok := stayOf(podID, dir); ok {
			live[name] = dir
		}
	}

	for _, id := range ids {
		name, container := path.Dir(id), path.Base(id)
		if _, err := os.Stat(filepath.Join(cmp.Or(live[name], s.archived(name)), container)); os.IsNotExist(err) {
			gone = append(gone, id)
		}
	}
	return gone
}

func appendLogs(list []Log, dir string, l Log) []Log {
	entries, _ := os.ReadDir(dir) // it may have been removed
	for _, e := range entries {
		if e.IsDir() {
			l.Container = e.Name()
			list = append(list, l)
		}
	}
	return list
}

// stayOf returns the name of the stay whose logs are in dir, if that exists.
func stayOf(podID, dir string) (string, bool) {
	var info syscall.Stat_t
	err := syscall.Stat(dir, &info)
	return fmt.Sprintf("%s-%d", podID, info.Ino), err == nil
}

// Read returns the next portion of a log's lines, as [oci.LogReader.Read] finds them, without the pod's credentials.
func (s *Store) Read(l Log, r *oci.LogReader, portion int, final bool) (lines []oci.LogLine, state oci.LogState, err error) {
	if _, err := s.maskOf(l); err != nil && !errors.Is(err, errUnreadable) { // before the reader moves, so that a retry loses nothing
		return nil, oci.LogMore, err
	}

	err = s.in(l, func(dir string) (err error) {
		state, err = r.Read(dir, portion, final, func(line oci.LogLine) { lines = append(lines, line) })
		return err
	})

	hide := s.hider(l) // after the reading, since the pod may have got a new value meanwhile
	for i, line := range lines {
		lines[i].Text = hide(line)
	}
	return lines, state, err
}

// in calls do with the current directory of a log, which stays in place meanwhile. The directory is missing if the log has expired.
// No container starts or stops until do returns.
func (s *Store) in(l Log, do func(dir string) error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()

	if !l.Ended {
		if name, ok := stayOf(l.podID(), l.live); ok && name == l.stay {
			return do(filepath.Join(l.live, l.Container))
		}
	}
	return do(filepath.Join(s.archived(l.stay), l.Container))
}
