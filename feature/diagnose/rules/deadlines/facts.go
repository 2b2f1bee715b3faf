package deadlines

import (
	"time"

	"starling.dev/starling/api"
)

// Copy is another machine's copy of a volume whose home is this machine.
type Copy struct {
	Now     time.Time
	Volume  api.Key
	Machine string
	// Every is the time between two updates that the spec asks for.
	Every time.Duration
	// Current is when the copy last had all data, or else when its first transfer began.
	Current time.Time
	// First says that the copy is being made for the first time, without a failure so far.
	First bool
	// Placed is when the machines for the copies were chosen.
	Placed time.Time
	// Bytes is the size of the volume's transfer in progress, or 0.
	Bytes int64
}

// History is that of a volume whose home is this machine, and that should have one.
type History struct {
	Volume api.Key
	// IsPlain says that its files can't share blocks. Obstacle says why those of a new volume could not either, or is "".
	IsPlain  bool
	Obstacle string
	// Failure is why the last attempts have failed, or "".
	Failure string
	// Rest is the time between two snapshots if that exceeds a minute. Work and Pause are the cost of one.
	Rest, Work, Pause time.Duration
}

// Token is a token with which a client has logged in at this machine.
type Token struct {
	Now  time.Time
	Name string
	// Used is its last login here. It may be an hour too early.
	Created, Used, Expires time.Time
}

// Aside is data of a volume that was set aside on this machine.
type Aside struct {
	Volume api.Key
	// Name is the data's name for commands, such as m2/1.
	Name string
	// Version is that of the home that has written it, or "".
	Version string
	Bytes   int64
	// Current is when the data was last current.
	Current time.Time
}
