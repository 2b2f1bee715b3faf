package grace

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

const (
	// Usual is about how long gossip needs to find a machine silent.
	Usual = 7 * time.Second
	// Doubt is how long the probes of a neighbour need to miss a peer.
	Doubt = 2500 * time.Millisecond
	// Knocking is how long the kernel of such a peer gets to answer.
	Knocking = time.Second
	// Short is the limit of short graces.
	Short = 9 * time.Second
)

// IsShort reports whether a person has given a pod or a volume a short grace.
func IsShort(f api.Fields) bool {
	d := f.Duration("spec.grace")
	return d > 0 && d < Short
}

// End returns when a grace ends for an object on a silent machine. If that machine was given up early, a short grace counts from the
// first doubt. Other graces end when they would have without that.
func End(m lifecycle.Member, grace time.Duration) time.Time {
	switch {
	case !m.Early:
		return m.Since.Add(grace)
	case grace < Short:
		return m.Since.Add(grace - Knocking)
	}
	return m.Since.Add(grace + Usual - Doubt - Knocking)
}

// Wait returns about how long after a power cut a grace ends. isEarly says whether the machine is given up early.
func Wait(grace time.Duration, isEarly bool) time.Duration {
	var cut time.Time
	m := lifecycle.Member{Since: cut.Add(Usual)}
	if isEarly {
		m = lifecycle.Member{Since: cut.Add(Doubt + Knocking), Early: true}
	}
	return End(m, grace).Sub(cut)
}
