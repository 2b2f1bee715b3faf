package volumes

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/volumes/drbd"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// SyncConfig configures a [SyncStore]. All fields are required.
type SyncConfig struct {
	Machine string
	// Address is the machine's in the tunnels.
	Address netip.Addr
	// Guard protects the ports of the devices. A device connects only if it succeeds.
	Guard func() error
	// Check fails if the machine can't keep synchronous volumes.
	Check     func() error
	IsManager func(crdt.MachineID) bool
	// Swap replaces the value of a volume's register at the voters if that equals old, and returns the value afterwards.
	Swap func(ctx context.Context, volume string, old, next []byte) ([]byte, error)
	// LeaseEnded reports whether this machine has certainly lost the lease of a volume.
	LeaseEnded func(ctx context.Context, volume string) bool
}

// SyncStore adds synchronous volumes to a store. It implements host.Volumes and host.Syncer.
type SyncStore struct {
	host.Volumes // the store
	store        *Store
	cfg          SyncConfig
	node         *pair.Node
}

// WithSync extends a store that is not in use yet. That needs its field Kill.
func WithSync(s *Store, cfg SyncConfig) *SyncStore {
	s.synced = &SyncStore{Volumes: s, store: s, cfg: cfg}
	s.synced.node = &pair.Node{
		Machine: cfg.Machine, Records: images{s, cfg}, Images: images{s, cfg},
		Swap: cfg.Swap, Call: s.synced.request, Pull: s.Pull, Kill: s.synced.kill, LeaseEnded: cfg.LeaseEnded, Again: s.Again,
		Lock: new(syncs.KeyedMutex).Lock, Sleep: syncs.After, Token: rand.Text,
	}
	return s.synced
}

// Hold implements host.Volumes.
func (s *SyncStore) Hold(ctx context.Context, v host.Volume, h host.Hold) (host.Claim, error) {
	if !s.node.Concerns(v, h) {
		return s.store.Hold(ctx, v, h)
	}
	if h.From == host.FromCopy {
		if err := s.store.awaitCompanions(ctx, v, h); err != nil {
			return host.Claim{}, err
		}
	}
	c, err := s.node.Hold(ctx, v, h)
	if err != nil || c.Machine != h.Machine {
		return c, err
	}

	n := s.store.name(v.Key)
	return c, n.update(0, func(r *record.Record) error {
		d, err := r.Held(c.Version(v.ID))
		if err != nil {
			return err
		}
		return s.store.open(ctx, n, d)
	})
}

// Close implements host.Volumes.
func (s *SyncStore) Close(ctx context.Context, key api.Key, id string) error {
	if err := s.store.Close(ctx, key, id); err != nil {
		return err
	}
	return s.node.Close(ctx, key, id)
}

// Send implements host.Volumes.
func (s *SyncStore) Send(ctx context.Context, v host.Volume, send host.Send) (host.Claim, error) {
	if !v.Claim.Sync {
		return s.store.Send(ctx, v, send)
	}
	n := s.store.name(v.Key)
	if err := n.sending.take(ctx); err != nil {
		return host.Claim{}, err
	}
	defer n.sending.release()
	return s.node.Send(ctx, v, send)
}

// Limit implements host.Volumes.
func (s *SyncStore) Limit(ctx context.Context, v host.Volume) (err error) {
	if v.Claim.Sync {
		err = s.node.Grow(ctx, v, imageSize(v.Size))
	}
	return cmp.Or(err, s.store.Limit(ctx, v))
}

// Sync implements host.Syncer.
func (s *SyncStore) Sync(ctx context.Context, v host.Volume, machines []string) (host.SyncState, error) {
	return s.node.Sync(ctx, v, machines)
}

// Prefetch implements host.Syncer.
func (s *SyncStore) Prefetch(ctx context.Context, v host.Volume, machine string, images []string) error {
	return s.node.Prefetch(ctx, v, machine, images)
}

// Watch looks after the devices until ctx ends. It must outlast all users of their file systems, which may be frozen.
func (s *SyncStore) Watch(ctx context.Context) {
	var watchers sync.WaitGroup
	var watched sync.Map // by directory
	defer watchers.Wait()

	for syncs.Tick(ctx, time.Second) {
		for _, dir := range devicesIn(s.store.Dir) {
			if _, known := watched.LoadOrStore(dir, true); known {
				continue
			}
			watchers.Go(func() {
				defer watched.Delete(dir)
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				go s.keepWriteThrough(ctx, dir) // apart from the watchers, since a freeze may block it
				warn := s.store.warnOnce("a synchronous volume can't go on here", "volume", keyOf(dir))
				s.node.Watch(ctx, keyOf(dir), filepath.Base(dir), warn)
			})
		}
	}
}

