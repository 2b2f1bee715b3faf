package decide

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var managers = []string{"m1", "m2", "m3"}

// node is a machine that may be the sender. It is also the only witness of one problem, which is named after it.
type node struct {
	tracker Tracker
	disk    map[string]Ledger // the ledgers that it has, by writer
	off     bool
	side    int
	faulty  bool
}

// world runs the rounds of an alert on three machines, as the sender does.
type world struct {
	t     *rapid.T
	nodes map[string]*node
	now   time.Time
	down  bool // the receiver
	// heard holds all that the receiver got about each problem, true for a beginning.
	heard map[string][]bool
	// recorded holds the problems that any sender has found to last.
	recorded map[string]bool
	// unrecorded says that a sender has crashed right after a message.
	unrecorded bool
}

func newWorld(t *rapid.T) *world {
	w := &world{t: t, nodes: map[string]*node{}, now: epoch, heard: map[string][]bool{}, recorded: map[string]bool{}}
	for _, name := range managers {
		w.nodes[name] = &node{disk: map[string]Ledger{}}
	}
	return w
}

func (w *world) reaches(a, b string) bool {
	return !w.nodes[a].off && !w.nodes[b].off && w.nodes[a].side == w.nodes[b].side
}

// step runs one round on each side. If dies is set, a sender that delivers a message crashes before it stores its ledger.
func (w *world) step(dies bool) {
	w.now = w.now.Add(round)
	for _, to := range managers {
		for _, from := range managers {
			for writer, l := range w.nodes[from].disk {
				if w.reaches(from, to) && l.Versions[writer] > w.nodes[to].disk[writer].Versions[writer] {
					w.nodes[to].disk[writer] = l
				}
			}
		}
	}

	senders := slices.DeleteFunc(slices.Clone(managers), func(name string) bool {
		return w.nodes[name].off || managers[slices.IndexFunc(managers, func(first string) bool { return w.reaches(first, name) })] != name
	})
	for _, name := range senders {
		w.round(name, dies)
	}
}

func (w *world) round(name string, dies bool) {
	n := w.nodes[name]
	look := Look{At: w.now, Unknown: func(_, witness string) bool { return !w.reaches(name, witness) }}
	for _, other := range managers {
		if w.nodes[other].faulty && w.reaches(name, other) {
			look.Problems = append(look.Problems, observedBy(other+":X", other))
		}
	}

	ledger := Merge(slices.Collect(maps.Values(n.disk)))
	entries, _ := n.tracker.Observe(defaults, ledger.Entries, look)
	w.checkEnds(ledger.Entries, entries)
	switch due := n.tracker.Due(ledger.Entries, entries, w.now); {
	case len(due) == 0:
	case w.down:
		n.tracker.Failed(w.now, 0)
	default:
		for _, e := range due {
			w.heard[e.ID] = append(w.heard[e.ID], e.Ended == 0)
		}
		if dies {
			w.crash(name)
			w.unrecorded = true
			return
		}
		n.tracker.Sent(defaults, w.now)
		entries = Delivered(entries, due)
	}

	if !slices.Equal(entries, ledger.Entries) {
		n.disk[name] = ledger.Next(name, entries)
	}
	for _, e := range entries {
		w.recorded[e.ID] = true
	}
}

// checkEnds fails if a sender has decided that a problem is over while it lasts.
func (w *world) checkEnds(before, after []Entry) {
	for _, e := range after {
		wasOver := slices.ContainsFunc(before, func(old Entry) bool { return old.ID == e.ID && old.Ended != 0 })
		if e.Ended != 0 && !wasOver && w.nodes[e.Witness].faulty {
			w.t.Fatalf("%s is called over while it lasts", e.ID)
		}
	}
}

func (w *world) crash(name string) {
	w.nodes[name].tracker, w.nodes[name].off = Tracker{}, true
}

func (w *world) heal() {
	w.down = false
	for _, n := range w.nodes {
		n.off, n.side = false, 0
	}
	for range 2 * time.Hour / round {
		w.step(false)
	}
}

func (w *world) lastHeard(id string) bool {
	return len(w.heard[id]) > 0 && w.heard[id][len(w.heard[id])-1]
}

// play makes random things happen. Senders fail only if faults is set.
func (w *world) play(faults, diesAfterSending bool) {
	t, pick := w.t, rapid.SampledFrom(managers)
	for range rapid.IntRange(5, 40).Draw(t, "events") {
		name, dies := pick.Draw(t, "machine"), false
		switch n, event := w.nodes[name], rapid.IntRange(0, 7).Draw(t, "event"); {
		case event <= 1:
			n.faulty = !n.faulty
		case event == 2:
			w.down = !w.down
		case !faults:
		case event == 3:
			w.crash(name)
		case event == 4:
			n.side = 1 - n.side
		case event == 5:
			dies = diesAfterSending
		default:
			n.off = false
		}

		for range rapid.SampledFrom([]int{0, 1, 2, 9, 10, 11, 30}).Draw(t, "rounds") {
			w.step(dies)
		}
	}
}

func TestTheReceiverLearnsTheTruth(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		w.play(rapid.Bool().Draw(t, "faults"), rapid.Bool().Draw(t, "deaths after sending"))
		w.heal()

		for name, n := range w.nodes {
			id := name + ":X"
			if (n.faulty || w.recorded[id]) && len(w.heard[id]) == 0 {
				t.Fatalf("%s was lost", id)
			}
			if n.faulty && !slices.Contains(w.heard[id], true) {
				t.Fatalf("%s lasts, and was never announced", id)
			}
			if !n.faulty && len(w.heard[id]) > 0 && !slices.Contains(w.heard[id], false) {
				t.Fatalf("the end of %s was never announced", id)
			}
			// A message that leaves no record can be the last one, if another sender has dealt with the problem meanwhile.
			if !w.unrecorded && w.lastHeard(id) != n.faulty {
				t.Fatalf("the receiver heard %v of %s, and it lasts: %v", w.heard[id], id, n.faulty)
			}
		}
		if left := Merge(slices.Collect(maps.Values(w.nodes["m1"].disk))).Entries; slices.ContainsFunc(left, Entry.Waits) {
			t.Fatalf("%v still wait", left)
		}
	})
}

func TestWithoutFaultsNothingIsRepeated(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		for range rapid.IntRange(1, 30).Draw(t, "events") {
			n := w.nodes[rapid.SampledFrom(managers).Draw(t, "machine")]
			n.faulty = !n.faulty
			for range rapid.IntRange(0, 30).Draw(t, "rounds") {
				w.step(false)
			}
		}
		w.heal()

		for id, heard := range w.heard {
			for i := 1; i < len(heard); i++ {
				if heard[i] && heard[i-1] {
					t.Fatalf("%s was announced twice: %v", id, heard)
				}
			}
		}
	})
}

func TestASenderThatDiesAfterSendingHasASuccessorThatTellsTheEnd(t *testing.T) {
	w := newWorld(nil)
	w.nodes["m3"].faulty = true
	for !w.nodes["m1"].off {
		w.step(true)
	}

	w.nodes["m3"].faulty = false
	for range 40 {
		w.step(false)
	}
	if got := w.heard["m3:X"]; !slices.Equal(got, []bool{true, true, false}) {
		t.Errorf("the receiver heard %v", got)
	}
}
