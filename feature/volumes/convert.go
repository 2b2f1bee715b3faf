package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// A conversion replaces a home that is a plain directory with data like that of a new volume. The claim stays, and so do the copies.
// Only this process knows of it until the record changes, so after a crash the pods go on with the directory.

const (
	// passesAhead is the number of passes while the pods run. Each one copies the changes during the one before.
	passesAhead = 3
	// stopWithin is how long the pods may take to stop, and stopLook how often that is checked.
	stopWithin, stopLook = 10 * time.Minute, 20 * time.Millisecond
)

var errConverting = &lifecycle.Error{Code: api.VolumeConverting, Message: "it is converted once its pods have stopped"}

// Convert moves the home of a volume into the pool, or into an image if it has a size. Its pods stop only for the last changes.
// It reports false if the home needs no conversion.
func Convert(ctx context.Context, s *Store, key api.Key) (isConverted bool, err error) {
	n := s.name(key)
	if err := n.receiving.take(ctx); err != nil {
		return false, err
	}
	old, err := s.convert(ctx, key)
	n.receiving.release()
	if err != nil || old == "" {
		return false, err
	}
	if r, err := n.read(); err != nil || !isPartial(r.Named(old)) {
		return true, err
	}

	for _, reader := range []*semaphore{&n.sending, &n.receiving, &n.repository} {
		if !reader.tryTake() {
			return true, nil // [Store.Tidy] removes the directory
		}
		defer reader.release()
	}
	return true, n.discard(old, isPartial)
}

func isPartial(d *record.Data) bool { return d != nil && d.Role == record.Partial }

// convert returns the name of the data that it has replaced, or "". The caller holds receiving.
func (s *Store) convert(ctx context.Context, key api.Key) (old string, err error) {
	v, home, err := s.homeOf(ctx, key)
	if err != nil {
		return "", err
	}
	h := s.held(v, home)
	if !h.isPlain() {
		return "", nil
	}
	if err := h.conversionObstacle(); err != nil {
		return "", api.Errorf(api.Invalid, "%s can't be converted: %v", key, err)
	}

	var next *record.Data
	err = s.retrying(ctx, key, func() error {
		if err := h.disk().room(h.disk().usage()); err != nil {
			return err
		}
		return h.n.update(v.Size, func(r *record.Record) error {
			next = r.Add("", record.Partial)
			return nil
		})
	})
	if err != nil {
		return "", err
	}
	if err := s.replaceHome(ctx, h, next); err != nil {
		return "", errors.Join(fmt.Errorf("%s stays as it was: %w", key, err), h.n.discard(next.Name, isPartial))
	}
	return home.Name, nil
}

// isPlain reports whether a home lacks the size or the shared blocks that new data would have.
func (h held) isPlain() bool {
	k := h.disk()
	return !k.sized() && (h.Size > 0 || (!k.isPooled() && !h.n.owner.sharesBlocks()))
}

func (h held) conversionObstacle() error {
	switch {
	case h.Sync:
		return errors.New("sync is being turned on, which converts it")
	case !h.n.known().Upgraded:
		return errors.New("some machines run an earlier release; see `peer upgrade`")
	case h.Size == 0:
		return h.disk().pool().obstacle()
	case h.disk().usage() >= h.Size:
		return errors.New("its data is larger than its size; increase that")
	}
	return nil
}

// replaceHome fills new data with the files of a home, and exchanges the two.
func (s *Store) replaceHome(ctx context.Context, h held, next *record.Data) error {
	k := h.n.disk(next)
	if !k.sized() && !k.isPooled() {
		return errors.New("its machine can't create a pool; the peer's log has the cause")
	}
	guarded, done := k.whileRoom(ctx)
	defer done()
	to := &mirror.Target{Dir: k.data()}
	pass := func() error {
		if _, err := to.Clone(guarded, h.disk().data()); err != nil {
			return cmp.Or(context.Cause(guarded), err)
		}
		return mirror.Sync(to.Dir)
	}

	if err := k.limit(h.Size, true); err != nil {
		return err
	}
	for range passesAhead {
		if err := pass(); err != nil {
			return err
		}
	}
	return s.whileStopped(ctx, h, func() error {
		if err := pass(); err != nil {
			return err
		}
		isKept := h.disk().hasHistory()
		return h.n.update(0, func(r *record.Record) error { return r.Exchange(h.data.Name, next.Name, isKept) })
	})
}

// whileStopped calls do while no pod uses a home. The step hold stops the pods, and starts them again.
func (s *Store) whileStopped(ctx context.Context, h held, do func() error) error {
	ask := func(toStop bool) {
		h.n.isConverting.Store(toStop)
		s.Again(context.WithoutCancel(ctx), h.Key, volume.StepHold)
	}
	ask(true)
	defer ask(false)

	waiting, cancel := context.WithTimeoutCause(ctx, stopWithin, fmt.Errorf("its pods have not stopped within %s", stopWithin))
	defer cancel()
	for h.n.starting.take(waiting) == nil {
		r, err := h.n.read()
		if err == nil && len(cmp.Or(r.Named(h.data.Name), &record.Data{}).Users) == 0 {
			defer h.n.starting.release()
			return do()
		}
		h.n.starting.release()
		if err != nil {
			return err
		}
		if !syncs.After(waiting, stopLook) {
			break
		}
	}
	return context.Cause(waiting)
}
