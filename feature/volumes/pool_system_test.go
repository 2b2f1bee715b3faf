//go:build system

package volumes

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

// machine is a store on a disk of its own with ext4. Each of its volumes has one pod, which writes only through its methods.
type machine struct {
	*Store
	t *testing.T
	// root is the mount point of the disk.
	root string

	mu       sync.Mutex
	upgraded bool
	states   map[api.Key]*volume.State
	// running is held for writing while pods are paused. paused lists those, and pauses counts the times.
	running sync.RWMutex
	paused  map[string]bool
	pauses  int
}

func newMachine(t *testing.T, size string) *machine {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	dir := t.TempDir()
	m := &machine{t: t, root: dir + "/disk", upgraded: true, states: map[api.Key]*volume.State{}, paused: map[string]bool{}}
	must(t, os.Mkdir(m.root, 0o700))
	must(t, run("mkfs.ext4", "-q", "-m", "0", "-b", "4096", dir+"/image", size))
	must(t, run("mount", "-o", "loop", dir+"/image", m.root))
	t.Cleanup(func() { must(t, cmp.Or(Unmount(m.Dir), unix.Unmount(m.root, unix.MNT_DETACH))) })
	m.restart()
	return m
}

// restart replaces the store, as a new run of the peer does.
func (m *machine) restart() {
	m.Store = &Store{Dir: m.root + "/volumes", Log: slog.New(slog.DiscardHandler), Known: m.known, Pause: m.pause, Pools: true}
}

func (m *machine) known(_ context.Context, key api.Key) Known {
	m.mu.Lock()
	defer m.mu.Unlock()
	known := Known{Upgraded: m.upgraded}
	if state := m.states[key]; state != nil {
		known.Live = new(*state)
	}
	return known
}

func (m *machine) pause(_ context.Context, pod string, paused bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := len(m.paused)
	if paused {
		m.paused[pod] = true
	} else {
		delete(m.paused, pod)
	}

	switch {
	case before == 0 && len(m.paused) > 0:
		m.running.Lock()
		m.pauses++
	case before > 0 && len(m.paused) == 0:
		m.running.Unlock()
	}
	return nil
}

// add adds a volume with a pod, and returns its key and its directory.
func (m *machine) add(name string, size int64) (api.Key, string) {
	m.t.Helper()
	state := &volume.State{Volume: host.Volume{Key: volume.Key("shop", name), ID: name, Size: size}}
	var err error
	state.Claim, err = m.Hold(m.t.Context(), state.Volume, host.Hold{Machine: "m1", From: host.FromEmpty})
	must(m.t, err)
	m.mu.Lock()
	m.states[state.Key] = state
	m.mu.Unlock()

	dir, err := m.Use(m.t.Context(), "pod-"+name, state.Key, state.Version())
	must(m.t, err)
	return state.Key, dir
}

// write overwrites or extends a file with some MiB, and syncs it.
func (m *machine) write(file string, mib int) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	random := rand.NewChaCha8([32]byte{byte(rand.Int()), byte(rand.Int())})
	for range mib {
		m.running.RLock()
		_, err = io.CopyN(f, random, 1<<20)
		m.running.RUnlock()
		if err != nil {
			break
		}
	}
	if lost := f.Sync(); lost != nil {
		m.t.Errorf("%s has lost writes that it had accepted: %v", file, lost)
	}
	return err
}

// watch runs the guard of the space until the test ends.
func (m *machine) watch() {
	var tasks sync.WaitGroup
	m.t.Cleanup(tasks.Wait)
	tasks.Go(func() { m.watchSpace(m.t.Context()) })
}

func (m *machine) await(what string, holds func() bool) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	for !holds() {
		if !syncs.After(ctx, 20*time.Millisecond) {
			m.t.Fatal("it does not come true that " + what)
		}
	}
}

func free(dir string) int64 {
	_, bytes := space(dir)
	return bytes
}

func TestNewVolumeGoesIntoThePoolOnceAllPeersKnowIt(t *testing.T) {
	m := newMachine(t, "2G")
	m.upgraded = false
	_, old := m.add("old", 0)
	m.upgraded = true
	_, pooled := m.add("new", 0)

	if filepath.Dir(old) != m.Dir+"/shop.old/1/fs" || filepath.Dir(filepath.Dir(pooled)) != m.Dir+"/pool/fs" {
		t.Errorf("the volumes are in %s and %s", old, pooled)
	}
	if total, _ := space(pooled); total < 1800<<20 || free(pooled) > free(m.root) || free(pooled) < free(m.root)*8/10 {
		t.Errorf("a program sees %dMi of %dMi free, and the disk has %dMi", free(pooled)>>20, total>>20, free(m.root)>>20)
	}
}

func TestPoolIsMountedAgainAfterABootAndNeverReplaced(t *testing.T) {
	m := newMachine(t, "2G")
	key, dir := m.add("db", 0)
	must(t, m.write(dir+"/table", 1))
	use := func() error {
		m.restart()
		_, err := m.Use(t.Context(), "pod", key, m.states[key].Version())
		return err
	}

	must(t, Unmount(m.Dir))
	must(t, use())
	_, err := os.Stat(dir + "/table")
	must(t, err)

	must(t, Unmount(m.Dir))
	must(t, os.Rename(m.Dir+"/pool/image", m.root+"/elsewhere"))
	if err := use(); err == nil {
		t.Error("a pod can use the volume without the pool's image")
	}
}

func TestFreedSpaceReturnsToTheMachine(t *testing.T) {
	m := newMachine(t, "2G")
	_, dir := m.add("db", 0)
	keeper := poolKeeper{pool: poolIn(m.Dir)}
	must(t, keeper.balance())
	before := free(m.root)
	must(t, m.write(dir+"/table", 300))

	must(t, os.Remove(dir+"/table"))

	m.await("the space is back", func() bool {
		keeper.trimmed = time.Now().Add(-time.Hour)
		must(t, keeper.balance())
		return free(m.root) > before-20<<20
	})
}

func TestFullDiskRefusesWritesAndLosesNone(t *testing.T) {
	for name, fill := range map[string]func(m *machine){
		"by the volume": func(*machine) {},
		"by another program": func(m *machine) {
			for i := 0; m.write(m.root+"/other"+string(rune('a'+i)), 100) == nil; i++ {
			}
		},
		"at one stroke": func(m *machine) { must(m.t, allocate(m.root+"/other", free(m.root)-1<<20)) },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, "1200M")
			_, dir := m.add("db", 0)
			m.watch()
			m.await("the pool has its ballast", func() bool { return poolIn(m.Dir).length(ballastFile) > 0 })
			must(t, os.WriteFile(dir+"/unsynced", make([]byte, 20<<20), 0o600))

			fill(m)
			m.await("the pool fits the disk", func() bool { return free(dir) <= max(poolIn(m.Dir).available()*17/16, 1<<20) })

			if err := m.write(dir+"/table", 2000); !errors.Is(err, unix.ENOSPC) {
				t.Errorf("writing too much: %v", err)
			}
			must(t, m.write(dir+"/unsynced", 0))
			others, _ := filepath.Glob(m.root + "/other*")
			if len(others) == 0 && free(m.root) < 10<<20 { // another program can take all that the pool leaves
				t.Errorf("the volume has left the peer %dKi", free(m.root)>>10)
			}

			for _, file := range append(others, dir+"/table") {
				must(t, os.Remove(file))
			}
			m.await("the pool has room again", func() bool { return free(dir) > 700<<20 && free(m.root) > 700<<20 })
			must(t, m.write(dir+"/table", 100))
		})
	}
}
