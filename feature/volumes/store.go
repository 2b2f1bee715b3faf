package volumes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// Dir is the store's directory within a peer's.
const Dir = "volumes"

// Store implements host.Volumes. The exported fields are required unless they say otherwise.
type Store struct {
	Dir string
	// Known returns the log's view of a name, or the zero value if the log can't be read.
	Known func(context.Context, api.Key) Known
	// Dial calls SendVolume on another machine, which passes the call to [Store.Serve].
	Dial func(ctx context.Context, machine string) (*Call, error)
	// Pull makes an image available.
	Pull func(ctx context.Context, image string) error
	// Pause pauses or resumes the containers of a pod.
	Pause func(ctx context.Context, podID string, paused bool) error
	// Kill ends the containers of a pod, which its restart policy starts again. Optional.
	Kill func(ctx context.Context, podID string) error
	// Companions returns the other volumes that have to fail over together with one. Leases has their leases. Optional,
	// both or neither.
	Companions func(context.Context, api.Key) ([]volume.State, error)
	Leases     host.Leases
	// Secret returns the values of a secret.
	Secret func(context.Context, api.Key) (map[string]string, error)
	// Earlier returns the values that a name has had in each secret that a field of a volume has named, the latest first. Optional.
	Earlier func(ctx context.Context, volume api.Key, field, name string) iter.Seq[string]
	// Withdrawn reports whether a machine is known to run, and to be silent only because it can't write. Optional.
	Withdrawn func(ctx context.Context, machine string) bool
	// Pools lets the store create a pool, which stays mounted until [Unmount].
	Pools bool
	// Deputy is a command that calls [Deputize]. It runs while no peer does. Optional.
	Deputy []string
	// Again runs a step of a volume again.
	Again func(ctx context.Context, key api.Key, step string)
	Log   *slog.Logger

	synced       *SyncStore // nil without [WithSync]
	names        sync.Map   // of *volumeDir, by key
	isComparable atomic.Bool
	tagging      syncs.KeyedMutex // by namespace; held while its volumes get a snapshot with a tag
	pausing      semaphore        // held while pods are paused
}

// volumeDir is the directory of all volumes of one name. Its locks are listed in the order in which they are taken.
type volumeDir struct {
	dir   string
	key   api.Key
	owner *Store
	// sending, receiving and repository each allow one operation at a time.
	sending, receiving, repository semaphore
	saved                          backedUp // guarded by repository
	// drafting allows one snapshot to be added to a history at a time.
	drafting semaphore
	// starting keeps pods from starting to use the volume during a pause.
	starting semaphore
	// mu guards the record, the file systems and the fields below.
	mu        sync.Mutex
	targets   map[string]target // by directory
	snapshots int
	loan      int64        // the most that the snapshots can take, in bytes
	cloning   atomic.Int32 // the number of snapshots that are being made
	unmounts  atomic.Int64 // changes when a pair unmounts some data
	progress  atomic.Pointer[Progress]
	copied    sync.Map // of copyTime, by machine
	counts    counts
	histories sync.Map // of *history.History, by disk
	swept     sync.Map // the disks whose history has been swept
	bases     sync.Map // of base, by machine
	pace      pace
	isFork    atomic.Bool // as of the last call of thin
	homeSize  atomic.Pointer[homeSize]
	// isConverting says that the pods have to stop for a conversion, and isImporting that an import holds starting.
	isConverting, isImporting atomic.Bool
	// besideData has the bytes of an image that were not those of its data at the last count, by disk.
	besideData sync.Map
	// swapping keeps the spare file from being overwritten while a reader still has it open as the record.
	swapping sync.RWMutex
}

// semaphore is a lock whose wait ends with a context. The zero value is free.
type semaphore struct {
	once  sync.Once
	taken chan struct{} // its capacity is 1
}

func (s *semaphore) slot() chan struct{} {
	s.once.Do(func() { s.taken = make(chan struct{}, 1) })
	return s.taken
}

