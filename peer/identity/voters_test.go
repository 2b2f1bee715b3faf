package identity

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// voted returns the record with which the named voters choose a set.
func (w *world) voted(set VoterSet, by ...string) Voters {
	b := Voters{VoterSet: set, Ballot: []byte("ballot")}
	for _, name := range by {
		b.Votes = append(b.Votes, SignVote(w.key(name), w.logs["m1"].Cluster(), b.Ballot, set.ID()))
	}
	slices.SortFunc(b.Votes, func(a, b Vote) int { return a.Machine.Compare(b.Machine) })
	return b
}

// threeVoters returns a cluster whose voters m1, m2 and m3 were chosen one after the other.
func threeVoters(t *testing.T) (*world, *Log) {
	t.Helper()
	w := newWorld()
	must(t, w.begin("m1"))
	for _, name := range []string{"m2", "m3", "m4"} {
		must(t, w.invite("m1", "m1", name, MaxTokenLife))
		_, err := w.join(joining{machine: name, token: name, at: "m1"})
		must(t, err)
	}
	l := w.logs["m1"]
	must(t, l.PublishVoters(w.key("m1"), w.clock(), w.voted(l.Snapshot().Voters().With(Seat{w.id("m2"), 2}), "m1")))
	must(t, l.PublishVoters(w.key("m1"), w.clock(), w.voted(l.Snapshot().Voters().With(Seat{w.id("m3"), 3}), "m1", "m2")))
	expectVoters(t, w, l, 3, "m1", "m2", "m3")
	return w, l
}

func expectVoters(t *testing.T, w *world, l *Log, epoch uint64, names ...string) {
	t.Helper()
	var want []crdt.MachineID
	for _, name := range names {
		want = append(want, w.id(name))
	}
	slices.SortFunc(want, crdt.MachineID.Compare)
	if got := l.Snapshot().Voters(); got.Epoch != epoch || !slices.Equal(got.Machines(), want) {
		t.Errorf("the voters of epoch %d are %s, want %v in epoch %d", got.Epoch, w.names(strings.TrimSpace(show(l.Snapshot()))), names, epoch)
	}
}

// state adds a machine's record, valid or not.
func (w *world) state(t *testing.T, l *Log, by string, body Body) error {
	t.Helper()
	rec, err := l.Sign(w.key(by), w.clock(), body)
	must(t, err)
	_, err = l.Add(rec.Bytes())
	return err
}

func TestVotersAreChosenByTheVotersBefore(t *testing.T) {
	w, l := threeVoters(t)
	present := l.Snapshot().Voters()
	alone := present.Without(w.id("m1")).Without(w.id("m2")).With(Seat{w.id("m4"), 4})
	for name, b := range map[string]Voters{
		"one of three":       w.voted(present.With(Seat{w.id("m4"), 4}), "m3"),
		"others than voters": w.voted(present.With(Seat{w.id("m4"), 4}), "m3", "m4"),
		"a later epoch":      w.voted(alone, "m1", "m2"),
	} {
		if err := l.PublishVoters(w.key("m4"), w.clock(), b); CodeOf(err) != api.Unauthorized {
			t.Errorf("%s: got %v, want %s", name, err, api.Unauthorized)
		}
	}
	forged := w.voted(present.With(Seat{w.id("m4"), 4}), "m1", "m2")
	forged.Votes[0].Signature = forged.Votes[1].Signature
	if err := w.state(t, l, "m4", forged); !errors.Is(err, ErrForged) {
		t.Errorf("a vote signed by another machine: got %v, want %v", err, ErrForged)
	}
	expectVoters(t, w, l, 3, "m1", "m2", "m3")
	must(t, l.PublishVoters(w.key("m4"), w.clock(), w.voted(present.With(Seat{w.id("m4"), 4}), "m1", "m3")))
	expectVoters(t, w, l, 4, "m1", "m2", "m3", "m4")
}

// TestChosenVotersCountBeforeAReset shows that the next decision of a working quorum makes a reset
// void. A reset is only for a lost quorum.
func TestChosenVotersCountBeforeAReset(t *testing.T) {
	w, l := threeVoters(t)
	present := l.Snapshot().Voters()
	must(t, l.ResetVoters(w.key("m4"), w.clock(), 4))
	expectVoters(t, w, l, 4, "m4")
	must(t, l.PublishVoters(w.key("m4"), w.clock(), w.voted(l.Snapshot().Voters().With(Seat{w.id("m4"), 5}), "m4")))
	must(t, l.PublishVoters(w.key("m1"), w.clock(), w.voted(present.With(Seat{w.id("m3"), 4}), "m1", "m2")))
	expectVoters(t, w, l, 4, "m1", "m2", "m3")
}

// TestResetReplacesVoters shows whose vote a reset ends: that of every voter since the last choice, also
// after further resets, but not of machines that were removed before.
func TestResetReplacesVoters(t *testing.T) {
	w, l := threeVoters(t)
	replaced := func(want ...string) {
		t.Helper()
		var ids []crdt.MachineID
		for _, name := range want {
			ids = append(ids, w.id(name))
		}
		slices.SortFunc(ids, crdt.MachineID.Compare)
		if got := l.Snapshot().Replaced(l.Snapshot().Voters().ID()); !slices.Equal(got, ids) {
			t.Errorf("the reset replaces %v, want %v", got, want)
		}
	}
	must(t, l.ResetVoters(w.key("m4"), w.clock(), 4))
	replaced("m1", "m2", "m3", "m4")
	must(t, w.state(t, l, "m1", Remove{Machine: w.id("m3"), Cut: crdt.Heads{}}))
	replaced("m1", "m2", "m3", "m4")
	must(t, l.ResetVoters(w.key("m1"), w.clock(), 1))
	replaced("m1", "m2", "m4")
}

// TestEarlierVotersChooseNoOthers shows that a former voter can't replace the current voters. The
// first machine was once the only voter, and can sign other voters of epoch 2 at any time, but more
// members signed the true ones.
func TestEarlierVotersChooseNoOthers(t *testing.T) {
	w, l := threeVoters(t)
	first, _ := l.Snapshot().VoterSet(l.Snapshot().Voters().Previous)
	first, _ = l.Snapshot().VoterSet(first.Previous)
	next := first
	for range 9 {
		next = next.With(Seat{w.id("m1"), 9})
		must(t, w.state(t, l, "m1", w.voted(next, "m1")))
	}
	must(t, w.state(t, l, "m1", Voters{VoterSet: VoterSet{Epoch: 1, Seats: []Seat{{w.id("m1"), 7}}}}))
	expectVoters(t, w, l, 3, "m1", "m2", "m3")
}
