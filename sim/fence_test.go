package sim

import (
	"math"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

func TestAVolumeOutlivesAMembersFalseFence(t *testing.T) {
	const plausible = 1 << 52 // the others are refused
	for _, fence := range []int64{plausible, math.MaxInt64, -1} {
		s := scenarioOf(t, Config{Seed: 1, Peers: 4, Duration: time.Minute, Calm: true, Members: true})
		anchor, member := s.machines[anchorIndex], s.machines[3]
		if n := len(anchor.core.Trust().Managers()); n != 3 {
			t.Fatalf("the seed gives %d managers, and a failover from a manager needs 3", n)
		}
		s.apply(anchor, failing+"{kind: Deployment, name: app, spec: {"+mounting+"}}")
		runsOnce := func(when string) *machine {
			if s.runFor(5 * time.Minute); s.violation != nil || len(s.hosts()) != 1 {
				t.Fatalf("fence %d, %s: %d pods run: %v", fence, when, len(s.hosts()), s.violation)
			}
			return s.hosts()[0]
		}
		s.request(anchor, volume.Request{Machine: member.name})
		runsOnce("on the member")

		seen, _ := member.core.See(volumeOn(member).Key)
		old := seen.Object.Results["volume:m4"]
		reg := crdt.Register{Attempt: old.Attempt + 1, Phase: crdt.PhaseDone, Executor: member.id, Outputs: old.Outputs.Clone()}
		reg.Outputs["status.claims.m4.fence"] = api.Int(fence)
		member.cutPower()
		member.slip(anchor, crdt.Change{
			Object: crdt.Ref(seen.Object.Key), Incarnation: seen.Folded.ID(), Author: "loop:volume", Auth: anchor.core.AuthLog().Heads(),
			HLC: uint64(anchor.clock().UnixMilli()) << 16, Level: 1, Ops: []crdt.Op{{Kind: crdt.OpResult, Path: "volume:m4", Register: &reg}},
		}, s.ranks.random)
		if fence != plausible { // the volume has no home then, as if the member had withdrawn its claim
			s.runFor(5 * time.Minute)
			s.request(anchor, volume.Request{Machine: volumeOn(anchor).Status.Strings("status.copied")[0], From: host.FromCopy})
		}
		heir := runsOnce("after the failover")
		if got := volumeOn(anchor).Claim.Fence; (got == fence) != (fence == plausible) {
			t.Fatalf("after the lie %d, the fence is %d", fence, got)
		}

		next := s.other(heir)
		s.request(anchor, volume.Request{Machine: next.name})
		if host := runsOnce("after a move"); host != next {
			t.Errorf("fence %d: the pod runs on %s, not on %s", fence, host.name, next.name)
		}

		member.start()
		runsOnce("with the member")
		next.cutPower()
		runsOnce("after a second failover")
		next.start()
		runsOnce("with the former home")
	}
}
