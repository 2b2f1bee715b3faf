package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/peer/wire"
)

func TestATrueBatchProvesNoForkBesideIt(t *testing.T) {
	s, anchor, _ := rankedScenario(t, pinned("m2"))
	founder := s.machines[0]
	s.apply(founder, pinned("m1"))
	founder.post(peer.Demote{})
	s.runFor(time.Minute)

	s.ranks.stolen[founder] = true
	seen, _ := founder.core.See(podAt(founder).Key)
	for actor := range anchor.core.Trust().FormerLogs(founder.id) {
		th := thief{w: s.World, m: founder, to: anchor, random: s.ranks.random}
		batches := th.forkBesideTruth(actor, th.specChange(seen))
		if len(batches) < 2 {
			t.Fatal("the former log is too short for a fork")
		}
		th.send(wire.Push{Batches: batches})

		s.runFor(10 * time.Second)
		if from, refused := anchor.core.Refused(actor); refused {
			t.Errorf("the former log is refused from entry %d", from)
		}
	}
	s.want(1, 2)
}

// A promise that only one voter has made forces the next holder beyond the counters that the other one grants to a member.
func TestAMembersBallotDoesNotBlockTheNextMember(t *testing.T) {
	s := scenarioOf(t, Config{Seed: 7, Peers: 4, Duration: time.Minute, Calm: true, Members: true})
	anchor, member, next := s.machines[anchorIndex], s.machines[2], s.machines[3]
	if anchor.core.Trust().IsManager(next.id) {
		next.post(peer.Demote{})
	}
	s.runFor(time.Minute)
	leased := func(m *machine) string {
		return strings.Replace(pinned(m.name), "spec: {", "spec: {onLoss: failover, ", 1)
	}
	s.apply(anchor, leased(member))
	if set := anchor.core.Voters(); len(set.Seats) > 2 {
		t.Fatalf("there are %d voters", len(set.Seats))
	}

	member.cutPower()
	ballot := quorum.Ballot{Epoch: anchor.core.Voters().Epoch, Counter: 1 << 26, Machine: member.id, Nonce: 1<<63 - 1}
	voter := s.byID[anchor.core.Voters().Machines()[0]]
	voter.receive(member.id, wire.Propose{
		Key: voters.LeaseKey(podAt(anchor).ID), Request: quorum.Request{Phase: quorum.Prepare, Ballot: ballot},
	})
	s.removeAt(anchor, member, func() { member.gone, member.removed = true, true; s.check.damaged(member); s.net.changed() })

	s.apply(anchor, leased(next))
	s.want(1, 2)
}

func TestAVolumeOfAMemberBringsTheImagesOfTheSpec(t *testing.T) {
	s, anchor, _ := rankedScenario(t, waiting+"{kind: Pod, name: app, spec: {require: {node.hostname: m3}, "+mounting+"}}")
	s.want(1, 1)

	users := pod.Pods{}.Users(anchor.core.Cluster(nil), volumeOn(anchor).Key)
	if len(users) != 1 || strings.Join(users[0].Images, " ") != "localhost/hello:1" {
		t.Errorf("the volume's users are %+v", users)
	}
}

// In this seed, a pod with restart: never ends on a member, which is removed later.
func TestAnEndedPodOfARemovedMemberNeedsNoPlace(t *testing.T) {
	_, err := run(withMembers(15297), hooks{weather: onePlace})
	report(t, err)
}

// A new set drops the tickets of jobs, and a voter that misses two of them can't vote at once.
func TestAMemberCannotChangeTheVoters(t *testing.T) {
	s, anchor, member := rankedScenario(t, pinned("m3"))
	epoch := anchor.core.Voters().Epoch
	s.runFor(5 * time.Minute)

	ballot := quorum.Ballot{Epoch: epoch, Counter: 1 << 26, Machine: member.id}
	for _, voter := range s.running() {
		voter.receive(member.id, wire.Propose{
			Key: voters.LeaseKey(podAt(anchor).ID), Request: quorum.Request{Phase: quorum.Prepare, Ballot: ballot},
		})
	}
	if s.want(1, 1); anchor.core.Voters().Epoch != epoch {
		t.Error("the voters have changed")
	}
}

// A manager that wants the lease follows the member's counter, and so lets it get further.
func TestAMemberCannotUseUpTheCountersStepByStep(t *testing.T) {
	s, anchor, member := rankedScenario(t, pinned("m3"))
	epoch, key := anchor.core.Voters().Epoch, voters.LeaseKey(podAt(anchor).ID)
	s.runFor(5 * time.Minute)

	counter := uint64(0)
	prepare := func(from *machine) {
		for _, voter := range s.running() {
			ballot := quorum.Ballot{Epoch: epoch, Counter: counter, Machine: from.id}
			voter.receive(from.id, wire.Propose{Key: key, Request: quorum.Request{Phase: quorum.Prepare, Ballot: ballot}})
		}
		s.runFor(10 * time.Millisecond)
	}
	for counter < 1<<32 {
		counter += 1 << 26
		prepare(member)
		if counter++; counter < 1<<32 {
			prepare(s.machines[0])
		}
	}
	if s.want(1, 1); anchor.core.Voters().Epoch != epoch {
		t.Error("the voters have changed")
	}
}
