package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// round announces the data that a home is about to send.
type round struct {
	Volume host.Volume
	host.Send
	Number int64
	// Used is the space that the data takes, in bytes.
	Used int64
	// Blank is that of the data; see [record.Data].
	Blank bool `json:",omitempty"`
	// Pair makes the call a request about a synchronous volume, and no round.
	Pair *pair.Request `json:",omitempty"`
	// Wanted makes the call a request to the home for this round, which is the last before a failover.
	Wanted bool `json:",omitempty"`
	// Unrecorded means that the home could not store Number, so it will use that again if it returns.
	Unrecorded bool `json:",omitempty"`
	// awaitSender fails unless the sender still waits for this round. The receiver may set it.
	awaitSender func() error
	// untrusted means that the sender is a member, so Number and Used may be lies. The receiver sets it.
	untrusted bool
}

// recorded returns the last number of a round that the home's disk knows.
func (r round) recorded() int64 {
	if r.Unrecorded {
		return r.Number - 1
	}
	return r.Number
}

// Progress describes a round in progress.
type Progress struct {
	To          string
	Done, Total int64 // bytes
}

// Send implements host.Volumes.
func (s *Store) Send(ctx context.Context, v host.Volume, send host.Send) (c host.Claim, err error) {
	n, round := s.name(v.Key), round{Volume: v, Send: send}
	if err := n.sending.take(ctx); err != nil {
		return c, err
	}
	defer n.sending.release()

	completed := n.dateRound(v, send.To, time.Now())

	var d *record.Data
	err = n.update(0, func(r *record.Record) (err error) {
		c = r.Claims[v.ID]
		d, round.Number, err = r.Begin(v, send)
		if err != nil {
			return err
		}
		return n.disk(d).mount()
	})
	if err == nil {
		err = s.send(ctx, n, d, round)
	}
	if err != nil {
		return c, fmt.Errorf("send the data to %s: %w", send.To, err)
	}
	completed(time.Now())
	if send.Purpose != host.SendLast {
		return c, nil
	}
	var given host.Claim
	err = n.update(0, func(r *record.Record) (err error) {
		given, err = r.Give(v, round.Number, send.To, time.Now())
		return cmp.Or(ctx.Err(), err)
	})
	if err != nil {
		return c, err
	}
	return given, nil
}

func (s *Store) send(ctx context.Context, n *volumeDir, d *record.Data, round round) error {
	round.Used, round.Blank = n.disk(d).usage(), d.Blank
	defer n.progress.Store(nil)
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	return s.call(ctx, round, round.patience(), func(r io.Reader, w io.Writer) (err error) {
		from := mirror.Source{Progress: func(done, total int64) { n.progress.Store(&Progress{round.To, done, total}) }}
		var hasBegun bool
		sendFiles := func(ctx context.Context, dir string, files []mirror.File) error {
			defer context.AfterFunc(ctx, func() { abort(context.Cause(ctx)) })()
			hasBegun = true
			from.Dir, from.Files = dir, files
			return mirror.Send(r, w, from)
		}
		sendHome := func(ctx context.Context) error {
			files, err := mirror.Scan(n.disk(d).data())
			if err != nil {
				return err
			}
			from.Live = true
			return sendFiles(ctx, n.disk(d).data(), files)
		}
		if round.Purpose != host.SendCopy || round.Volume.Live {
			return sendHome(ctx)
		}

		err = s.snapshot(ctx, round.Volume, d, "copy", sendFiles)
		if !hasBegun && n.mayPauseInstead(ctx, d, round, err) {
			return s.paused(ctx, n, d.Name, sendHome)
		}
		return err
	})
}

// receive stores a round. transfer must call [mirror.Target.Receive].
func (s *Store) receive(ctx context.Context, round round, transfer func(to *mirror.Target, journal string) error) error {
	n, v := s.name(round.Volume.Key), round.Volume
	if err := n.receiving.take(ctx); err != nil {
		return err
	}
	defer n.receiving.release()
	if err := n.refuseAbandoned(round); err != nil {
		return err
	}
	d, to, err := n.accept(round)
	if err != nil {
		return err
	}
	k, began, journal := n.disk(d), time.Now(), ""
	if d.Role == record.Copy {
		journal = k.at("incoming")
		defer os.Remove(journal)
	}
	if err := transfer(to, journal); err != nil {
		return err
	}
	return n.update(0, func(r *record.Record) error {
		if now, err := r.Accept(v, round.Number, round.Purpose); err != nil || now.Name != d.Name {
			return errors.New("the copy was put to another use meanwhile")
		}
		r.Complete(r.Named(d.Name), v, round.recorded(), round.Purpose, began)
		r.Named(d.Name).Blank = round.Blank
		if journal == "" {
			return nil
		}
		if err := cmp.Or(os.Rename(journal, k.at("journal")), fsync.Dir(string(k))); err != nil {
			return err
		}
		return to.Replay(k.at("journal"))
	})
}

// refuseAbandoned fails for a round that its sender has given up, and that the network delivers after a later one. It must not pass for
// the round of a home whose disk was restored, which gets a new copy. The caller holds receiving.
func (n *volumeDir) refuseAbandoned(round round) error {
	r, _ := n.read() // accept reports the error
	if round.awaitSender == nil || !r.Find(round.Volume.ID, record.Copy).HasRound(round.Volume, round.Number) {
		return nil
	}
	return round.awaitSender()
}

