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

	"starling.dev/starling/feature/volumes/history"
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

	if s.maySkip(ctx, v, send) {
		return v.Claim, nil
	}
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
		err = s.send(ctx, s.held(v, d), round)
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

func (s *Store) send(ctx context.Context, h held, round round) error {
	round.Used, round.Blank = h.n.recentUsage(h.disk()), h.data.Blank
	defer h.n.progress.Store(nil)
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)

	began, sent := time.Now(), base{disk: h.disk()}
	var pause time.Duration
	err := s.call(ctx, round, round.patience(), func(r io.Reader, w io.Writer) (err error) {
		var hasBegun bool
		sendFiles := func(ctx context.Context, from instant) error {
			defer context.AfterFunc(ctx, func() { abort(context.Cause(ctx)) })()
			hasBegun = true
			if from.snapshot != nil {
				sent.id, pause = from.snapshot.ID, from.pause
				from.Source = h.changesFor(round, from.snapshot)
			}
			from.Progress = func(done, total int64) { h.n.progress.Store(&Progress{round.To, done, total}) }
			return mirror.Send(r, w, from.Source)
		}
		sendHome := func(ctx context.Context) error {
			files, err := mirror.Rescan(ctx, h.disk().data(), nil)
			if err != nil {
				return err
			}
			return sendFiles(ctx, instant{Source: mirror.Source{Dir: h.disk().data(), Files: files, Live: true}})
		}

		// A round that needs no single instant takes one only from a history, which tells the changed blocks.
		h.Live = round.Purpose != host.SendCopy || round.Volume.Live
		if round.Unrecorded || (h.Live && !h.canHaveHistory(s.Known(ctx, h.Key))) {
			return sendHome(ctx)
		}
		err = s.withInstant(ctx, h, "copy", sendFiles)
		switch {
		case hasBegun:
		case h.Live:
			return sendHome(ctx)
		case h.n.mayPauseInstead(ctx, h.data, round, err):
			return s.paused(ctx, []held{h}, sendHome)
		}
		return err
	})
	if err == nil {
		last, _ := h.n.bases.Load(round.To)
		before, _ := last.(base)
		sent.noteCost(before, began, time.Since(began), pause)
		h.n.bases.Store(round.To, sent)
	}
	s.thin(ctx, h.Key)
	return err
}

// base is the snapshot that a machine has got last. Its ID is 0 if the round did not come from a history.
type base struct {
	disk disk
	id   int64
	// rest is the wait that a round of this cost calls for. restsUntil is when another round is due.
	rest       time.Duration
	restsUntil time.Time
}

// checkedRound is how often a round compares all blocks of the changed files, and not only those whose places have changed.
const checkedRound = 1000

// changesFor returns the files of a snapshot, with their differences from the last round to the same machine if those are known.
func (h held) changesFor(round round, snapshot *history.Reader) mirror.Source {
	last, _ := h.n.bases.Load(round.To)
	if b, ok := last.(base); ok && b.disk == h.disk() && round.Number%checkedRound != 0 {
		if earlier, err := h.n.history(b.disk).Open(b.id); err == nil {
			defer earlier.Close()
			if source, err := snapshot.Since(earlier); err == nil {
				return source
			}
		}
	}
	return snapshot.Source()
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
	var d *record.Data
	var to *mirror.Target
	err := s.retrying(ctx, v.Key, func() (err error) {
		d, to, err = n.accept(round)
		return err
	})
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
		r.Named(d.Name).Arrived = time.Now()
		if journal == "" {
			return nil
		}
		err := cmp.Or(os.Rename(journal, k.at("journal")), fsync.Dir(string(k)))
		if err == nil {
			err = to.Replay(k.at("journal"))
		}
		if err != nil { // another target will replay the journal
			delete(n.targets, k.data())
		}
		return err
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
	return d, to, cmp.Or(err, k.thicken(), k.limit(size, true)) // a former home may have given its space back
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
