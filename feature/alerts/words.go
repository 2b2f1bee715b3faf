package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/feature/alerts/decide"
	"starling.dev/starling/feature/alerts/notify"
	"starling.dev/starling/lifecycle/finding"
)

const (
	// maxID limits the bytes of an ID. A member chooses a part of the IDs of its own problems.
	maxID = 200
	// maxAffected limits the pods that a message names for one problem.
	maxAffected = 100
)

// storedID returns a problem's ID, in a form whose size is known.
func storedID(id string) string {
	id = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || strings.ContainsRune(`"\<>&`, r) {
			return '_'
		}
		return r
	}, id)
	return id[:min(len(id), maxID)]
}

func partsOf(id string) (object, code string) {
	object, rest, _ := strings.Cut(id, ":")
	code, _, _ = strings.Cut(rest, ":")
	return object, code
}

// masked returns a problem without credentials. Any of its texts may quote a program or a spec, and come from an older peer.
func masked(p finding.Problem) finding.Problem {
	for _, text := range []*string{&p.Sentence, &p.Root.Text, &p.Root.Effect, &p.Remedy.Text, &p.Remedy.Command} {
		*text = finding.MaskCredentials(*text)
	}
	return p
}

// problemsOf describes entries for a message. words may lack those that only an earlier sender has seen.
func problemsOf(entries []decide.Entry, words map[string]finding.Problem) []notify.Problem {
	var firing, resolved []notify.Problem
	for _, e := range entries {
		seen := masked(words[e.ID])
		p := notify.Problem{ID: e.ID, State: notify.Firing, Severity: e.Severity.String(), Since: e.Began()}
		p.Object, p.Code = partsOf(e.ID)
		headline, detail := seen.Headline()
		cause := strings.TrimSpace(headline + "\n" + detail)
		p.Cause = cmp.Or(cause, fmt.Sprintf("an earlier sender has found %s at %s", p.Code, p.Object))
		if cause != "" && seen.Severity < e.Severity {
			p.Cause = fmt.Sprintf("an earlier sender has found it more severe than this: %s", cause)
		}
		if e.Ended != 0 {
			p.State, p.Ended, p.Missed = notify.Resolved, time.Unix(e.Ended, 0).UTC(), e.Told == 0
			resolved = append(resolved, p)
			continue
		}

		p.Remedy, p.Command = seen.Remedy.Text, seen.Remedy.Command
		for _, key := range seen.Affected[:min(len(seen.Affected), maxAffected)] {
			p.Affected = append(p.Affected, key.String())
		}
		firing = append(firing, p)
	}
	return slices.Concat(firing, resolved)
}
