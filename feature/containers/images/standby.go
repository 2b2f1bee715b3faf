package images

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/pressure"
	"starling.dev/starling/internal/syncs"
)

const (
	// standbyPause is the shortest pause between two looks at the pods, and standbyRound the usual one. A look takes at most a
	// standbyShare-th of the time.
	standbyPause = 250 * time.Millisecond
	standbyRound = 5 * time.Second
	standbyShare = 100
	// standbyRetry is the pause after a failed fetch. A registry is spared for longer; see prefetchRetry.
	standbyRetry = 30 * time.Second
	// standbyCheck is how often a fetched image is checked, since a person may remove it, or move its tag.
	standbyCheck = 10 * time.Minute
	// yieldLook is how often a running fetch checks whether it has to give way.
	yieldLook = 250 * time.Millisecond
)

// StandbyStore is the machine's images, as a [Standby] uses them.
type StandbyStore interface {
	// Fetch makes an image ready to run.
	Fetch(ctx context.Context, ref string) error
	// Arriving returns the images that are being downloaded.
	Arriving() []string
	// Room returns the room on their disk.
	Room(ctx context.Context) (pressure.Room, error)
	// Evict removes all unneeded images. Those with some digests are needed only if a pod here uses them, or a spec names them.
	// The images in keep stay. It also removes the parts of all downloads that have stopped.
	Evict(ctx context.Context, digests, keep []string) error
}

// StandbyConfig configures a [Standby].
type StandbyConfig struct {
	Store StandbyStore
	// Wanted is [Puller.StandbyImages].
	Wanted func(context.Context) ([]string, error)
	// Turned returns a channel that is closed when the wanted images may have changed.
	Turned func() <-chan struct{}
	Log    *slog.Logger
}

// Standby fetches the images that this machine would need for a failover, or is about to need for a rollout. It fetches one at a time,
// gives way to all other downloads, and removes the images when the disk is nearly full.
type Standby struct {
	cfg StandbyConfig
	// due has the time of the next fetch of each image that was wanted within imageHold.
	due map[string]time.Time
	// evicted is true from an eviction until the next fetch.
	evicted bool
	// dropped has the room that an image had taken when it was dropped for lack of room. It is fetched again only if twice as much is
	// spare, or else it would be fetched and dropped for ever.
	dropped map[string]usage
}

// usage is an amount of a disk.
type usage struct{ bytes, inodes uint64 }

// NewStandby returns a standby. It starts nothing.
func NewStandby(cfg StandbyConfig) *Standby {
	return &Standby{cfg: cfg, due: map[string]time.Time{}, dropped: map[string]usage{}}
}

// Run follows the wanted images. Failures are only logged, because later rounds try again.
func (s *Standby) Run(ctx context.Context) error {
	turned, pause := s.cfg.Turned(), standbyPause
	var tookBefore time.Duration
	for awaitLook(ctx, turned, pause) {
		turned = s.cfg.Turned()
		began := time.Now()
		wanted, err := s.cfg.Wanted(ctx)
		took := time.Since(began)
		pause = max(standbyPause, standbyShare*min(took, tookBefore)) // a single slow look has only waited for the core
		tookBefore = took
		if err != nil {
			continue // the core has stopped
		}

		maps.DeleteFunc(s.due, func(_ string, due time.Time) bool { return time.Since(due) > imageHold })
		known := slices.AppendSeq(slices.Clone(wanted), maps.Keys(s.due))
		maps.DeleteFunc(s.dropped, func(ref string, _ usage) bool { return !slices.Contains(known, ref) })

		for _, ref := range wanted {
			s.fetch(ctx, ref, known)
		}
		if !s.evicted && len(known) > 0 {
			s.relieve(ctx, known)
		}
	}
	return nil
}

// awaitLook waits for a turn or the next round, and at least for a pause. It returns false if the context ends first.
func awaitLook(ctx context.Context, turned <-chan struct{}, pause time.Duration) bool {
	earliest := time.Now().Add(pause)
	select {
	case <-ctx.Done():
		return false
	case <-turned:
	case <-syncs.AtTick(standbyRound):
	}
	return syncs.After(ctx, time.Until(earliest))
}

// fetch gets an image if that is due and there is room. If the room runs out, it drops that image and keeps the other known ones.
func (s *Standby) fetch(ctx context.Context, ref string, known []string) {
	if time.Now().Before(s.due[ref]) || s.isOtherArriving(ref) {
		return
	}
	before, err := s.cfg.Store.Room(ctx)
	if err != nil || !allowsFetch(before, s.dropped[ref]) {
		return
	}

	s.evicted = false
	last := s.download(ctx, ref, before)
	if !allowsFetch(last, usage{}) {
		s.drop(ctx, ref, known, before, last)
	}
}

