package sim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/host/hosttest"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/lifecycle"
)

// syncStore mirrors volumes.SyncStore. Except for the methods that pods call, it runs in tasks.
type syncStore struct {
	*volumetest.Disk
	m    *machine
	disk *syncDisk
	node *pair.Node // of the peer's current life
}

func newSyncStore(m *machine) *syncStore {
	return &syncStore{Disk: &m.host.volumes, m: m, disk: &syncDisk{tasks: tasks{m: m, locks: map[string]bool{}}}}
}

// start begins a life of the peer.
func (s *syncStore) start() {
	s.node = newNode(s.disk)
	s.m.later(time.Second, s.watch)
	s.disk.spawn(func() {
		for {
			s.disk.sleep(s.m.w.pairs.random.Between(time.Second, time.Minute))
			for _, key := range s.disk.keys {
				s.tidy(context.Background(), key)
			}
		}
	})
}

func (s *syncStore) watch() {
	for _, i := range s.disk.images {
		if i.watched == s.m.life || !i.Current().Exists {
			continue
		}
		i.watched = s.m.life
		s.disk.spawn(func() {
			s.node.Watch(context.Background(), i.key, i.name, func(err error) { s.m.w.say("%s can't go on: %v", i, err) })
			i.watched = 0
		})
	}
	s.m.later(time.Second, s.watch)
}

// tidy discards a spare copy at once, and the disks of a deleted volume after the storm. It retries after errors by running again.
func (s *syncStore) tidy(ctx context.Context, key api.Key) {
	var live volume.State
	if o, ok := s.m.core.See(key); ok && !o.Object.Deleted {
		live = volume.Of(o.Object)
	} else if len(s.m.core.Incarnations(key)) == 0 {
		return
	}
	_ = s.disk.Update(key, 0, func(r *record.Record) error {
		r.Learn(live.ID, live.Claim)
		return nil
	})
	_ = s.node.Tidy(ctx, key, func(id string) bool { return id != live.ID })

	for _, d := range s.disk.record(key).Data {
		isSpare := d.Volume == live.ID && d.Role == record.Replica && d.Claim.Compare(live.Claim) <= 0 &&
			len(volume.Copies(live)) > 0 && (!live.Wants(s.m.name) || !live.Claim.Sync)
		isDeleted := live.ID == "" && !s.m.w.faulty && s.m.w.chores == 0 && len(s.m.w.broken) == 0
		if (isSpare || isDeleted) && len(d.Users) == 0 && d.Volume != "" && s.node.Discard(ctx, key, d.Name, isDeleted) == nil {
			s.m.w.sometimes("a disk of a pair is discarded")
		}
	}
}

// shutDown seals the disks, and then calls off.
func (s *syncStore) shutDown(off func()) {
	s.m.later(time.Minute, off) // as systemd does
	s.disk.spawn(func() {
		err := s.node.Shutdown(context.Background(), s.disk.keys)
		s.m.w.say("%s has sealed its disks: %v", s.m.name, err)
		s.m.later(0, off)
	})
}

func (s *syncStore) Hold(ctx context.Context, v host.Volume, h host.Hold) (c host.Claim, err error) {
	if h.From == host.FromCopy {
		if err := s.awaitCompanions(ctx, v, h); err != nil {
			return c, err
		}
	}
	if s.node.Concerns(v, h) {
		c, err = s.node.Hold(ctx, v, h)
	} else {
		err = s.disk.Update(v.Key, v.Size, func(r *record.Record) (err error) {
			c, err = r.Hold(v, h)
			return err
		})
	}
	s.m.w.say("%s holds %s %v from %q: %v: %v", s.m.name, v.Key.Name, v.Claim, h.From, c, err)
	if err != nil || c.Machine != h.Machine {
		return c, err
	}
	v.Claim = c
	return c, s.open(v)
}

// open mounts a home. It keeps the record locked while that is frozen.
func (s *syncStore) open(v host.Volume) error {
	return s.disk.Update(v.Key, 0, func(r *record.Record) error {
		d, err := r.Held(v.Claim.Version(v.ID))
		if err != nil {
			return err
		}
		i := s.disk.image(v.Key, d.Name)
		i.awaitThaw()
		return i.Mount()
	})
}

