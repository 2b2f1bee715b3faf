package identity

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"starling.dev/starling/crdt"
)

// TestStolenKeysChangeNoVerdict compares an honest history with the same history and a thief's records. These differences are
// allowed, and docs/guide/security.md states each:
//
//   - A member can remove itself. For all others, that equals its removal by a manager. It chooses the reason, and which of its
//     entries as a member stay valid, also after a manager has removed it.
//   - Demoted machines that are still a majority of the voters can choose the next ones. A reset must then recover.
//   - A member's stamp can move later records in the order. So the honest records that follow a thief's are not concurrent.
//   - See [thief.late] for machines that have not heard of a demotion, and [thief.chooseParents] for removed managers, who also
//     don't vote here.
func TestStolenKeysChangeNoVerdict(t *testing.T) {
	for range 3 { // few histories have rival voter sets
		rapid.Check(t, func(t *rapid.T) {
			th := steal(honestCluster(t))
			want, got := th.reference(), th.deliver()
			th.compare("after delivery", want, got)
			th.compare("after an exchange", want, th.exchange(got))

			opened, err := OpenLog(got.Genesis(), got.Since(0))
			must(t, err)
			th.compare("on a new machine", want, opened)
			all := slices.Concat(th.logs["m1"].Since(0), th.records, th.late)
			if opened, err := OpenLog(got.Genesis(), rapid.Permutation(all).Draw(t, "whole log")); err == nil {
				th.compare("in a whole log from the thief", want, opened)
			}

			th.carryOn(want, got)
		})
	}
}

// reference returns the honest history, in which the root has removed the members that the thief has let leave.
func (th *thief) reference() *Log {
	l := copyOf(th.t, th.log.Genesis(), th.logs["m1"].Since(0))
	root := "root"
	if th.locked {
		root = "recovery"
	}
	for _, name := range th.stolen {
		if m, known := l.Snapshot().ByID(th.id(name)); known && !m.Removed && th.left[name] {
			_, err := l.issue(th.key(root), th.clock(), Remove{Machine: m.ID, Cut: l.Snapshot().FormerLogs(m.ID)})
			must(th.t, err)
		}
	}
	return l
}

// deliver returns a log that got all records in any order.
func (th *thief) deliver() *Log {
	l := copyOf(th.t, th.log.Genesis(), nil)
	order := rapid.Permutation(slices.Concat(th.logs["m1"].Since(0), th.records)).Draw(th.t, "order")
	for _, raw := range slices.Concat(order, th.late) {
		_, _ = l.Add(raw) // it refuses some of the thief's
	}
	return l
}

// exchange returns an honest log that has fetched another one, in small parts.
func (th *thief) exchange(from *Log) *Log {
	l := copyOf(th.t, from.Genesis(), th.logs["m1"].Since(0))
	for range from.Len() {
		for _, raw := range from.Missing(l.Offer(), 3) {
			_, err := l.Add(raw)
			must(th.t, err)
		}
	}
	return l
}

// carryOn lets a manager issue the same records on top of both logs.
func (th *thief) carryOn(want, got *Log) {
	at := slices.IndexFunc(th.machines, func(name string) bool { return want.Snapshot().IsManager(th.id(name)) })
	if at < 0 {
		return
	}
	key, id := th.key(th.machines[at]), th.id(th.machines[at])
	planted, change := th.holdsMajority(want.Snapshot()), anyUserChange(th.t)

	for _, l := range []*Log{want, got} {
		_, err := l.issue(key, th.clock(), Grant{TokenKey: publicOf(th.tokenKey("late")), Sponsor: id, ExpiresUnixMillis: maxMillis})
		must(th.t, err)
		_, err = l.Redeem(key, th.redemption("late", "late", "late"))
		must(th.t, err)
		if !th.locked {
			_, err = l.Lock(key, th.clock(), th.lockOf("alice"))
			must(th.t, err)
		}
		_, err = l.issue(key, th.clock(), change)
		must(th.t, err)
		must(th.t, l.ResetVoters(key, th.clock(), 8))
	}
	if !planted {
		th.compare("after later records", want, got)
		return
	}

	s := got.Snapshot()
	if !slices.Equal(s.Voters().Seats, []Seat{{id, 8}}) {
		th.t.Fatalf("a reset has no effect:\n%s", th.names(show(s)))
	}
	for _, m := range s.Replaced(s.Voters().ID()) {
		if !admittedAsManager(want.Snapshot().judge, m, want.Snapshot().judge.limit) {
			th.t.Fatal(th.names(fmt.Sprintf("a reset waits for %s, which never was a manager:\n%s", m, show(s))))
		}
	}
}

// holdsMajority reports whether the stolen keys are enough to choose the next voters.
func (th *thief) holdsMajority(s *Snapshot) bool {
	seats := 0
	for _, name := range th.stolen {
		if _, seated := s.Voters().Seat(th.id(name)); seated {
			seats++
		}
	}
	return seats >= s.Majority(s.Voters())
}

func (th *thief) compare(when string, want, got *Log) {
	withVoters := !th.holdsMajority(want.Snapshot())
	a, b := th.verdicts(want, withVoters), th.verdicts(got, withVoters)
	if slices.Equal(a, b) {
		return
	}

	only := func(these, those []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(these), func(line string) bool { return slices.Contains(those, line) }), "\n")
	}
	var records strings.Builder
	for i, nd := range th.log.nodes {
		th.describe(&records, i, nd)
	}
	th.t.Fatal(th.names(fmt.Sprintf("%s, want\n%s\ngot\n%s\nof\n%s", when, only(a, b), only(b, a), &records)))
}

