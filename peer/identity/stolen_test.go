package identity

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/crdt"
)

// falseManagers lets the demoted m1 admit made-up keys, in a branch that becomes its log. It returns their names and the
// branch's heads.
func falseManagers(t *testing.T, w *world, honest *Log, n int) (names []string, heads []crdt.ID) {
	t.Helper()
	records := honest.Since(0)
	branch, err := OpenLog(honest.Genesis(), records[:len(records)-1])
	must(t, err)
	w.logs["m1"] = branch

	for i := range n {
		name := fmt.Sprint("false", i)
		must(t, w.invite("m1", "m1", name, time.Hour))
		_, err = w.join(joining{machine: name, token: name, at: "m1"})
		must(t, err)
		names = append(names, name)
	}
	for _, raw := range branch.Since(0) {
		_, err := honest.Add(raw)
		must(t, err)
	}
	return names, branch.Heads()
}

// rivalOfFirst returns a successor of the first voter set, in which the founder has the only seat.
func rivalOfFirst(w *world, l *Log) VoterSet {
	first := l.nodes[l.Snapshot().judge.voters[0]].rec.Body.(Voters)
	return VoterSet{Epoch: 2, Previous: first.ID(), Seats: []Seat{{w.id("m1"), 99}}}
}

func TestMadeUpKeysOutvoteNoManagers(t *testing.T) {
	w, l, _ := demotedFounder(t)
	must(t, l.PublishVoters(w.key("m2"), w.clock(), w.voted(l.Snapshot().Voters().Next(), "m2", "m3")))
	present := l.Snapshot().Voters()
	records := l.Since(0)

	upToDemotion, err := OpenLog(l.Genesis(), records[:len(records)-1])
	must(t, err)
	names, heads := falseManagers(t, w, upToDemotion, 6)
	must(t, w.backdate(t, upToDemotion, "m1", heads, w.voted(rivalOfFirst(w, l), append(names, "m1")...)))
	for _, raw := range upToDemotion.Since(0) {
		_, err := l.Add(raw)
		must(t, err)
	}

	if got := l.Snapshot().Voters(); !got.Equal(present) {
		t.Errorf("the voters are %v, want %v", got, present)
	}
}

func TestADemotedVoterCannotOverruleAReset(t *testing.T) {
	w := twoMachines(t)
	l := w.logs["m1"]
	must(t, l.ResetVoters(w.key("m1"), w.clock(), 1))
	must(t, l.ResetVoters(w.key("m2"), w.clock(), 2))
	_, err := l.Demote(w.key("m1"), w.clock(), Demote{})
	must(t, err)
	present := l.Snapshot().Voters()

	must(t, w.backdate(t, l, "m1", l.Heads(), w.voted(rivalOfFirst(w, l), "m1")))
	if got := l.Snapshot().Voters(); !got.Equal(present) {
		t.Errorf("the voters are %v, want %v", got, present)
	}
}

func TestAMembersRecordsCrowdOutNoManagersRecord(t *testing.T) {
	w := withMember(t)
	l := w.logs["m1"]
	old := l.Heads()
	must(t, w.backdate(t, l, "m1", old, w.lockOf("alice")))
	lock := l.Heads()[0]

	for i, lower := 0, 0; lower < MaxParents; i++ {
		rec, err := SignRecord(l.Cluster(), w.key("m3"), old, uint64(i), Demote{})
		must(t, err)
		if rec.id.Compare(lock) < 0 {
			_, err = l.AddVerified(rec)
			must(t, err)
			lower++
		}
	}

	next, err := l.Sign(w.key("m1"), w.clock(), Demote{})
	must(t, err)
	if !slices.Contains(next.Parents, lock) || !slices.Contains(l.Seen(w.id("m1")), lock) {
		t.Error("the next record or change of a manager omits the Lock")
	}
	if !slices.Contains(SomeHeads(l, 8), lock) {
		t.Error("a login's anchors omit the Lock")
	}
}

func TestAMemberCannotMakeUpTheFirstVoters(t *testing.T) {
	w := withMember(t)
	l := w.logs["m1"]
	present, own := l.Snapshot().Voters(), []Seat{{w.id("m3"), 1}}

	must(t, w.backdate(t, l, "m3", l.Heads(), Voters{VoterSet: VoterSet{Seats: own}}))
	must(t, w.backdate(t, l, "m3", l.Heads(), w.voted(VoterSet{Epoch: 1, Seats: own}, "m3")))
	if got := l.Snapshot().Voters(); !got.Equal(present) {
		t.Errorf("the voters are %v, want %v", got, present)
	}
}

