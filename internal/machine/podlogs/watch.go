package podlogs

import (
	"encoding/binary"
	"fmt"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/wake"
)

// Watcher tells which of many logs have grown, with one inotify instance.
type Watcher struct {
	// Grown delivers a value when [Watcher.Take] has news.
	Grown <-chan struct{}

	store *Store
	file  *os.File
	fd    int
	done  chan struct{}

	mu      sync.Mutex       // guards the fields below
	watches map[int32]string // the ID of each watched log
	byID    map[string]int32
	grown   map[string]bool
}

// Watch returns a watcher without logs. The caller must close it.
func (s *Store) Watch() (*Watcher, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("follow the logs: %w; raise the sysctl fs.inotify.max_user_instances", err)
	}

	grown := make(chan struct{}, 1)
	w := &Watcher{
		Grown: grown, store: s, file: os.NewFile(uintptr(fd), "inotify"), fd: fd, done: make(chan struct{}),
		watches: map[int32]string{}, byID: map[string]int32{}, grown: map[string]bool{},
	}
	go w.receive(grown)
	return w, nil
}

// Close ends the watcher.
func (w *Watcher) Close() {
	w.file.Close()
	<-w.done
}

// Add watches a log until it is written to. Call it before each reading. A log that is written to all the time thus costs one
// event for each reading, and not one for each line.
func (w *Watcher) Add(l Log) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, watched := w.byID[l.ID()]; watched || l.Ended {
		return nil
	}

	return w.store.In(l, func(dir string) error {
		watch, err := unix.InotifyAddWatch(w.fd, dir, unix.IN_MODIFY|unix.IN_ONESHOT|unix.IN_ONLYDIR)
		if os.IsNotExist(err) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("follow the logs: %w; raise the sysctl fs.inotify.max_user_watches", err)
		}
		w.watches[int32(watch)], w.byID[l.ID()] = l.ID(), int32(watch)
		return nil
	})
}

// Take returns the IDs of the logs that were written to since the last call.
func (w *Watcher) Take() map[string]bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	grown := w.grown
	w.grown = map[string]bool{}
	return grown
}

func (w *Watcher) receive(grown chan<- struct{}) {
	defer close(w.done)
	buffer := make([]byte, 16<<10)
	for {
		n, err := w.file.Read(buffer)
		if err != nil {
			return
		}
		w.note(buffer[:n])
		wake.Signal(grown)
	}
}

func (w *Watcher) note(events []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for len(events) >= unix.SizeofInotifyEvent {
		watch, mask := int32(binary.NativeEndian.Uint32(events)), binary.NativeEndian.Uint32(events[4:])
		events = events[unix.SizeofInotifyEvent+int(binary.NativeEndian.Uint32(events[12:])):]

		if mask&unix.IN_Q_OVERFLOW != 0 {
			for other := range w.watches {
				w.fire(other)
			}
		}
		w.fire(watch)
	}
}

func (w *Watcher) fire(watch int32) {
	if id, ok := w.watches[watch]; ok {
		w.grown[id] = true
		delete(w.watches, watch)
		delete(w.byID, id)
	}
}
