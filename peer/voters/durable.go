package voters

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/turn"
)

// durablePrefix begins the keys of the registers that never expire while they have a value.
const durablePrefix = "durable/"

func isDurable(key string, a *acceptor) bool {
	return strings.HasPrefix(key, durablePrefix) && len(a.Value) > 0
}

const (
	// swapPatience is how long a swap is retried.
	swapPatience = 4 * time.Second
	// swapPause bounds the random pause between two of its rounds.
	swapPause = 100 * time.Millisecond
)

// Swaps changes durable registers by compare-and-swap. They outlast each change of the voters, except for a reset. Only managers may
// use them. The swaps of one register end in the order in which they began.
type Swaps struct {
	voting  *Voting
	pending []*swap
}

type swap struct {
	key       string
	old, next []byte
	done      func([]byte, error)
	// due is the time of the next round; zero while one runs. None begins after until.
	due, until time.Time
	answers    int // in the last round
}

// NewSwaps returns an empty queue of swaps for the given voters.
func NewSwaps(v *Voting) *Swaps { return &Swaps{voting: v} }

// Begin begins to replace the value of a register, if that equals old. It calls done with the value afterwards. After an error, the
// swap may still take effect, until another one has ended without an error.
func (s *Swaps) Begin(name string, old, next []byte, done func([]byte, error)) {
	now := s.voting.clock.Now
	s.pending = append(s.pending, &swap{key: durablePrefix + name, old: old, next: next, done: done, due: now, until: now.Add(swapPatience)})
}

// first returns the oldest swap of each register.
func (s *Swaps) first() (list []*swap) {
	seen := map[string]bool{}
	for _, w := range s.pending {
		if !seen[w.key] {
			seen[w.key], list = true, append(list, w)
		}
	}
	return list
}

// Settle begins the rounds that are due.
func (s *Swaps) Settle() {
	v := s.voting
	for _, w := range s.first() {
		switch {
		case w.due.IsZero() || v.clock.Now.Before(w.due):
		case v.set.Epoch == 0 || v.clock.Now.After(w.until):
			s.end(w, nil, fmt.Errorf("%d of %d voters answer", w.answers, len(v.set.Seats)))
		default:
			w.due = time.Time{}
			v.change(w.key, w.apply, func(a *attempt) { s.answered(w, a.round) })
		}
	}
}

func (w *swap) apply(present []byte) ([]byte, error) {
	if bytes.Equal(present, w.old) {
		return w.next, nil
	}
	return present, nil
}

func (s *Swaps) answered(w *swap, r *quorum.Round) {
	if r.State() == quorum.Chosen {
		s.end(w, r.Value(), nil)
		return
	}
	w.answers = r.Answers()
	w.due = s.voting.clock.Now.Add(1 + time.Duration(s.voting.random.Int64N(int64(swapPause))))
}

func (s *Swaps) end(w *swap, value []byte, err error) {
	s.pending = slices.DeleteFunc(s.pending, func(other *swap) bool { return other == w })
	w.done(value, err)
}

// NextWake returns the time of the next round.
func (s *Swaps) NextWake() (next time.Time) {
	for _, w := range s.first() {
		next = turn.Earliest(next, w.due)
	}
	return next
}