func TestAResetWaitsForNoMadeUpVoter(t *testing.T) {
	w := withMember(t)
	l := w.logs["m1"]
	own := VoterSet{Epoch: 1000, Previous: crdt.ID{1}, Seats: []Seat{{w.id("m3"), 1}}}
	must(t, w.backdate(t, l, "m3", l.Heads(), Voters{VoterSet: own}))
	next := VoterSet{Epoch: 1001, Previous: own.ID(), Seats: []Seat{{w.id("m2"), 1}}}
	must(t, w.backdate(t, l, "m3", l.Heads(), w.voted(next, "m3")))

	must(t, l.ResetVoters(w.key("m1"), w.clock(), 2))
	if s := l.Snapshot(); !slices.Equal(s.Replaced(s.Voters().ID()), []crdt.MachineID{w.id("m1")}) {
		t.Error("the reset waits for a machine that never was a voter")
	}
}

func TestARivalSetLosesAfterAllSignersAreGone(t *testing.T) {
	w, l, _ := demotedFounder(t)
	first := []crdt.ID{l.nodes[l.Snapshot().judge.voters[0]].rec.id}
	must(t, w.backdate(t, l, "m1", first, w.voted(rivalOfFirst(w, l), "m1")))
	present := l.Snapshot().Voters()

	_, err := l.RemoveMachine(w.key("m3"), w.clock(), Remove{Machine: w.id("m2")})
	must(t, err)
	if got := l.Snapshot().Voters(); !got.Equal(present) {
		t.Errorf("the voters are %v, want %v", got, present)
	}
}

func TestAMemberCannotVoidAToken(t *testing.T) {
	w := withMember(t)
	l := w.logs["m1"]
	before := l.Heads()
	w.now = w.now.Add(time.Minute)
	must(t, w.invite("m1", "m1", "next", time.Hour))
	must(t, w.backdate(t, l, "m3", before, Grant{TokenKey: publicOf(w.tokens["next"].Key()), Sponsor: w.id("m3")}))

	_, err := w.join(joining{machine: "m4", token: "next", at: "m1"})
	must(t, err)
}

func TestAMembersRecordsChangeNoFiguresOrDates(t *testing.T) {
	w := withMember(t)
	l := w.logs["m1"]
	late, err := SignRecord(l.Cluster(), w.key("m3"), l.Heads(), ClockAt(w.now.AddDate(100, 0, 0)), Demote{})
	must(t, err)
	_, err = l.Add(late.Bytes())
	must(t, err)
	_, err = l.Lock(w.key("m1"), w.clock(), w.lockOf("alice"))
	must(t, err)
	must(t, w.backdate(t, l, "m3", l.Heads(), UserChange{Name: "alice", Remove: true}))

	users := l.Snapshot().users
	if created := users.byName["alice"].Created; users.Records != 0 || created.After(w.now) {
		t.Errorf("%d records count, and alice was created on %v", users.Records, created)
	}
	if _, demoted := DemotedAt(l.Snapshot(), w.id("m3")); demoted {
		t.Error("a machine that never was a manager has a demotion")
	}
}

func TestADemotedKeyCannotReviveALosingReset(t *testing.T) {
	w := twoMachines(t)
	l := w.logs["m1"]
	must(t, l.PublishVoters(w.key("m1"), w.clock(), w.voted(l.Snapshot().Voters().With(Seat{w.id("m2"), 2}), "m1")))
	both, before := l.Snapshot().Voters(), l.Heads()
	resetBy := func(name string) VoterSet {
		return VoterSet{Epoch: both.Epoch + 1, Previous: both.ID(), Seats: []Seat{{w.id(name), 7}}}
	}
	for _, name := range []string{"m1", "m2"} {
		must(t, w.backdate(t, l, name, before, Voters{VoterSet: resetBy(name)}))
	}
	must(t, w.backdate(t, l, "m1", l.Heads(), Demote{}))

	must(t, w.backdate(t, l, "m1", l.Heads(), w.voted(resetBy("m1"), "m1")))
	_, err := l.RemoveMachine(w.key("m2"), w.clock(), Remove{Machine: w.id("m1")})
	must(t, err)
	if got := l.Snapshot().Voters(); !got.Equal(resetBy("m2")) {
		t.Errorf("the voters are %v", got)
	}
}