// accept prepares the data that a round changes.
func (n *volumeDir) accept(round round) (d *record.Data, to *mirror.Target, err error) {
	v, size := round.Volume, n.sizeFor(round)
	err = n.update(size, func(r *record.Record) (err error) {
		if old := r.Find(v.ID, record.Copy, record.Partial); old != nil && n.disk(old).unfit(size) {
			if size > 0 && round.Used > lent(size) { // no new copy could replace it
				return errors.New("the data is larger than the volume's size; increase that")
			}
			old.Role = record.Aside
		}
		before := len(r.Data)
		d, err = r.Accept(v, round.Number, round.Purpose)
		if err == nil && round.untrusted && len(r.Data) > before {
			err = checkAside(r, v)
		}
		if err == nil && n.disk(d).failed() {
			err = n.disk(d).unmount()
		}
		if err == nil && n.disk(d).torn(size) {
			d.Role = record.Partial
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	k := n.disk(d)
	to = n.target(k.data(), v.Claim.Version(v.ID))
	if size > 0 {
		to.Room = lent(size)
	}
	to.CheckSpace = nil
	if size == 0 && round.untrusted {
		to.CheckSpace = k.spaceCheck()
	}
	if d.Role == record.Partial && os.Remove(k.at("journal")) == nil {
		err = fsync.Dir(string(k))
	}
	if err = cmp.Or(err, k.open()); err == nil && !k.sized() {
		err = k.room(round.Used - k.usage())
	}
	return d, to, cmp.Or(err, k.limit(size, true))
}

// torn reports whether a copy has a journal that can't be applied. Only a round without one repairs it.
func (k disk) torn(size int64) bool {
	return k.length("journal") > 0 && k.mount() == nil && k.limit(size, true) == nil && k.open() != nil
}

// unfit reports whether a copy is gone, or is of the wrong type for a size.
func (k disk) unfit(size int64) bool {
	_, err := os.Stat(k.data())
	return k.sized() != (size > 0) || !k.sized() && errors.Is(err, fs.ErrNotExist)
}

// maxPause limits how long pods are paused for a snapshot.
const maxPause = 10 * time.Second

// snapshotUser reads a snapshot. It must return soon after its context ends, since the pods wait for the space.
type snapshotUser func(ctx context.Context, dir string, files []mirror.File) error

// snapshot calls use with a directory that has the data of one instant. Each purpose may have one at a time.
// It fails rather than take space that the pods need.
func (s *Store) snapshot(ctx context.Context, v host.Volume, d *record.Data, purpose string, use snapshotUser) (err error) {
	n := s.name(v.Key)
	k := n.disk(d)
	if err := n.mount(k); err != nil {
		return err
	}

	dir, shares := k.snapshot(purpose), mirror.Shares(k.at("fs"))
	if _, err := os.Stat(dir); err != nil && !shares {
		if err := k.room(k.usage()); err != nil {
			return fmt.Errorf("make a snapshot: %w; see `peer explain volume.spec.snapshot`", err)
		}
	}
	var to *mirror.Target
	var loan int64
	if k.sized() {
		loan = k.used()
	}
	count := func(more int) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.snapshots, to = n.snapshots+more, n.target(dir, v.Claim.Version(v.ID))
		n.loan += int64(more) * loan
		_ = n.limit(k, v.Size) // the step limit reports errors
	}
	count(1)
	ctx, dropped := s.guardSpace(ctx, v, d)
	defer func() {
		squeezed := errors.Is(context.Cause(ctx), errSqueezed)
		if squeezed && err != nil {
			err = errSqueezed
		}
		if shares || squeezed { // otherwise it saves most of the next one's work
			err = cmp.Or(err, k.dropSnapshot(purpose))
		}
		dropped()
		count(-1)
	}()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return n.whileMounted(k, func() error {
		files, err := s.cloneInstant(ctx, n, d, to)
		if err != nil {
			return err
		}
		return use(ctx, dir, files)
	})
}

// cloneInstant makes a target equal to a home at one instant. The pods are paused for the files that changed during a first pass.
func (s *Store) cloneInstant(ctx context.Context, n *volumeDir, home *record.Data, to *mirror.Target) ([]mirror.File, error) {
	n.cloning.Add(1)
	defer n.cloning.Add(-1)

	dir := n.disk(home).data()
	files, err := to.Clone(ctx, dir)
	if err == nil {
		err = s.paused(ctx, n, home.Name, func(ctx context.Context) (err error) {
			files, err = to.Clone(ctx, dir)
			return err
		})
	}
	if err != nil {
		return nil, fmt.Errorf("make a snapshot: %w", err)
	}
	return files, nil
}

// paused calls do while the pods that use some data are paused.
func (s *Store) paused(ctx context.Context, n *volumeDir, data string, do func(context.Context) error) (err error) {
	s.pausing.Lock()
	defer s.pausing.Unlock()
	n.starting.Lock()
	defer n.starting.Unlock()
	r, err := n.read()
	if r.Named(data) == nil || r.Named(data).Role != record.Home {
		return cmp.Or(err, record.ErrNotHeld)
	}
	limited, cancel := context.WithTimeoutCause(ctx, maxPause, fmt.Errorf("it would pause the pods for more than %s; see `peer explain volume.spec.snapshot`", maxPause))
	defer cancel()
	for _, id := range r.Named(data).Users {
		defer func() { err = errors.Join(err, s.Pause(ctx, id, false)) }()
		if err := s.Pause(limited, id, true); err != nil {
			return err
		}
	}
	if err := do(limited); err != nil {
		return cmp.Or(context.Cause(limited), err)
	}
	return nil
}
