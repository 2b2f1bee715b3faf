package podlogs

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"starling.dev/starling/feature/logs"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/kinds/host"
)

const (
	// MachineLimit is the most bytes that a machine keeps of the output of pods that have ended.
	MachineLimit = 512 << 20
	// keepFor is how long the logs of a stay remain after its end.
	keepFor = 24 * time.Hour
	// maxStays limits the archive's directories, which a job that runs each minute would multiply.
	maxStays = 2000
	// share is the part of the archive's limit to which the logs of one stay are cut, so that it displaces few others.
	share = 4
	// block is the least room that a file takes.
	block = 4 << 10
	// describeWithin bounds the delay of a pod's removal.
	describeWithin = 2 * time.Second
	// retryEvery is the pause between the attempts to read the descriptions of stays, from the second on.
	retryEvery = time.Minute

	// stayFile holds a stay as JSON, in its directory. No container can have this name.
	stayFile = "pod.json"
	// fencedFile marks the directory of a fork's pod.
	fencedFile = "pod.fenced"
)

// stay is an entry of the archive.
type stay struct {
	Pod   logs.Pod
	Ended time.Time
	Bytes int64

	name   string // of its directory
	unread bool   // an error that may pass has hidden its description
}

func (s *Store) archived(name string) string { return filepath.Join(s.cfg.StateDir, "ended", name) }

// loadArchive reads the entries from the disk. After an error that may pass, a later call tries those again that are missing.
func (s *Store) loadArchive() {
	if due := s.retryAt.Load(); s.loaded.Load() || (due != nil && s.cfg.Now().Before(*due)) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	entries, err := os.ReadDir(s.archived(""))
	if err != nil && !os.IsNotExist(err) { // it is missing until a pod has ended
		return
	}

	known := map[string]stay{}
	for _, e := range s.ended {
		known[e.name] = e
	}
	s.ended = nil
	for _, entry := range entries {
		e, isKnown := known[entry.Name()]
		if !isKnown || e.unread {
			e = s.readStay(entry, e)
		}
		if known[e.name].unread && !e.unread {
			s.announce()
		}
		s.ended = append(s.ended, e)
	}
	slices.SortFunc(s.ended, func(a, b stay) int { return a.Ended.Compare(b.Ended) })

	s.loaded.Store(!slices.ContainsFunc(s.ended, func(e stay) bool { return e.unread }))
	if len(known) > 0 {
		s.retryAt.Store(new(s.cfg.Now().Add(retryEvery)))
	}
}

// readStay reads the description of an entry. before is the result of the last attempt, if there was one.
func (s *Store) readStay(dir os.DirEntry, before stay) stay {
	e := stay{name: dir.Name()}
	text, err := os.ReadFile(filepath.Join(s.archived(e.name), stayFile))
	if err == nil && json.Unmarshal(text, &e) == nil {
		return e
	}

	e = before
	if !before.unread {
		e = s.unknownStay(dir)
	}
	e.unread = err != nil && !os.IsNotExist(err) && dir.IsDir()
	return e
}

// unknownStay returns an entry without a pod. No query selects it, and it expires like the others.
func (s *Store) unknownStay(dir os.DirEntry) stay {
	e := stay{name: dir.Name(), Ended: s.cfg.Now(), Bytes: cut(s.archived(dir.Name()), s.cfg.Limit)}
	if info, err := dir.Info(); err == nil {
		e.Ended = info.ModTime()
	}
	return e
}

// Begin prepares the directory of a pod's logs, before a container starts. It records the pod's credentials, and marks the directory
// of a fork's pod, since the cluster may no longer describe the pod when [Store.Keep] asks.
func (s *Store) Begin(ctx context.Context, podID, dir string) error {
	known, err := s.cfg.Describe(ctx, []string{podID})
	if err != nil {
		return err
	}
	if err := s.record(ctx, known[podID], podID, dir); err != nil { // a full disk must not keep a container from restarting
		s.cfg.Log.Warn("can't record the credentials that a pod's output must not show", "pod", known[podID].Name, "error", err)
	}

	if !known[podID].Fenced || isFenced(dir) {
		return nil
	}
	return fsync.Replace(filepath.Join(dir, fencedFile), nil)
}