// The removal of one of two voters lets the other's vote count alone, and so does that of the removed one.
func TestAResetRecoversFromAPlantedSet(t *testing.T) {
	w := twoMachines(t)
	l := w.logs["m1"]
	must(t, l.PublishVoters(w.key("m1"), w.clock(), w.voted(l.Snapshot().Voters().With(Seat{w.id("m2"), 2}), "m1")))
	both := l.Snapshot().Voters()
	must(t, w.backdate(t, l, "m1", l.Heads(), Demote{}))
	planted := VoterSet{Epoch: both.Epoch + 1, Previous: both.ID(), Seats: []Seat{{w.id("nobody"), 1}}}
	must(t, w.backdate(t, l, "m1", l.Heads(), w.voted(planted, "m1")))
	_, err := l.RemoveMachine(w.key("m2"), w.clock(), Remove{Machine: w.id("m1")})
	must(t, err)

	must(t, l.ResetVoters(w.key("m2"), w.clock(), 3))
	if s := l.Snapshot(); slices.Contains(s.Replaced(s.Voters().ID()), w.id("nobody")) {
		t.Error("the reset waits for a machine that never existed")
	}
}

func TestADemotedKeyCannotBackdateAnothersReset(t *testing.T) {
	w := twoMachines(t)
	l := w.logs["m1"]
	first := []crdt.ID{l.nodes[l.Snapshot().judge.voters[0]].rec.id}
	must(t, w.invite("m1", "m1", "third", time.Hour))
	_, err := w.join(joining{machine: "m3", token: "third", at: "m1"})
	must(t, err)
	must(t, w.backdate(t, l, "m1", l.Heads(), Demote{}))

	only, before := l.Snapshot().Voters(), l.Heads()
	resets := map[string]VoterSet{}
	for _, name := range []string{"m2", "m3"} {
		resets[name] = VoterSet{Epoch: 2, Previous: only.ID(), Seats: []Seat{{w.id(name), 7}}}
		must(t, w.backdate(t, l, name, before, Voters{VoterSet: resets[name]}))
	}
	winner, loser := l.Snapshot().Voters(), resets["m2"]
	if loser.Equal(winner) {
		loser = resets["m3"]
	}

	must(t, w.backdate(t, l, "m1", first, w.voted(loser, "m1")))
	if got := l.Snapshot().Voters(); !got.Equal(winner) {
		t.Errorf("the voters are %v, want %v", got, winner)
	}
}

func TestARemovedMemberCannotMakeItsRemovalNew(t *testing.T) {
	w := withMember(t)
	l := w.logs["m1"]
	before := l.Heads()
	w.now = w.now.Add(time.Minute)
	_, err := l.RemoveMachine(w.key("m1"), w.clock(), Remove{Machine: w.id("m3")})
	must(t, err)
	next := w.voted(l.Snapshot().Voters().Next(), "m1")
	must(t, l.PublishVoters(w.key("m1"), w.clock(), next))

	for _, body := range []Body{next, Remove{Machine: w.id("m3")}} {
		must(t, w.backdate(t, l, "m3", before, body))
		if RemovedMemberAfterVoters(l.Snapshot()) {
			t.Errorf("after its %s record, the voters seem older than the removal", body.kind())
		}
	}
}

func TestADemotedVoterCannotChooseWhomAResetWaitsFor(t *testing.T) {
	for _, removedFirst := range []bool{true, false} {
		w := twoMachines(t)
		l := w.logs["m1"]
		must(t, w.backdate(t, l, "m1", l.Heads(), Demote{}))
		parents := l.Heads()
		w.now = w.now.Add(time.Minute)
		if removedFirst {
			_, err := l.RemoveMachine(w.key("m2"), w.clock(), Remove{Machine: w.id("m1")})
			must(t, err)
		}
		must(t, l.ResetVoters(w.key("m2"), w.clock(), 2))
		reset := l.Snapshot().Voters()
		want := l.Snapshot().Replaced(reset.ID())

		for _, body := range []Body{Remove{Machine: w.id("m1")}, w.voted(reset, "m1")} {
			must(t, w.backdate(t, l, "m1", parents, body))
			parents = l.Heads()
			if got := l.Snapshot().Replaced(reset.ID()); !slices.Equal(got, want) {
				t.Errorf("removed first: %v: after a %s record, the reset waits for %v, want %v", removedFirst, body.kind(), got, want)
			}
		}
	}
}