// download fetches an image for as long as nothing is in the way. It returns the last room that it has seen.
func (s *Standby) download(ctx context.Context, ref string, room pressure.Room) pressure.Room {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1) // for the only result
	go func() { done <- s.cfg.Store.Fetch(ctx, ref) }()

	for {
		hasEnded := false
		select {
		case err := <-done:
			s.note(ref, err)
			hasEnded = true
		case <-time.After(yieldLook):
		}

		now, err := s.cfg.Store.Room(ctx)
		if err == nil {
			room = now
		}
		if hasEnded {
			return room
		}
		if err != nil || !allowsFetch(room, usage{}) || s.isOtherArriving(ref) {
			cancel() // unless the image is dropped, the next fetch continues with the parts that have arrived
			<-done
			return room
		}
	}
}

// drop removes an image whose fetch has reduced the room from before to least, and backs off.
func (s *Standby) drop(ctx context.Context, ref string, known []string, before, least pressure.Room) {
	s.cfg.Log.Warn("the disk has no room for an image that is fetched in advance", "image", ref)
	others := slices.DeleteFunc(slices.Clone(known), func(other string) bool { return other == ref })
	err := s.cfg.Store.Evict(ctx, digestsOf([]string{ref}), others)
	if err != nil {
		s.cfg.Log.Warn("can't remove an image that is fetched in advance", "image", ref, "error", err)
	}

	after, err := s.cfg.Store.Room(ctx)
	if err != nil {
		after = before
	}

	// Others may have written during the fetch, and the eviction may have removed more than this image.
	s.dropped[ref] = usage{
		bytes:  minus(min(before.Free, after.Free), least.Free),
		inodes: minus(min(before.FreeInodes, after.FreeInodes), least.FreeInodes),
	}
	s.due[ref] = time.Now().Add(standbyCheck)
}

func (s *Standby) note(ref string, err error) {
	_, isRepeated := s.due[ref]
	if err != nil {
		s.due[ref] = time.Now().Add(standbyRetry)
	} else {
		s.due[ref] = time.Now().Add(standbyCheck)
	}

	switch {
	case isRepeated:
	case err != nil:
		s.cfg.Log.Warn("can't get an image in advance; trying again", "image", ref, "error", err)
	default:
		s.cfg.Log.Info("an image was fetched in advance", "image", ref)
	}
}

func (s *Standby) isOtherArriving(ref string) bool {
	return slices.ContainsFunc(s.cfg.Store.Arriving(), func(other string) bool { return other != ref })
}

// allowsFetch reports whether a disk has three times the room that a machine needs to take pods, and twice an image's usage on top.
// So a fetch stops well before the disk is short, and never causes the eviction of other images.
func allowsFetch(room pressure.Room, image usage) bool {
	room.Free = minus(room.Free, 2*image.bytes) * 2 / 3
	room.FreeInodes = minus(room.FreeInodes, 2*image.inodes) * 2 / 3
	return !isShort(room)
}

// isShort reports whether a disk has less than twice the room that a machine needs to take pods.
func isShort(room pressure.Room) bool { return room.Lacks(true) != "" }

// relieve evicts some images if the disk is short.
func (s *Standby) relieve(ctx context.Context, refs []string) {
	room, err := s.cfg.Store.Room(ctx)
	if err != nil || !isShort(room) {
		return
	}

	if err := s.cfg.Store.Evict(ctx, digestsOf(refs), nil); err != nil {
		s.cfg.Log.Warn("can't remove the images that were fetched in advance from a full disk", "error", err)
		return
	}
	s.cfg.Log.Warn("the disk is nearly full, so this machine fetches no images in advance")
	s.evicted = true
	clear(s.due)
}

// digestsOf returns the digests of the references that have one.
func digestsOf(refs []string) (digests []string) {
	for _, ref := range refs {
		if _, digest, ok := strings.Cut(ref, "@"); ok {
			digests = append(digests, digest)
		}
	}
	return digests
}

// minus subtracts, down to 0.
func minus(a, b uint64) uint64 { return a - min(a, b) }

// WithStandby returns a need that also keeps the wanted images, so that the [Collector] does not remove them.
func WithStandby(need imagestore.Need, wanted func(context.Context) ([]string, error)) imagestore.Need {
	return func(ctx context.Context) (imagestore.Needed, error) {
		needed, err := need(ctx)
		if err != nil {
			return needed, err
		}

		refs, err := wanted(ctx)
		for _, ref := range refs {
			needed.Refs[ref] = append(needed.Refs[ref], "a failover or a rollout")
		}
		return needed, err
	}
}