// describe prints a record of the thief's log.
func (th *thief) describe(to *strings.Builder, i int, nd *node) {
	if i == th.logs["m1"].Len() {
		fmt.Fprintln(to, "the thief's:")
	}
	fmt.Fprintf(to, "%d: %s by %s after %v", i, nd.rec.Kind, nd.issuer, nd.past)
	if r, removes := removal(nd.rec.Body); removes {
		fmt.Fprint(to, " of ", r.Machine)
	}
	if b, ok := nd.rec.Body.(Voters); ok {
		fmt.Fprintf(to, " set %.4s after %.4s %v signed by %v", nd.voters, b.Previous, b.Machines(), signersOf(nd, b))
	}
	fmt.Fprintln(to, "", th.log.Snapshot().judge.refuse(i))
}

// verdicts returns what a log says about the honest history. It omits the IDs and stamps of later records.
func (th *thief) verdicts(l *Log, withVoters bool) (lines []string) {
	s, honest := l.Snapshot(), th.logs["m1"]
	say := func(what ...any) { lines = append(lines, fmt.Sprintln(what...)) }

	for i, nd := range honest.nodes {
		at, attached := l.index[nd.rec.id]
		r, removes := removal(nd.rec.Body)
		left := removes && r.Machine == nd.issuer && s.WasRemoved(r.Machine)
		say("record", i, attached, attached && (left || s.judge.refuse(at) == ""))
	}
	for _, m := range s.Members() {
		say("in order", m.ID)
	}
	for _, m := range s.Machines() {
		lines = append(lines, th.verdictsOn(l, m)...)
	}
	for _, token := range th.tokenNames() {
		at, err := l.redeemable(th.grants[token].IssuerID(), Redemption{Request: JoinRequest{TokenKey: publicOf(th.tokenKey(token))}})
		if err != nil {
			say("token", token, RefusalFor(err).Code)
		} else {
			say("token", token, l.nodes[at].rec.id)
		}
	}
	if users := s.Users(); users != nil {
		say("user records", users.Records)
		for _, u := range users.List() {
			say("user", u.Name, u.Keys, u.Roles, u.Expires, u.Creator, u.Created, honest.Has(u.Record))
		}
	}
	revocations := Revocations(l)
	slices.SortFunc(revocations, crdt.ID.Compare)
	say("revocations", revocations)
	say("ranks", s.HasRanks(), "successors", s.Successors())

	if withVoters {
		say("removed a member after the voters", RemovedMemberAfterVoters(s))
		for set := s.Voters(); set.Epoch > 0; set, _ = s.VoterSet(set.Previous) {
			_, reset := s.VoterSet(set.ID())
			say("voters", set.Epoch, set.ID(), set.Machines(), "majority", s.Majority(set), "reset", reset)
		}
		if _, reset := s.VoterSet(s.Voters().ID()); reset {
			say("replaced", s.Replaced(s.Voters().ID()))
		}
	}
	return lines
}

// verdictsOn returns the verdicts on a machine and its entries.
func (th *thief) verdictsOn(l *Log, m Machine) (lines []string) {
	s, honest := l.Snapshot(), th.logs["m1"]
	say := func(what ...any) { lines = append(lines, fmt.Sprint(m.ID, " ")+fmt.Sprintln(what...)) }

	former, _ := s.Former(m.Claimed)
	stamp, demoted := DemotedAt(s, m.ID)
	say(m.Name, m.Claimed, m.Rival, "member", m.Member, "removed", m.Removed, s.WasRemoved(m.ID), "former", former.ID)
	say("demoted", demoted, stamp, s.FormerLogs(m.ID), s.CompactedAsManager(m.ID, crdt.ID{1}), s.CompactedAsManager(m.ID, crdt.ID{2}))
	if _, known := honest.Snapshot().ByID(m.ID); !known {
		return lines
	}

	left := slices.ContainsFunc(th.stolen, func(name string) bool { return th.left[name] && th.id(name) == m.ID })
	say("admitted", m.Admitted, digest(l.id, idsOf(l.Chain(m.ID))))
	if !left {
		say("removal", m.Removal, m.Reason, m.Remover)
	}
	for _, place := range []crdt.Place{{Actor: testActor("a"), Head: testHead(2)}, {Actor: testActor("b"), Head: testHead(1)}} {
		place.Machine = m.ID
		say("by a member", s.ByMember(place))
		if left && s.ByMember(place) {
			continue
		}
		say("standing", s.Standing(place))
		for _, seen := range [][]crdt.ID{{honest.nodes[honest.admits[m.ID][0]].rec.id}, honest.Heads()} {
			for _, author := range []string{"loop:x", personPrefix + "alice"} {
				say("permits", author, place.Actor, seen, l.Permits(crdt.Change{Author: author, At: place, Auth: seen}) == nil)
			}
		}
	}
	return lines
}

func idsOf(records [][]byte) (ids []crdt.ID) {
	for _, raw := range records {
		ids = append(ids, sha256.Sum256(raw))
	}
	return ids
}