// isFenced reports whether a directory has the mark of [Store.Begin], or may have it.
func isFenced(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, fencedFile))
	return !os.IsNotExist(err)
}

// Keep moves the logs of a pod that leaves this machine into the archive. If it can't, they are removed with the pod.
func (s *Store) Keep(ctx context.Context, pod host.PodSandbox, dir string) {
	name, exists := stayOf(pod.ID, dir)
	if !exists {
		return
	}
	s.loadArchive()

	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	known, _ := s.cfg.Describe(ctx, []string{pod.ID}) // without an answer, only its name finds the pod
	e := stay{Pod: known[pod.ID], Ended: s.cfg.Now(), name: name}
	if e.Pod.Name == "" {
		e.Pod = logs.Pod{Namespace: pod.Namespace, Name: pod.Name, Fenced: isFenced(dir)}
	}

	e.Bytes = cut(dir, s.cfg.Limit/share)
	unrecorded := s.record(ctx, e.Pod, pod.ID, dir) != nil && !hasCredentials(dir)
	if e.Pod.Name == "" || e.Bytes > s.cfg.Limit || unrecorded {
		s.Opened() // the readers must list again
		return
	}

	// The waits for the disk are outside the lock, which would hold up other containers.
	text, err := json.Marshal(e)
	err = errors.Join(err, fsync.Replace(filepath.Join(dir, stayFile), text), os.MkdirAll(s.archived(""), 0o700))
	if err = errors.Join(err, s.moveIn(e, dir), fsync.Dir(s.archived(""))); err != nil {
		s.cfg.Log.Warn("the output of a pod that has ended may not be kept", "pod", e.Pod.Name, "error", err)
	}
}

func (s *Store) moveIn(e stay, dir string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.announce()

	if err := os.Rename(dir, s.archived(e.name)); err != nil {
		return err
	}
	s.ended = append(s.ended, e)
	s.expire()
	return nil
}

// cut removes the oldest segments of a stay until it has at most limit bytes, and returns its size. Each container's last one stays.
func cut(dir string, limit int64) (size int64) {
	type file struct {
		path string
		os.FileInfo
	}
	var older []file
	containers, _ := os.ReadDir(dir) // a failure shows when the directory is moved
	for _, c := range containers {
		segments, _ := os.ReadDir(filepath.Join(dir, c.Name()))
		for i, entry := range segments {
			info, err := entry.Info()
			if err != nil {
				continue
			}
			size += max(info.Size(), block)
			if i < len(segments)-1 {
				older = append(older, file{filepath.Join(dir, c.Name(), entry.Name()), info})
			}
		}
	}

	slices.SortStableFunc(older, func(a, b file) int { return a.ModTime().Compare(b.ModTime()) })
	for _, f := range older {
		if size > limit && os.Remove(f.path) == nil {
			size -= max(f.Size(), block)
		}
	}
	return size
}

// Expire removes the oldest logs of the archive while they are too old, the archive is too large, or the disk is short.
func (s *Store) Expire() {
	s.masks.expire()
	s.loadArchive()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expire()
}

// Erase removes the whole archive.
func (s *Store) Erase() {
	s.loadArchive()
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, e := range s.ended {
		s.remove(e)
	}
	s.ended = nil
	s.announce()
}

func (s *Store) expire() {
	var total int64
	for _, e := range s.ended {
		total += e.Bytes
	}

	for len(s.ended) > 0 {
		oldest := s.ended[0]
		if s.cfg.Now().Sub(oldest.Ended) < keepFor && total <= s.cfg.Limit && len(s.ended) <= maxStays && !s.cfg.Short() {
			return
		}
		s.remove(oldest)
		s.ended, total = slices.Delete(s.ended, 0, 1), total-oldest.Bytes
		s.announce()
	}
}

func (s *Store) remove(e stay) {
	if err := os.RemoveAll(s.archived(e.name)); err != nil {
		s.cfg.Log.Warn("can't remove the output of a pod that has ended", "error", err)
	}
}