func (s *semaphore) take(ctx context.Context) error {
	select {
	case s.slot() <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// tryTake takes the lock if it is free, and reports whether it was.
func (s *semaphore) tryTake() bool {
	select {
	case s.slot() <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s *semaphore) release() { <-s.slot() }

// target is a directory that mirrors one version of the data.
type target struct {
	*mirror.Target
	version string
}

func (n *volumeDir) target(dir, version string) *mirror.Target {
	if n.targets[dir].version != version {
		n.targets[dir] = target{&mirror.Target{Dir: dir}, version}
	}
	return n.targets[dir].Target
}

func (s *Store) name(key api.Key) *volumeDir {
	n, _ := s.names.LoadOrStore(key, &volumeDir{
		dir: filepath.Join(s.Dir, url.PathEscape(key.Namespace+"."+key.Name)), key: key, owner: s, targets: map[string]target{},
	})
	return n.(*volumeDir)
}

// known returns the log's view of the name, for a caller without a context.
func (n *volumeDir) known() Known { return n.owner.Known(context.Background(), n.key) }

// keys returns the names that have a directory.
func (s *Store) keys() (list []api.Key) {
	entries, _ := os.ReadDir(s.Dir) // there may be none yet
	for _, e := range entries {
		if namespace, name, _ := strings.Cut(e.Name(), "."); e.IsDir() && api.CheckName(namespace) == nil && api.CheckName(name) == nil {
			list = append(list, volume.Key(namespace, name))
		}
	}
	return list
}

func (n *volumeDir) disk(d *record.Data) disk { return disk(filepath.Join(n.dir, d.Name)) }

// mount mounts a file system, for a caller that does not hold mu. After a boot, any step may be the first to need it.
func (n *volumeDir) mount(k disk) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return k.mount()
}

func (n *volumeDir) file() string { return filepath.Join(n.dir, "record.json") }

// read returns the record of the data that exists. Directories that it does not know count as set aside.
func (n *volumeDir) read() (*record.Record, error) {
	r := &record.Record{}
	n.swapping.RLock()
	raw, err := os.ReadFile(n.file())
	n.swapping.RUnlock()
	if err == nil {
		err = json.Unmarshal(raw, r)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &record.Record{}, fmt.Errorf("read %s: %w; if it is damaged, remove it and use `peer volume recover`", n.file(), err)
	}
	entries, _ := os.ReadDir(n.dir)
	for _, e := range entries {
		if e.IsDir() && r.Named(e.Name()) == nil {
			r.Data = append(r.Data, &record.Data{Name: e.Name(), Role: record.Aside})
		}
	}
	return r, nil
}

// update changes the record durably, unless change fails. New data gets the given size.
func (n *volumeDir) update(size int64, change func(*record.Record) error) error {
	return n.updateWith(func(k disk) error { return n.create(k, size) }, change)
}

// updateWith is like update, with a function that creates new data.
func (n *volumeDir) updateWith(create func(disk) error, change func(*record.Record) error) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	r, err := n.read()
	if err != nil {
		return err
	}
	old := slices.Clone(r.Data)
	before, _ := json.MarshalIndent(r, "", "\t") // it is plain data
	if err := change(r); err != nil {
		return err
	}
	for _, d := range r.Data {
		if slices.Contains(old, d) {
			continue
		}
		if err := create(n.disk(d)); err != nil {
			return errors.Join(err, n.disk(d).remove())
		}
	}
	after, err := json.MarshalIndent(r, "", "\t")
	if err == nil && !bytes.Equal(before, after) {
		err = cmp.Or(os.MkdirAll(n.dir, 0o700), n.store(after))
	}
	if err == nil && len(r.Data) > 0 {
		n.keepSpare(len(after))
	}
	return err
}

// Hold implements host.Volumes.
func (s *Store) Hold(ctx context.Context, v host.Volume, h host.Hold) (c host.Claim, err error) {
	if v.Sync || v.Claim.Sync {
		return c, errors.New("this store keeps no synchronous volumes")
	}
	if h.From == host.FromCopy && !h.Silent.IsZero() {
		if err := s.awaitCompanions(ctx, v, h); err != nil {
			return c, err
		}
		h.Fenced = time.Now() // the caller has the lease
		h.LastCopy = h.LastCopy || s.fetchLastCopy(ctx, v, h.Machine)
		if err := ctx.Err(); err != nil { // the home may have returned meanwhile
			return c, err
		}
	}

	n := s.name(v.Key)
	hold := func(r *record.Record) (err error) {
		old, term := slices.Clone(r.Data), r.Learn(v.ID, v.Claim).Term
		c, err = r.Hold(v, h)
		d := r.Find(v.ID, record.Home)
		if err == nil && d != nil && c.Term > term {
			d.NoteBeginning(time.Now())
		}
		if err == nil && slices.Contains(old, d) {
			return s.open(ctx, n, d)
		}
		return err
	}
	err = s.retrying(ctx, v.Key, func() error { return n.update(v.Size, hold) })
	if err == nil && n.isConverting.Load() {
		return c, errConverting
	}
	return c, err
}

// open makes data ready for use. A file system that has stopped is mounted again, which replays its log. The pods
// that use it are killed first, since their mounts would keep the stopped one. The caller holds mu.
func (s *Store) open(ctx context.Context, n *volumeDir, d *record.Data) error {
	k := n.disk(d)
	if !k.failed() {
		return k.open()
	}

	for _, id := range d.Users {
		if s.Kill == nil {
			break
		}
		if err := s.Kill(ctx, id); err != nil {
			return fmt.Errorf("stop a pod whose volume has failed: %w", err)
		}
	}
	s.Log.Warn("the file system of a volume has stopped; mounting it again", "dir", k.at("fs"))
	if err := k.fileSystem().unmountEverywhere(); err != nil {
		return err
	}
	return k.open()
}

// Close implements host.Volumes.
func (s *Store) Close(ctx context.Context, key api.Key, id string) error {
	live := cmp.Or(s.Known(ctx, key).Live, &volume.State{}).Volume
	return s.name(key).update(0, func(r *record.Record) error { return r.Close(id, live) })
}

// Use implements host.Volumes.
func (s *Store) Use(ctx context.Context, podID string, key api.Key, version string) (dir string, err error) {
	n := s.name(key)
	if err := n.starting.take(ctx); err != nil {
		return "", err
	}
	defer n.starting.release()
	err = n.update(0, func(r *record.Record) error {
		d, err := r.Use(podID, version)
		if err != nil {
			return err
		}
		dir = n.disk(d).data()
		delete(n.targets, dir) // the pod may change files that an import has copied
		return s.open(ctx, n, d)
	})
	return dir, err
}

// Release implements host.Volumes.
func (s *Store) Release(podID string, keep []string) error {
	return s.release(func(id, dir string) bool { return id == podID && !slices.Contains(keep, dir) })
}

// Sweep ends the uses by all pods that are not kept.
func (s *Store) Sweep(kept func(podID string) bool) error {
	return s.release(func(id, _ string) bool { return !kept(id) })
}

func (s *Store) release(ended func(podID, dir string) bool) (err error) {
	for _, key := range s.keys() {
		n, found := s.name(key), false
		release := func(r *record.Record) error {
			r.Release(func(id string, d *record.Data) bool {
				over := ended(id, n.disk(d).data())
				found = found || over
				return over
			})
			return nil
		}
		if r, _ := n.read(); release(r) == nil && found { // a busy or damaged volume must not hold up other pods
			err = errors.Join(err, n.update(0, release))
		}
	}
	return err
}

// Limit implements host.Volumes.
func (s *Store) Limit(ctx context.Context, v host.Volume) error {
	return s.retrying(ctx, v.Key, func() error { return s.name(v.Key).limitHome(v) })
}

func (n *volumeDir) limitHome(v host.Volume) error {
	return n.update(0, func(r *record.Record) error {
		d, err := r.Held(v.Claim.Version(v.ID))
		if err != nil {
			return err
		}
		k := n.disk(d)
		if !k.sized() {
			return errors.New("its directory was created without a size; it gets one with `peer volume convert`")
		}
		if err := n.limit(k, v.Size); err != nil {
			return err
		}
		if err := k.thicken(); err != nil {
			return err
		}
		if k.full(v.Size) {
			size, least := api.FormatBytes(v.Size), api.FormatBytesRounded(fullBelow(v.Size))
			return &lifecycle.Error{Code: api.VolumeFull, Message: fmt.Sprintf("it is full: its size is %s, and less than %s is free", size, least)}
		}
		return nil
	})
}

// Probe returns an error if the disk that holds a volume has failed. It causes no I/O.
func (s *Store) Probe(key api.Key) error {
	if err := fsync.Probe(s.name(key).file()); err != nil {
		return fmt.Errorf("the disk of %s has failed: %w", key, err)
	}
	return nil
}

// Unmount unmounts all file systems of the store in a directory.
func Unmount(dir string) error {
	images, err := filepath.Glob(filepath.Join(dir, "*.*", "*", "image"))
	err = errors.Join(err, poolIn(dir).unmount())
	for _, image := range images {
		err = errors.Join(err, disk(filepath.Dir(image)).unmount())
	}
	return err
}
