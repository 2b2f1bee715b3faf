package podlogs

import (
	"encoding/binary"
	"fmt"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
)

// notifier is the one inotify instance of a store, since a machine has only few. It is open while there is a watcher.
type notifier struct {
	mu       sync.Mutex // guards the fields below, and those of the watchers; taken after the store's lock
	watchers int
	file     *os.File
	fd       int
	waiting  map[int32]map[*Watcher]string // by watch: those that wait for it, and the ID of its log
}

// Watcher tells which of many logs have grown.
type Watcher struct {
	// Grown delivers a value when [Watcher.Take] has news.
	Grown <-chan struct{}

	store  *Store
	signal chan struct{} // the other end of Grown; capacity 1

	watches map[string]int32 // by the ID of the log
	grown   map[string]bool
}

// Watch returns a watcher without logs. The caller must close it.
func (s *Store) Watch() (*Watcher, error) {
	n := &s.notifier
	n.mu.Lock()
	defer n.mu.Unlock()

	if n.watchers == 0 {
		fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
		if err != nil {
			return nil, fmt.Errorf("follow the logs: %w; raise the sysctl fs.inotify.max_user_instances", err)
		}
		n.file, n.fd, n.waiting = os.NewFile(uintptr(fd), "inotify"), fd, map[int32]map[*Watcher]string{}
		go n.receive(n.file)
	}
	n.watchers++

	signal := make(chan struct{}, 1)
	return &Watcher{Grown: signal, store: s, signal: signal, watches: map[string]int32{}, grown: map[string]bool{}}, nil
}

// Close ends the watcher.
func (w *Watcher) Close() {
	n := &w.store.notifier
	n.mu.Lock()
	defer n.mu.Unlock()

	for _, watch := range w.watches {
		delete(n.waiting[watch], w)
		if len(n.waiting[watch]) == 0 {
			delete(n.waiting, watch)
			_, _ = unix.InotifyRmWatch(n.fd, uint32(watch)) // it may just have fired
		}
	}

	n.watchers--
	if n.watchers == 0 {
		n.file.Close()
		n.file = nil
	}
}

// Add watches a log until it is written to. Call it before each reading. A log that is written to all the time thus costs one
// event for each reading, and not one for each line.
func (w *Watcher) Add(l Log) error {
	if l.Ended {
		return nil
	}

	return w.store.in(l, func(dir string) error {
		n := &w.store.notifier
		n.mu.Lock()
		defer n.mu.Unlock()
		if _, watched := w.watches[l.ID()]; watched {
			return nil
		}

		added, err := unix.InotifyAddWatch(n.fd, dir, unix.IN_MODIFY|unix.IN_ONESHOT|unix.IN_ONLYDIR)
		if os.IsNotExist(err) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("follow the logs: %w; raise the sysctl fs.inotify.max_user_watches", err)
		}

		watch := int32(added) // the same for all who watch this directory
		if n.waiting[watch] == nil {
			n.waiting[watch] = map[*Watcher]string{}
		}
		n.waiting[watch][w], w.watches[l.ID()] = l.ID(), watch
		return nil
	})
}

// Take returns the IDs of the logs that were written to since the last call.
func (w *Watcher) Take() map[string]bool {
	w.store.notifier.mu.Lock()
	defer w.store.notifier.mu.Unlock()

	grown := w.grown
	w.grown = map[string]bool{}
	return grown
}

// receive runs until the file is closed.
func (n *notifier) receive(file *os.File) {
	buffer := make([]byte, 16<<10)
	for {
		size, err := file.Read(buffer)
		if err != nil {
			return
		}

		n.mu.Lock()
		if n.file == file {
			n.note(buffer[:size])
		}
		n.mu.Unlock()
	}
}

func (n *notifier) note(events []byte) {
	for len(events) >= unix.SizeofInotifyEvent {
		watch, mask := int32(binary.NativeEndian.Uint32(events)), binary.NativeEndian.Uint32(events[4:])
		events = events[unix.SizeofInotifyEvent+int(binary.NativeEndian.Uint32(events[12:])):]

		if mask&unix.IN_Q_OVERFLOW != 0 {
			for other := range n.waiting {
				n.fire(other)
			}
		}
		n.fire(watch)
	}
}

func (n *notifier) fire(watch int32) {
	for w, id := range n.waiting[watch] {
		w.grown[id] = true
		delete(w.watches, id)
		syncs.Signal(w.signal)
	}
	delete(n.waiting, watch)
}