func (s *syncStore) awaitCompanions(ctx context.Context, v host.Volume, h host.Hold) error {
	o, ok := s.m.core.See(v.Key)
	if !ok {
		return nil
	}
	for _, other := range volume.Companions(s.m.core.Cluster(nil), pod.Pods{}, o.Object) {
		err := cloneRecord(s.disk.record(other.Key)).CanFailOver(other.Volume, h)
		if other.Claim.Sync {
			err = s.node.CanTakeOver(ctx, other.Volume)
		}
		if err != nil {
			return &lifecycle.Error{Code: api.VolumeLost, Wait: true, Message: fmt.Sprintf("it fails over only with %s, and %v", other.Key, err)}
		}
		if heir := other.Status.String("status.machine"); heir != h.Machine && heir != other.Claim.Machine {
			continue
		}
		if _, err := s.m.host.Await(ctx, other.ID); err != nil {
			return &lifecycle.Error{Code: api.NoMajority, Message: fmt.Sprintf("it fails over with %s, which %v", other.Key, err)}
		}
	}
	return nil
}

func (s *syncStore) Close(ctx context.Context, key api.Key, id string) error {
	live := s.Live(key)
	if err := s.disk.Update(key, 0, func(r *record.Record) error { return r.Close(id, live) }); err != nil {
		return err
	}
	return s.node.Close(ctx, key, id)
}

// Use fails where the real one waits, since the steps of pods take no time.
func (s *syncStore) Use(ctx context.Context, podID string, key api.Key, version string) (string, error) {
	d, err := s.disk.record(key).Held(version)
	if err != nil {
		return "", err
	}
	if s.disk.locks[recordLock(key)] && !slices.Contains(d.Users, podID) {
		return "", context.DeadlineExceeded
	}
	if err := s.disk.image(key, d.Name).Mount(); err != nil {
		return "", err
	}
	return s.Disk.Use(ctx, podID, key, version)
}

func (s *syncStore) Limit(ctx context.Context, v host.Volume) (err error) {
	if v.Claim.Sync {
		err = s.node.Grow(ctx, v, v.Size)
	}
	return cmp.Or(err, s.open(v))
}

// Sync implements [host.Syncer].
func (h *simHost) Sync(ctx context.Context, v host.Volume, machines []string) (host.SyncState, error) {
	if h.sync == nil {
		return host.SyncState{}, hosttest.ErrLacking
	}
	state, err := h.sync.node.Sync(ctx, v, machines)
	h.m.w.say("%s syncs %s to %v: %s %s: %v", h.m.name, v.Key.Name, machines, state.Phase, state.Partner, err)
	return state, err
}

func (h *simHost) Prefetch(ctx context.Context, v host.Volume, machine string, images []string) error {
	if h.sync == nil {
		return hosttest.ErrLacking
	}
	return h.sync.node.Prefetch(ctx, v, machine, images)
}

func (s *syncStore) Send(ctx context.Context, v host.Volume, send host.Send) (c host.Claim, err error) {
	unlock, err := s.disk.lock(ctx, "send "+v.Key.String())
	if err != nil {
		return c, err
	}
	defer unlock()
	if v.Claim.Sync {
		return s.node.Send(ctx, v, send)
	}
	err = s.disk.Update(v.Key, 0, func(r *record.Record) (err error) {
		c, err = s.sendPlain(r, v, send)
		return err
	})
	return c, err
}

// sendPlain is a round of a volume whose sync is off.
func (s *syncStore) sendPlain(r *record.Record, v host.Volume, send host.Send) (host.Claim, error) {
	home, round, err := r.Begin(v, send)
	if err != nil {
		return r.Claims[v.ID], err
	}
	to := s.disk.reach(send.To)
	if to == nil || to.host.sync.disk.locks[recordLock(v.Key)] {
		return v.Claim, errUnreachable
	}
	other := to.host.sync.disk
	d, err := other.record(v.Key).Accept(v, round, send.Purpose)
	if err != nil {
		return v.Claim, err
	}

	source, target := s.disk.image(v.Key, home.Name), other.image(v.Key, d.Name)
	if err := target.SetLayout(source.Layout()); err != nil {
		return v.Claim, err
	}
	target.Cached, target.Durable, target.history, target.excuse = source.Cached, source.Cached, source.history, source.excuse
	other.record(v.Key).Complete(d, v, round, send.Purpose, time.Time{})
	if send.Purpose != host.SendLast {
		return v.Claim, nil
	}
	return r.Give(v, round, send.To, time.Time{})
}
