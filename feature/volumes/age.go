package volumes

import (
	"cmp"
	"time"

	"starling.dev/starling/kinds/host"
)

// copyTime dates a copy of one version of the data.
type copyTime struct {
	version  string
	at       time.Time
	complete bool // whether this run of the peer has completed a round
}

// CopiedAt returns when the last complete round to a machine began. The first round in this run of the peer may have to send everything,
// so it counts from its end, and until then from its start. Before that, CopiedAt returns the zero time.
func (s *Store) CopiedAt(v host.Volume, machine string) time.Time {
	return s.name(v.Key).lastCopy(v, machine).at
}

// Sending returns the size in bytes of a volume's round in progress, or 0.
func (s *Store) Sending(v host.Volume) int64 {
	return cmp.Or(s.name(v.Key).progress.Load(), &Progress{}).Total
}

func (n *volumeDir) lastCopy(v host.Volume, machine string) copyTime {
	last, known := n.copied.Load(machine)
	if !known || last.(copyTime).version != v.Claim.Version(v.ID) {
		return copyTime{}
	}
	return last.(copyTime)
}

// dateRound notes the start of a round, and returns the function that notes its success.
func (n *volumeDir) dateRound(v host.Volume, machine string, began time.Time) (completed func(time.Time)) {
	last, version := n.lastCopy(v, machine), v.Claim.Version(v.ID)
	if last.at.IsZero() {
		n.copied.Store(machine, copyTime{version: version, at: began})
	}

	return func(ended time.Time) {
		next := copyTime{version: version, at: began, complete: true}
		if !last.complete {
			next.at = ended
		}
		n.copied.Store(machine, next)
	}
}
