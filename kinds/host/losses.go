package host

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
)

// Loss describes the writes that a failover may have dropped.
type Loss struct {
	// Volume is the ID that the volume had then. Undoing its deletion gives it another.
	Volume string
	// Machine was the home, and keeps the data that has them. Term and Generation are those of its claim.
	Machine          string
	Term, Generation int64
	// Copied is the Unix time of the copy, in seconds. The home may have written for Seconds more.
	Copied, Seconds int64
}

// Version identifies the data that has the writes; see [Claim.Version].
func (l Loss) Version() string {
	return Claim{Machine: l.Machine, Term: l.Term, Generation: l.Generation}.Version(l.Volume)
}

// Losses is a list of [Loss], oldest first, in the form that ends a claim's note in the log. As a string, it keeps claims comparable.
type Losses string

const (
	lossMark   = " (loss "
	lossFormat = lossMark + "%s %s %d %d %d %d)"
	// maxLosses bounds a list in bytes, since a member's note may have only 1024. That is about 15 losses with short names of machines.
	maxLosses = 800
)

// CutLosses splits a note from the log. The two parts always add up to it.
func CutLosses(whole string) (note string, losses Losses) {
	note, _, _ = strings.Cut(whole, lossMark)
	return note, Losses(whole[len(note):])
}

// With returns the list with a newer loss. A full list drops its oldest ones.
func (list Losses) With(l Loss) Losses {
	text := string(list) + fmt.Sprintf(lossFormat, l.Volume, l.Machine, l.Term, l.Generation, l.Copied, l.Seconds)
	for len(text) > maxLosses {
		_, rest := CutLosses(text[1:])
		text = string(rest)
	}
	return Losses(text)
}

// All returns the losses. It skips malformed ones, which a member may have written.
func (list Losses) All() (all []Loss) {
	for entry := range strings.SplitSeq(string(list), lossMark) {
		var l Loss
		_, err := fmt.Sscanf(lossMark+entry, lossFormat, &l.Volume, &l.Machine, &l.Term, &l.Generation, &l.Copied, &l.Seconds)
		if err == nil && api.CheckName(l.Machine) == nil {
			all = append(all, l)
		}
	}
	return all
}
