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

// End returns when a grace ends for an object on a silent machine. isShort is the result of [IsShort]. If the machine was given up early,
// a short grace counts from the first doubt, and any other ends when it would have without that.
func End(m lifecycle.Member, grace time.Duration, isShort bool) time.Time {
	switch {
	case !m.Early:
		return m.Since.Add(grace)
	case isShort:
		return m.Since.Add(grace - Knocking)
	}
	return m.Since.Add(grace + Usual - Doubt - Knocking)
}

// Wait returns about how long after a power cut a grace ends.
func Wait(grace time.Duration, isShort bool) time.Duration {
	if isShort {
		return Doubt + grace
	}
	return Usual + grace
}
