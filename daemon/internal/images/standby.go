package images

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/daemon/internal/pressure"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/oci/imagestore"
)

const (
	// standbyRound is the shortest pause between two looks at the pods. A look takes at most a standbyShare-th of the time.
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
	Evict(ctx context.Context, digests []string) error
}

// StandbyConfig configures a [Standby].
type StandbyConfig struct {
	Store StandbyStore
	// Wanted is [Puller.StandbyImages].
	Wanted func(context.Context) ([]string, error)
	Log    *slog.Logger
}

// Standby fetches the images of the pods that this machine would take in a failover. It fetches one at a time, gives way to all other
// downloads, and removes the images when the disk is nearly full.
type Standby struct {
	cfg StandbyConfig
	// due has the time of the next fetch of each image that was wanted within imageHold.
	due map[string]time.Time
	// evicted is true from an eviction until the next fetch.
	evicted bool
	// freed is the room that the last eviction has gained. Fetching resumes only if twice as much is spare, or else the same images
	// would be fetched and evicted for ever.
	freed struct{ bytes, inodes uint64 }
}

// NewStandby returns a standby. It starts nothing.
func NewStandby(cfg StandbyConfig) *Standby { return &Standby{cfg: cfg, due: map[string]time.Time{}} }

// Run follows the wanted images. Failures are only logged, because later rounds try again.
func (s *Standby) Run(ctx context.Context) error {
	for pause := standbyRound; wake.Tick(ctx, pause); {
		began := time.Now()
		wanted, err := s.cfg.Wanted(ctx)
		pause = max(standbyRound, standbyShare*time.Since(began))
		if err != nil {
			continue // the core has stopped
		}

		maps.DeleteFunc(s.due, func(_ string, due time.Time) bool { return time.Since(due) > imageHold })
		for _, ref := range wanted {
			s.fetch(ctx, ref)
		}
		if !s.evicted && len(wanted)+len(s.due) > 0 {
			s.relieve(ctx, slices.AppendSeq(wanted, maps.Keys(s.due)))
		}
	}
	return nil
}

// fetch gets an image if that is due, for as long as nothing is in the way.
func (s *Standby) fetch(ctx context.Context, ref string) {
	if time.Now().Before(s.due[ref]) || !s.mayFetch(ctx, ref) {
		return
	}
	s.evicted = false

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1) // for the only result
	go func() { done <- s.cfg.Store.Fetch(ctx, ref) }()

	for {
		select {
		case err := <-done:
			s.note(ref, err)
			return
		case <-time.After(yieldLook):
		}

		if !s.mayFetch(ctx, ref) {
			cancel() // the next fetch continues with the parts that have arrived
			<-done
			return
		}
	}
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
		s.cfg.Log.Warn("can't get an image for a failover; trying again", "image", ref, "error", err)
	default:
		s.cfg.Log.Info("an image is ready for a failover", "image", ref)
	}
}

// mayFetch reports whether the disk has room, and no other image is arriving.
func (s *Standby) mayFetch(ctx context.Context, ref string) bool {
	if slices.ContainsFunc(s.cfg.Store.Arriving(), func(other string) bool { return other != ref }) {
		return false
	}

	room, err := s.cfg.Store.Room(ctx)
	if s.evicted {
		room.Free, room.FreeInodes = minus(room.Free, 2*s.freed.bytes), minus(room.FreeInodes, 2*s.freed.inodes)
	}
	return err == nil && !isShort(room)
}

// isShort reports whether a disk has less than twice the room that a machine needs to take pods.
func isShort(room pressure.Room) bool { return room.Lacks(true) != "" }

// relieve evicts some images if the disk is short.
func (s *Standby) relieve(ctx context.Context, refs []string) {
	before, err := s.cfg.Store.Room(ctx)
	if err != nil || !isShort(before) {
		return
	}

	var digests []string
	for _, ref := range refs {
		if _, digest, ok := strings.Cut(ref, "@"); ok {
			digests = append(digests, digest)
		}
	}
	if err := s.cfg.Store.Evict(ctx, digests); err != nil {
		s.cfg.Log.Warn("can't remove the images for failovers from a full disk", "error", err)
		return
	}
	s.cfg.Log.Warn("the disk is nearly full, so this machine keeps no images for failovers")

	after, _ := s.cfg.Store.Room(ctx) // after an error, nothing counts as freed
	s.freed.bytes, s.freed.inodes = minus(after.Free, before.Free), minus(after.FreeInodes, before.FreeInodes)
	s.evicted = true
	clear(s.due)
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
			needed.Refs[ref] = append(needed.Refs[ref], "a failover")
		}
		return needed, err
	}
}
