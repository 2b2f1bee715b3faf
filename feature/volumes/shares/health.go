package shares

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// doubt is a question to a server that has failed, or that waits for its answer.
type doubt struct {
	// since is the time of the first such question in a row.
	since time.Time
	// err is the last failure, or nil.
	err error
}

// ask fails unless the server of a mount answers within a time.
func (m *Mounter) ask(ctx context.Context, dir string, limit time.Duration) error {
	return m.await(ctx, dir, limit, func() error {
		return m.observe(dir, func() error { return describe(unix.Statfs(dir, &unix.Statfs_t{})) })
	})
}

// observe asks a question, and keeps the doubt about a mount point until it has a good answer.
func (m *Mounter) observe(dir string, question func() error) error {
	m.mu.Lock()
	if _, doubted := m.doubts[dir]; !doubted {
		m.doubts[dir] = doubt{since: time.Now()}
	}
	m.mu.Unlock()

	err := question()

	m.mu.Lock()
	defer m.mu.Unlock()
	if d, mounted := m.doubts[dir]; mounted && err != nil {
		m.doubts[dir] = doubt{d.since, err}
	} else {
		delete(m.doubts, dir)
	}
	return err
}

var errNotMounted = errors.New("the share is not mounted, and no container starts without it")

// Check fails if a directory is that of a share, and is not mounted or has a server that does not answer.
func (m *Mounter) Check(ctx context.Context, dir string) error {
	if filepath.Dir(filepath.Dir(dir)) != m.dir {
		return nil
	}
	if !isMounted(dir) {
		return errNotMounted
	}
	if err := m.ask(ctx, dir, answerTime); err != nil {
		return fmt.Errorf("the share is mounted, but %w", err)
	}
	return nil
}

// Outage is a mounted share that its pod can't use.
type Outage struct {
	PodID, ID string
	Since     time.Time
	Cause     error
}

const (
	// outagePatience is how long [Mounter.Outages] waits. Somebody may be waiting for `peer why`.
	outagePatience = time.Second
	// silence is how long a server may take for an answer before that counts as an outage.
	silence = 5 * time.Second
)

// Outages asks the servers of all mounts, and returns the shares that are unavailable, sorted.
func (m *Mounter) Outages(ctx context.Context) []Outage {
	var asked sync.WaitGroup
	mounted := map[string]bool{}
	for _, podID := range names(m.dir) {
		for _, dir := range m.points(podID, nil) {
			if mounted[dir] = isMounted(dir); mounted[dir] {
				asked.Go(func() { _ = m.ask(ctx, dir, outagePatience) }) // the doubts have the result
			}
		}
	}
	asked.Wait()

	m.mu.Lock()
	maps.DeleteFunc(m.doubts, func(dir string, _ doubt) bool { return !mounted[dir] })
	m.mu.Unlock()
	return m.outagesAt(time.Now())
}

func (m *Mounter) outagesAt(now time.Time) (list []Outage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for dir, d := range m.doubts {
		if d.err != nil || now.Sub(d.since) >= silence {
			list = append(list, Outage{filepath.Base(filepath.Dir(dir)), filepath.Base(dir), d.since, cmp.Or(d.err, errNoAnswer)})
		}
	}

	slices.SortFunc(list, func(a, b Outage) int { return cmp.Or(cmp.Compare(a.PodID, b.PodID), cmp.Compare(a.ID, b.ID)) })
	return list
}