func (s *SyncStore) keepWriteThrough(ctx context.Context, dir string) {
	warn := s.store.warnOnce("a synchronous volume may hang if it loses its copy", "volume", keyOf(dir))
	for syncs.Tick(ctx, 250*time.Millisecond) {
		warn(drbd.Device{Dir: dir}.KeepWriteThrough())
	}
}

// Shutdown removes the devices in order, and kills the pods that still use them. It needs no field of [SyncConfig].
func (s *SyncStore) Shutdown(ctx context.Context) error {
	var keys []api.Key
	for _, dir := range devicesIn(s.store.Dir) {
		keys = append(keys, keyOf(dir))
	}
	return s.node.Shutdown(ctx, keys)
}

// devicesIn returns the directories of a store's data that have a device.
func devicesIn(store string) (dirs []string) {
	for _, dir := range drbd.Dirs() {
		if filepath.Dir(filepath.Dir(dir)) == filepath.Clean(store) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func keyOf(dataDir string) api.Key {
	namespace, name, _ := strings.Cut(filepath.Base(filepath.Dir(dataDir)), ".")
	return volume.Key(namespace, name)
}

func (s *SyncStore) kill(ctx context.Context, podID string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if err := s.store.Kill(ctx, podID); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil // the rest waits for the device, and never runs again
}

// tidy does the part of [Store.Tidy] that concerns the disks of pairs.
func (s *SyncStore) tidy(ctx context.Context, key api.Key, k Known) error {
	isGone := func(id string) bool { return k.Deleted != "" || (k.Live != nil && k.Live.ID != id) }
	hasExpired := func(d *record.Data) bool { return k.keeps(d) > 0 && d.Unwanted >= k.keeps(d) }
	failed := s.node.Tidy(ctx, key, isGone)

	n := s.store.name(key)
	r, _ := n.read() // the node has reported the error
	for _, d := range r.Data {
		if !n.disk(d).isPaired() || !hasExpired(d) {
			continue
		}
		if err := s.discard(ctx, key, d.Name, k, hasExpired); !errors.Is(err, pair.ErrNeeded) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

// discard takes a disk out of its pair, and deletes it.
func (s *SyncStore) discard(ctx context.Context, key api.Key, name string, k Known, may func(*record.Data) bool) error {
	n := s.store.name(key)
	var isGone bool
	err := n.update(0, func(r *record.Record) error {
		if k.Live != nil {
			r.Learn(k.Live.ID, k.Live.Claim)
		}
		d := r.Named(name)
		if d == nil || !may(d) || len(d.Users) > 0 {
			return notAside(name)
		}
		isGone = k.role(d) != d.Role
		return nil
	})
	if err == nil {
		err = s.node.Discard(ctx, key, name, isGone)
	}
	if err != nil {
		return err
	}
	return n.discard(name, func(d *record.Data) bool { return d.Role == record.Partial })
}

// request calls [SyncStore.answer] on another machine. The announcement has the request, and the data is the reply.
func (s *SyncStore) request(ctx context.Context, machine string, r pair.Request) (reply pair.Reply, err error) {
	const maxReply = 64 << 10
	err = s.store.call(ctx, round{Send: host.Send{To: machine}, Pair: &r}, r.Patience(), func(in io.Reader, _ io.Writer) error {
		return json.NewDecoder(io.LimitReader(in, maxReply)).Decode(&reply)
	})
	if errors.Is(err, errStalled) {
		err = errors.New("it does not answer")
	}
	return reply, err
}

func (s *SyncStore) answer(ctx context.Context, from crdt.MachineID, r pair.Request, stream chunks) error {
	if !s.cfg.IsManager(from) {
		return api.Errorf(api.Unauthorized, "only managers keep synchronous volumes")
	}
	reply, err := s.node.Serve(ctx, r)
	if err != nil {
		return answerFor(err)
	}
	raw, _ := json.Marshal(reply) // it is plain data
	return cmp.Or(stream.Send(&apiv1.Chunk{}), stream.Send(&apiv1.Chunk{Data: raw}))
}
