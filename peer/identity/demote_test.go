package identity

import (
	"errors"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// demotedFounder returns a cluster of three voters, whose founder m1 is demoted after its third entry, and the log's heads before that.
func demotedFounder(t *testing.T) (w *world, l *Log, before []crdt.ID) {
	t.Helper()
	w, l = threeVoters(t)
	before = l.Heads()
	_, err := l.Demote(w.key("m1"), w.clock(), Demote{Cut: crdt.Heads{testActor("a"): testHead(3)}})
	must(t, err)
	return w, l, before
}

func (w *world) backdate(t *testing.T, l *Log, by string, parents []crdt.ID, body Body) error {
	t.Helper()
	rec, err := SignRecord(l.Cluster(), w.key(by), parents, 0, body)
	must(t, err)
	_, err = l.Add(rec.Bytes())
	return err
}

func TestADemotedKeyCannotPretendNotToKnow(t *testing.T) {
	w, l, before := demotedFounder(t)
	present := l.Snapshot().Voters()
	first := VoterSet{Epoch: 1, Seats: l.nodes[l.Snapshot().judge.voters[0]].rec.Body.(Voters).Seats}

	for _, body := range []Body{
		Remove{Machine: w.id("m2"), Cut: crdt.Heads{}},
		Remove{Machine: w.id("m1"), Distrust: true, Cut: crdt.Heads{}},
		Rename{Machine: w.id("m2"), Name: "x"},
		Voters{VoterSet: VoterSet{Epoch: present.Epoch + 1, Previous: present.ID(), Seats: []Seat{{w.id("m1"), 1}}}},
		w.voted(first.Next(), "m1"), // it once was the only voter
	} {
		for _, parents := range [][]crdt.ID{before, l.Heads()} {
			if r, leaves := body.(Remove); leaves && r.Machine == w.id("m1") && parents[0] != before[0] {
				continue
			}
			must(t, w.backdate(t, l, "m1", parents, body))
		}
	}

	if err := w.backdate(t, l, "m1", before, w.lockOf("thief")); !errors.Is(err, ErrNonMember) {
		t.Errorf("its Lock: %v", err)
	}
	if err := w.backdate(t, l, "m1", before, Demote{}); !errors.Is(err, ErrRivalDemotion) {
		t.Errorf("an earlier demotion: %v", err)
	}
	s := l.Snapshot()
	if len(s.FormerLogs(w.id("m1"))) != 1 {
		t.Error("an earlier demotion has replaced the first")
	}
	if m2, _ := s.ByID(w.id("m2")); len(s.Members()) != 4 || len(s.Managers()) != 3 || m2.Name != "m2" || !s.Voters().Equal(present) {
		t.Errorf("the cluster has changed:\n%s", w.names(show(s)))
	}
}

func TestADemotionKeepsWhatWasWrittenBefore(t *testing.T) {
	w, l, before := demotedFounder(t)
	at := func(actor string, seq uint64) crdt.Place {
		return crdt.Place{Machine: w.id("m1"), Actor: testActor(actor), Head: testHead(seq)}
	}
	if s := l.Snapshot(); s.ByMember(at("a", 3)) || !s.ByMember(at("a", 4)) || !s.ByMember(at("b", 1)) {
		t.Error("the cut does not separate the ranks")
	}

	_, err := l.RemoveMachine(w.key("m1"), w.clock(), Remove{Machine: w.id("m1"), Distrust: true, Cut: crdt.Heads{}})
	must(t, err)
	if err := l.Permits(crdt.Change{Author: "user:alice", At: at("a", 2), Auth: before}); err != nil {
		t.Errorf("a member that left has revoked a manager's change: %v", err)
	}
}

// withMember returns a cluster of the managers m1 and m2, and the member m3.
func withMember(t *testing.T) *world {
	t.Helper()
	w := twoMachines(t)
	l := w.logs["m1"]
	invitation := Invitation{Sponsor: w.id("m1"), Addresses: []string{"[fd00::1]:7946"}, Now: w.now, Life: time.Hour, Member: true}
	token, _, err := l.Invite(w.key("m1"), invitation, w)
	must(t, err)
	w.tokens["member"] = token
	_, err = w.join(joining{machine: "m3", token: "member", at: "m1"})
	must(t, errors.Join(err, w.sync("m1", "m2")))
	return w
}

func TestRivalDemotionsOfAMemberSplitNoLog(t *testing.T) {
	w := withMember(t)
	a, b := w.logs["m1"], w.logs["m2"]
	must(t, w.backdate(t, a, "m3", a.Heads(), Demote{}))
	must(t, w.backdate(t, b, "m3", b.Heads(), Demote{Cut: crdt.Heads{testActor("a"): testHead(3)}}))
	must(t, w.backdate(t, a, "m3", a.Heads(), Remove{Machine: w.id("m3"), Reason: restoredReason}))
	must(t, w.sync("m1", "m2"))

	if x, y := show(a.Snapshot()), show(b.Snapshot()); x != y || a.Digest() != b.Digest() || len(b.Snapshot().FormerLogs(w.id("m3"))) > 0 {
		t.Errorf("one log has\n%s\nthe other\n%s", x, y)
	}
	if len(Revocations(a)) > 0 || len(a.Snapshot().Successors()) > 0 {
		t.Errorf("the member has made up revocations %v, or a restore %v", Revocations(a), a.Snapshot().Successors())
	}
}

func TestTokensOfAClusterWithRanksHaveAnAnchor(t *testing.T) {
	w := withMember(t)
	must(t, w.invite("m2", "m2", "next", time.Hour))
	if w.tokens["next"].Anchor == (Token{}).Anchor {
		t.Error("a demoted machine could offer the newcomer a history without its demotion")
	}
}

func TestAMemberMayOnlyLeave(t *testing.T) {
	w := withMember(t)
	l := w.logs["m1"]

	_, removal := w.logs["m3"].RemoveMachine(w.key("m3"), w.clock(), Remove{Machine: w.id("m2")})
	for _, err := range []error{removal, w.invite("m3", "m3", "t", time.Hour), w.logs["m3"].ResetVoters(w.key("m3"), w.clock(), 1)} {
		if api.CodeOf(err) != api.Unauthorized {
			t.Errorf("got %v, want a refusal", err)
		}
	}
	if !l.Snapshot().ByMember(crdt.Place{Machine: w.id("m3")}) {
		t.Error("its entries count as a manager's")
	}
	_, err := w.logs["m3"].RemoveMachine(w.key("m3"), w.clock(), Remove{Machine: w.id("m3")})
	must(t, err)
}

func TestAClusterKeepsAManager(t *testing.T) {
	w := twoMachines(t)
	l := w.logs["m1"]
	if _, err := l.Demote(w.key("m1"), w.clock(), Demote{}); api.CodeOf(err) != api.NoMajority {
		t.Errorf("the only voter: %v", err)
	}
	_, err := l.Demote(w.key("m2"), w.clock(), Demote{})
	must(t, err)

	_, demotion := l.Demote(w.key("m1"), w.clock(), Demote{})
	_, removal := l.RemoveMachine(w.key("m1"), w.clock(), Remove{Machine: w.id("m1")})
	if api.CodeOf(demotion) != api.Invalid || api.CodeOf(removal) != api.Invalid {
		t.Errorf("the last manager: %v; %v", demotion, removal)
	}
}

// The side that sends a whole log, to a login or a newcomer, chooses its order.
func TestASecondDemotionCannotBeServedFirst(t *testing.T) {
	w, honest, before := demotedFounder(t)
	records := honest.Since(0)
	past, demotion := records[:len(records)-1], records[len(records)-1]

	branch, err := OpenLog(honest.Genesis(), past)
	must(t, err)
	must(t, w.backdate(t, branch, "m1", before, Rename{Machine: w.id("m2"), Name: "stolen"}))
	must(t, w.backdate(t, branch, "m1", branch.Heads(), Demote{}))

	if _, err := OpenLog(honest.Genesis(), append(branch.Since(0), demotion)); !errors.Is(err, ErrRivalDemotion) {
		t.Errorf("a log with both demotions: %v", err)
	}
}

// The key can admit others in its past as a manager. Their records must split no log either.
func TestRivalDemotionsOfAFalseManagerSplitNoLog(t *testing.T) {
	w, honest, _ := demotedFounder(t)
	names, heads := falseManagers(t, w, honest, 1)

	must(t, w.backdate(t, honest, names[0], heads, Demote{}))
	must(t, w.backdate(t, honest, names[0], heads, Demote{Cut: crdt.Heads{testActor("a"): testHead(3)}}))
	_, err := OpenLog(honest.Genesis(), honest.Since(0))
	must(t, err)
}

func TestABackdatedLockCannotBeServedFirst(t *testing.T) {
	for _, issuer := range []string{"m1", "false0"} {
		w, honest, _ := demotedFounder(t)
		records := honest.Since(0)
		falseManagers(t, w, honest, 1)
		branch := w.logs["m1"]
		must(t, w.backdate(t, branch, issuer, branch.Heads(), w.lockOf("thief")))

		if _, err := OpenLog(honest.Genesis(), append(branch.Since(0), records...)); !errors.Is(err, ErrNonMember) {
			t.Errorf("a Lock by %s before the demotion: %v", issuer, err)
		}
	}
}

func TestALockOutlivesTheDemotionOfItsIssuer(t *testing.T) {
	w, l := threeVoters(t)
	must(t, w.backdate(t, l, "m1", l.Heads(), w.lockOf("alice")))
	_, err := l.Demote(w.key("m1"), w.clock(), Demote{})
	must(t, err)
	_, err = OpenLog(l.Genesis(), l.Since(0))
	must(t, err)
}
