package pair

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// Node is one machine's part in all pairs. All exported fields are required.
//
// Each name of a volume has two locks. The work lock comes first, and lasts for a step or a request. The device lock guards the
// commands and the state of its disks. [Node.Watch] takes only that one, so its holder must never wait for a frozen file system.
type Node struct {
	Machine string
	Records
	Images
	// Swap replaces the value of a volume's register if that equals old, and returns the value afterwards.
	Swap func(ctx context.Context, volume string, old, next []byte) ([]byte, error)
	// Call passes a request to [Node.Serve] on another machine, within [Request.Patience].
	Call func(ctx context.Context, machine string, r Request) (Reply, error)
	// Pull makes an image available.
	Pull func(ctx context.Context, image string) error
	// Kill sends SIGKILL to all processes of a pod. It does not wait for those that a frozen device holds up.
	Kill func(ctx context.Context, podID string) error
	// LeaseEnded reports whether this machine certainly lacks the lease of a volume.
	LeaseEnded func(ctx context.Context, volume string) bool
	// Again runs a step of a volume again.
	Again func(ctx context.Context, key api.Key, step string)
	Lock  func(ctx context.Context, name string) (unlock func(), err error)
	// Sleep returns false if ctx ends first.
	Sleep func(ctx context.Context, d time.Duration) bool
	// Token returns a random text.
	Token func() string

	stopped atomic.Bool // by Shutdown
}

// Records keeps the records of a machine's volumes.
type Records interface {
	// Read returns a copy of a record. Unlike Update, it never waits for a frozen file system.
	Read(api.Key) (*record.Record, error)
	// Update changes a record durably, unless change fails. New data gets an empty file system for a volume of the size.
	Update(key api.Key, size int64, change func(*record.Record) error) error
	// AddImage is like Update, but new data gets an image without a file system.
	AddImage(key api.Key, l Layout, change func(*record.Record) error) error
}

// Images keeps the data of a machine's volumes.
type Images interface {
	// Image returns the data with a name.
	Image(key api.Key, name string) Image
	// CanPair fails if the machine lacks something to make a volume synchronous.
	CanPair(host.Volume) error
	// MakeImage puts the home of a volume, which no pod uses, into an image whose space is reserved. That may be other data.
	MakeImage(context.Context, host.Volume) error
}

// Image is the file with a volume's file system. While it has a state, only its primary device can be mounted.
type Image interface {
	Device
	// Load returns the state, or the zero value. Save stores it durably, and removes it if it is zero.
	Load() (State, error)
	Save(State) error
	Layout() Layout
	// SetLayout lets the image grow, and reserves its space. It never shrinks it.
	SetLayout(Layout) error
	// Unmount writes the file system back, and unmounts it. It waits while the device is frozen.
	Unmount() error
}

// Layout holds the length of an image, and the part that its file system takes for itself, in bytes.
type Layout struct{ Length, Overhead int64 }

func (n *Node) lockWork(ctx context.Context, key api.Key) (unlock func(), err error) {
	return n.Lock(ctx, "work "+key.String())
}

// Concerns reports whether [Node.Hold] is in charge of a volume, because that is synchronous, or is turned on or off.
func (n *Node) Concerns(v host.Volume, h host.Hold) bool {
	if v.Sync || v.Claim.Sync {
		return true
	}
	r, err := n.Read(v.Key)
	if err != nil {
		return false // the caller fails for the same reason
	}
	return r.Learn(v.ID, v.Claim).Sync || n.hasState(v.Key, r.Find(v.ID, record.Home)) || n.hasState(v.Key, r.Source(v.ID, h.From))
}

func (n *Node) hasState(key api.Key, d *record.Data) bool {
	if d == nil {
		return false
	}
	state, err := n.Image(key, d.Name).Load()
	return err != nil || state != State{}
}

// lost returns the error of a volume that waits for a disk or for a person.
func lost(format string, args ...any) error {
	return &lifecycle.Error{Code: api.VolumeLost, Message: fmt.Sprintf(format, args...)}
}

var errForgotten = lost("the voters have no record of its disks, as after a reset of the quorum; " +
	"choose the data to continue from with `peer volume recover`")
