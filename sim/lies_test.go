package sim

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// lie makes a stolen member repeat the result of a step with one output changed.
func (s scenario) lie(member *machine, object, step, path, value string) {
	anchor := s.machines[anchorIndex]
	seen, _ := anchor.core.See(keyOf(s.t, object))
	old := seen.Object.Results[step]
	reg := crdt.Register{Attempt: old.Attempt + 1, Phase: crdt.PhaseDone, Reads: old.Reads, Executor: member.id, Outputs: old.Outputs.Clone()}
	reg.Outputs[path] = value

	s.ranks.stolen[member] = true
	s.net.block(map[int]bool{member.index: true}, false) // its own peer would correct the result
	th := thief{w: s.World, m: member, to: anchor, random: s.ranks.random}
	member.slip(anchor, th.change(seen, api.LoopAuthor+step, crdt.Op{Kind: crdt.OpResult, Path: step, Register: &reg}), th.random)
	s.runFor(time.Second)
}

// Readers compare values as text, such as a member's WireGuard key with those of other machines.
func TestAMembersValueHasOneSpelling(t *testing.T) {
	s, anchor, member := rankedScenario(t, pinned("m1"))
	s.lie(member, "machine/m3", "inventory", "status.os", `"\u0041" `)

	if seen, _ := anchor.core.See(keyOf(t, "machine/m3")); seen.Object.Status()["status.os"] != `"A"` {
		t.Errorf("the value is %s", seen.Object.Status()["status.os"])
	}
}

// The member could report that address for another pod.
func TestAPodLeavesAMembersAddressBehind(t *testing.T) {
	s, anchor, _ := rankedScenario(t, pinned("m3"))
	s.apply(anchor, pinned("m1"))
	s.want(1, 2)

	manager, _ := anchor.core.See(keyOf(t, "machine/m1"))
	prefix, address := manager.Object.Status().String("status.prefix"), podAt(anchor).Status().String("status.address")
	if !netip.MustParsePrefix(prefix).Contains(netip.MustParseAddr(address)) {
		t.Errorf("the pod has the address %s on the manager with %s", address, prefix)
	}
}

func TestARefusalForAMembersOldLevelNamesTheWayOut(t *testing.T) {
	s, anchor, member := rankedScenario(t, pinned("m3"))
	s.lie(member, "machine/m3", "inventory", level.Field, api.Int(level.Floor))

	s.apply(anchor, "{kind: Deployment, name: web, spec: {disposable: true, "+plain+"}}")
	if len(anchor.core.Objects("Deployment")) > 0 || !strings.Contains(s.log.String(), "`peer machine remove m3`") {
		t.Error("no refusal names the way out")
	}
}

func TestAMemberCannotTakeTheAliasOfAnother(t *testing.T) {
	for _, names := range [][2]string{{"m3", "m4"}, {"m4", "m3"}} { // once, the thief's pod has the lower ID
		s := scenarioOf(t, Config{Seed: 7, Peers: 4, Duration: time.Minute, Calm: true, Members: true})
		anchor := s.machines[anchorIndex]
		if last := s.machines[3]; anchor.core.Trust().IsManager(last.id) {
			last.post(peer.Demote{})
		}
		s.runFor(time.Minute)
		for _, name := range []string{"m3", "m4"} {
			s.apply(anchor, strings.Replace(pinned(name), "app, spec: {", name+", spec: {network: {alias: true}, ", 1))
		}
		podOn := func(name string) engine.Seen {
			seen, _ := anchor.core.See(keyOf(t, "pod/"+name))
			return seen
		}

		stolen, own, want := s.machines[names[0][1]-'1'], podOn(names[0]), alias.Of(podOn(names[1]).Object)
		s.lie(stolen, "pod/"+names[0], "address", alias.Field, api.Str(want.String()))
		s.runFor(4 * time.Second)

		thiefs, victims := podOn(names[0]), podOn(names[1])
		if alias.Of(thiefs.Object) != want || !victims.Object.Results["address"].Untrusted {
			t.Fatalf("%s does not claim the alias of another member's pod", names[0])
		}
		if got := alias.Of(victims.Object); got != want {
			t.Errorf("the alias of the pod on %s went from %s to %s", names[1], want, got)
		}
		if a, b := pod.Entry(thiefs.Object, own.Kind.Graph), pod.Entry(victims.Object, own.Kind.Graph); a.AliasDistance <= b.AliasDistance {
			t.Errorf("the machines would send the packets for %s to %s", want, names[0])
		}
	}
}

func TestAMembersFalseMountSelectsNoSpecAndNoVolume(t *testing.T) {
	const other = `{kind: Pod, name: other, spec: {require: {node.hostname: m3}, containers: {app: {image: "localhost/hello:%d"}}}}`
	s, anchor, member := rankedScenario(t, waiting+"{kind: Pod, name: app, spec: {require: {node.hostname: m3}, "+mounting+"}}")
	s.apply(anchor, fmt.Sprintf(other, 1))
	v := volumeOn(anchor)
	data := volume.Request{Machine: v.Home(), From: host.FromSnapshot + "tag"}
	s.write(anchor, rollback.Mark(v.Key, volume.Snapshot{Request: data, Time: anchor.clock()}))
	s.apply(anchor, fmt.Sprintf(other, 2))
	s.lie(member, "pod/other", "container", "status.mounted", api.List(v.Key.Name))

	point, fault := rollback.Find(anchor.core, v.Key, "")
	if fault != nil {
		t.Fatal(fault)
	}
	restore, fault := rollback.WithData(anchor.core, point, "id", anchor.clock())
	if fault != nil {
		t.Fatal(fault)
	}
	if !slices.Contains(restore.Halted, keyOf(t, "pod/other")) || len(restore.Specs) > 0 {
		t.Errorf("the rollback halts %v, and restores the specs %v", restore.Halted, restore.Specs)
	}

	update := peer.ObjectPlan{Outcome: peer.Outcome{Key: keyOf(t, "pod/other")}}
	if list := rollback.VolumesOf(anchor.core, update); len(list) > 0 {
		t.Errorf("an update of pod/other takes a snapshot of %s", list[0].Key)
	}
}

func TestAMemberCanNotNameTheLastFailureOfAnotherPod(t *testing.T) {
	s, anchor, member := rankedScenario(t, pinned("m1"))
	for _, in := range s.hosts()[0].host.pods {
		s.hosts()[0].host.exit(in, in.containers["app"], 1)
	}
	s.want(1, 2)

	seen, _ := anchor.core.See(podAt(anchor).Key)
	reg := crdt.Register{Attempt: 9, Phase: crdt.PhaseFailed, Executor: member.id, Code: api.OutOfMemory, Message: "forged"}
	s.ranks.stolen[member] = true
	th := thief{w: s.World, m: member, to: anchor, random: s.ranks.random}
	result := crdt.Op{Kind: crdt.OpResult, Path: "container", Register: &reg}
	member.slip(anchor, th.change(seen, api.LoopAuthor+pod.LoopContainer, result), th.random)
	s.runFor(time.Second)
	says(t, s.why(anchor, "pod/app"), "Restarted", "exited with code 1", "!forged")

	member.cutPower()
	s.removeAt(anchor, member, func() { member.gone, member.removed = true, true; s.check.damaged(member); s.net.changed() })
	s.runFor(time.Second)
	says(t, s.why(anchor, "pod/app"), "Restarted", "!forged")
}
