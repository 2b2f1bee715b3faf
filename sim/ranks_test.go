package sim

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sched"
)

func withMembers(seed uint64) Config {
	cfg := short(seed)
	if seed%4 == 0 {
		cfg = withVolumes(seed / 4)
	}
	cfg.Seed, cfg.Members = seed, true
	return cfg
}

// TestMemberSeeds demotes managers and steals members under all faults. FIRST and SEEDS select the seeds.
func TestMemberSeeds(t *testing.T) {
	// CI runs enough seeds to see the thief try everything.
	total, first, n := newFigures(), number(t, "FIRST", 1), number(t, "SEEDS", max(manySeeds(200), sampled(100)))
	var mu sync.Mutex // guards total
	try := func(seed uint64) {
		r, err := Run(withMembers(seed))
		mu.Lock()
		defer mu.Unlock()
		total.Add(r.Figures)
		report(t, err)
	}
	each(first, n, try)

	// Fewer than one seed in 200 has a failover, so further seeds with volumes run until there was one.
	for seed := first + n; n >= 200 && seed < first+n+2000 && total.Sometimes["a volume fails over"] == 0; seed++ {
		if withMembers(seed).Volumes {
			try(seed)
		}
	}

	wantEvents(t, total, n >= 100, thiefMustTry(t)...)
	wantEvents(t, total, n >= 100, "a manager is demoted", "a former log is attacked", "a volume moves")
	wantEvents(t, total, n >= 200, "a thief's lie about its own object counts",
		"a volume fails over", "a leased pod is taken over", "an old disk takes a thief for a manager")
}

// In this seed, a manager's undo fails after the pod has moved to a thief, which has reported false outputs of that step.
func TestAFailedUndoKeepsNoOutputsOfAMember(t *testing.T) {
	_, err := run(withMembers(10965), hooks{weather: longLeases})
	report(t, err)
}

// In this seed, machines hold more than the specs show: for a replaced pod, and for old containers that wait for an image.
func TestAPodThatAMachineKeepsRefusingComesToRest(t *testing.T) {
	_, err := run(withMembers(7450), hooks{weather: longLeases})
	report(t, err)
}

// In this seed, a manager loses a newcomer's admission with its disk, and only a thief has it too.
func TestAnAdmissionIsLostWithTheThieves(t *testing.T) {
	r, err := run(withMembers(15730), hooks{weather: longLeases})
	if report(t, err); r.Figures.Sometimes["an admission is lost with its disks"] == 0 {
		t.Error("the seed has changed its course")
	}
}

// In this seed, both voters are demoted at the same time.
func TestAManagerTakesASeatIfOnlyMembersVote(t *testing.T) {
	r, err := run(withMembers(18794), hooks{weather: longLeases})
	if report(t, err); r.Figures.Sometimes["a manager is demoted"] < 2 {
		t.Error("the seed has changed its course")
	}
}

// rankedScenario is a calm cluster of the managers m1 and m2, and the member m3.
func rankedScenario(t *testing.T, specs string) (s scenario, anchor, member *machine) {
	s = scenarioOf(t, Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true, Members: true})
	s.apply(s.machines[anchorIndex], specs)
	return s, s.machines[anchorIndex], s.machines[2]
}

// pinned returns a pod that must run on a machine.
func pinned(machine string) string {
	return fmt.Sprintf("{kind: Pod, name: app, spec: {require: {%q: %s}, %s}}", sched.LabelHostname, machine, plain)
}

func podAt(m *machine) *lifecycle.Object { return m.core.Objects("Pod")[0] }

func TestAPodKeepsItsAddressOnTheWayToAMemberAndBack(t *testing.T) {
	s, anchor, member := rankedScenario(t, pinned("m1"))
	address := podAt(anchor).Status().String("status.address")

	for starts, to := range []*machine{member, anchor, member, s.machines[0]} {
		s.apply(anchor, pinned(to.name))
		if s.want(1, starts+2); s.hosts()[0] != to || podAt(anchor).Status().String("status.address") != address {
			t.Fatalf("the pod runs on %s with %v, want %s and %s", s.hosts()[0].name, podAt(anchor).Status(), to.name, address)
		}
	}
}

func TestAFormerHostCannotOverwriteTheNextOne(t *testing.T) {
	s, anchor, member := rankedScenario(t, pinned("m3"))
	s.apply(anchor, pinned("m1"))
	s.ranks.stolen[member] = true

	for range 100 {
		seen, _ := member.core.See(podAt(member).Key)
		thief{w: s.World, m: member, to: anchor, random: s.ranks.random}.writeResult(seen)
		s.runFor(100 * time.Millisecond)
	}
	s.want(1, 2)
	for step, r := range podAt(anchor).Results {
		if r.Untrusted && r.Attempt > 100 {
			t.Errorf("step %s has %+v", step, r)
		}
	}
}

func TestADemotionRestartsNothing(t *testing.T) {
	s, anchor, _ := rankedScenario(t, pinned("m1"))
	founder := s.machines[0]
	founder.post(peer.Demote{})
	s.want(1, 1)
	if voters := anchor.core.Voters().Machines(); len(voters) != 1 || voters[0] != anchor.id || s.figures.Sometimes["a core is rebuilt"] > 0 {
		t.Errorf("the voters are %v, after %d rebuilds", voters, s.figures.Sometimes["a core is rebuilt"])
	}

	s.apply(founder, pinned("m3"))
	if !strings.Contains(s.log.String(), "m1 is a member, and only managers can change the cluster; run the command on m2") {
		t.Error("the member did not refuse the change")
	}
	s.apply(anchor, pinned("m3"))
	s.want(1, 2)
}

func TestAJobOfARemovedMemberStaysFinished(t *testing.T) {
	s, anchor, member := rankedScenario(t, strings.Replace(pinned("m3"), "spec: {", "spec: {restart: never, ", 1))
	for _, in := range member.host.pods {
		member.host.exit(in, in.containers["app"], 0)
	}
	s.runFor(10 * time.Second)

	member.cutPower()
	s.write(anchor, peer.Edit{Kind: peer.EditPatch, Key: machineKey("m3"), Fields: api.Fields{"spec.reserve.memory": api.Str("1Mi")}})
	s.removeAt(anchor, member, func() { member.gone, member.removed = true, true; s.check.damaged(member); s.net.changed() })
	if s.want(0, 1); !podAt(anchor).Status().Has("status.containers.app.exit") {
		t.Errorf("the pod has lost its exit code: %v", podAt(anchor).Status())
	}
	says(t, s.why(anchor, "pod/app"), "!admit") // its reads have changed, but no machine is left to run it
}

func TestAMemberWithoutManagersKeepsItsPods(t *testing.T) {
	s, _, member := rankedScenario(t, pinned("m3"))
	s.net.block(map[int]bool{member.index: true}, false)
	s.runFor(time.Minute)

	for _, in := range member.host.pods {
		member.host.exit(in, in.containers["app"], 1)
	}
	s.want(1, 2)
}

func TestAVolumeFailsOverFromAMember(t *testing.T) {
	s, anchor, member := rankedScenario(t, failing+"{kind: Deployment, name: app, spec: {"+mounting+"}}")
	starts := 1
	if s.hosts()[0] != member {
		s.request(anchor, volume.Request{Machine: member.name})
		starts++
	}
	if s.want(1, starts); s.hosts()[0] != member {
		t.Fatalf("the pod runs on %s", s.hosts()[0].name)
	}

	member.cutPower()
	s.want(1, starts+1)
	member.start()
	if s.want(1, starts+1); !strings.Contains(s.log.String(), "continues from copy") {
		t.Error("the volume has not failed over")
	}
}

func TestAStubOfAMemberErasesNothing(t *testing.T) {
	s, anchor, member := rankedScenario(t, "{kind: Deployment, name: app, spec: {"+plain+"}}")
	s.ranks.stolen[member] = true
	for range 10 {
		seen, _ := member.core.See(podAt(member).Key)
		thief{w: s.World, m: member, to: anchor, random: s.ranks.random}.forgeStub(seen)
	}
	s.runFor(15 * time.Minute) // until each machine has looked for entries to compact
	s.want(1, 1)
}

func TestAMemberCannotJoinItsPodToAVolume(t *testing.T) {
	s, anchor, member := rankedScenario(t, waiting+pinned("m3"))
	if volumeOn(anchor).Claim.Machine == member.name {
		s.request(anchor, volume.Request{Machine: anchor.name})
	}
	home := volumeOn(anchor).Claim.Machine

	seen, _ := member.core.See(podAt(member).Key)
	old := seen.Object.Results["container"]
	reg := crdt.Register{Attempt: old.Attempt + 1, Phase: crdt.PhaseDone, Reads: old.Reads, Executor: member.id, Outputs: old.Outputs.Clone()}
	reg.Outputs["status.mounted"] = api.List("data")
	member.kill() // its own peer would correct the lie
	lie := crdt.Change{
		Object: crdt.Ref(seen.Object.Key), Incarnation: seen.Folded.ID(), Author: "loop:container", Auth: anchor.core.AuthLog().Heads(),
		HLC: uint64(anchor.clock().UnixMilli()) << 16, Level: 1, Ops: []crdt.Op{{Kind: crdt.OpResult, Path: "container", Register: &reg}},
	}
	member.slip(anchor, lie, s.ranks.random)
	s.runFor(time.Second)

	v := volumeOn(anchor)
	if !podAt(anchor).Status().Has("status.mounted") || len(peer.Users(anchor.core, v.Key)) > 0 || v.Target() != home {
		t.Errorf("the pod has %v; the volume is used by %v, and goes to %s", podAt(anchor).Status(), peer.Users(anchor.core, v.Key), v.Target())
	}
}

func TestAMemberCannotSpoilALease(t *testing.T) {
	leased := func(machine string) string {
		return strings.Replace(pinned(machine), "spec: {", "spec: {onLoss: failover, ", 1)
	}
	s, anchor, member := rankedScenario(t, leased("m3"))
	key, epoch := voters.LeaseKey(podAt(anchor).ID), anchor.core.Voters().Epoch
	member.cutPower()

	for _, counter := range []uint64{1 << 20, 1<<32 - 1, 1 << 40} {
		ballot := quorum.Ballot{Epoch: epoch, Counter: counter, Machine: member.id}
		request := quorum.Request{Phase: quorum.Accept, Ballot: ballot, Value: []byte{1}}
		prepare := quorum.Request{Phase: quorum.Prepare, Ballot: ballot}
		for _, voter := range s.running() {
			voter.receive(member.id, wire.Propose{Key: key, Request: prepare})
			voter.receive(member.id, wire.Propose{Key: key, Request: request})
		}
	}
	s.apply(anchor, leased("m1"))
	if s.want(1, 2); anchor.core.Voters().Epoch != epoch {
		t.Error("the voters have changed")
	}
}

// The way from member to manager is to leave, and to join again under the same name.
func TestAVolumeReturnsToTheNameOfAFormerMember(t *testing.T) {
	s, anchor, member := rankedScenario(t, waiting+"{kind: Deployment, name: app, spec: {"+mounting+"}}")
	s.request(anchor, volume.Request{Machine: member.name})
	s.request(anchor, volume.Request{Machine: anchor.name})
	member.cutPower()
	s.removeAt(anchor, member, func() { member.gone, member.removed = true, true; s.check.damaged(member); s.net.changed() })
	s.runFor(10 * time.Second)

	successor := identity.Admit{PublicKey: publicOf(newKey(s.cfg.Seed, machineName(3))), Name: member.name}
	s.manage(anchor, func(log *identity.Log, now time.Time) error {
		rec, err := log.Sign(newKey(s.cfg.Seed, "recovery"), identity.ClockAt(now), successor)
		if err == nil {
			_, err = log.Add(rec.Bytes())
		}
		return err
	}, func() {
		m := s.addMachine(3, anchor.core.AuthLog().Since(0))
		m.name = member.name
		s.after(time.Second, m.start)
	})
	s.runFor(time.Minute)

	s.request(anchor, volume.Request{Machine: member.name})
	if s.runFor(3 * time.Minute); !volumeOn(anchor).Held() || len(s.hosts()) != 1 || s.hosts()[0] != s.machines[3] {
		t.Errorf("%d pods run, and the volume has %v: %v", len(s.hosts()), volumeOn(anchor).Status, s.violation)
	}
}

// A peer hands out secrets only when it knows the current rules. A member could confirm old ones.
func TestAMemberDoesNotConfirmAManagersState(t *testing.T) {
	s, anchor, _ := rankedScenario(t, pinned("m3"))
	s.net.block(map[int]bool{0: true}, false)
	anchor.kill()
	anchor.start()

	if s.runFor(5 * time.Second); !anchor.core.Synced() || anchor.core.SyncedWithManager() {
		t.Errorf("at first: %v, with a manager: %v", anchor.core.Synced(), anchor.core.SyncedWithManager())
	}
	if s.runFor(time.Minute); !anchor.core.SyncedWithManager() {
		t.Error("the only live manager waits for a silent one")
	}
}

// In this seed, a manager sends a volume to a thief, which has lied about the image of the volume's pod.
func TestNoMachinePullsTheImagesThatAMemberNames(t *testing.T) {
	_, err := run(withMembers(444), hooks{weather: onePlace})
	report(t, err)
}

func TestTheHeirOfACancelledFailoverCannotClaimLater(t *testing.T) {
	s, anchor, member := rankedScenario(t, failing+"{kind: Deployment, name: app, spec: {"+mounting+"}}")
	s.request(anchor, volume.Request{Machine: anchor.name})
	s.runFor(time.Minute)
	seen, _ := anchor.core.See(volumeOn(anchor).Key)
	claim := volumeOn(anchor).Claim
	member.kill() // so it neither takes the lease nor writes a claim

	result := func(by *machine, author, step string, reg crdt.Register) {
		reg.Phase, reg.Executor = crdt.PhaseDone, by.id
		by.slip(anchor, crdt.Change{
			Object: crdt.Ref(seen.Object.Key), Incarnation: seen.Folded.ID(), Author: author, Auth: anchor.core.AuthLog().Heads(), Level: 1,
			HLC: uint64(anchor.clock().UnixMilli()) << 16, Ops: []crdt.Op{{Kind: crdt.OpResult, Path: step, Register: &reg}},
		}, s.ranks.random)
		s.runFor(30 * time.Second)
	}
	result(s.machines[0], "loop:scheduler", "locate", crdt.Register{Attempt: 50, Outputs: api.Fields{"status.machine": api.Str(member.name)}})
	s.runFor(2 * time.Minute)
	result(member, "loop:volume", "volume:m3", crdt.Register{Attempt: 1000, Outputs: api.Fields{
		"status.claims.m3.machine": api.Str("m3"), "status.claims.m3.term": api.Int(claim.Term + 1), "status.claims.m3.fence": api.Int(1 << 50),
	}})

	if home := volumeOn(anchor).Claim.Machine; home != anchor.name {
		t.Errorf("the home is %s", home)
	}
}

// In this seed, a machine's disk loses its demotion, and the machine continues the log that it wrote as a manager.
func TestAFormerLogCanContinue(t *testing.T) {
	_, err := run(withMembers(3444), hooks{weather: onePlace})
	report(t, err)
}

// In this seed, machines with the older program are first chosen to stay broken, and then are not.
func TestAllWorkingMachinesAreUpgradedAfterTheStorm(t *testing.T) {
	_, err := run(withMembers(4551), hooks{weather: onePlace})
	report(t, err)
}

// In this seed, a volume is placed on a member for a moment, and its home must confirm its claim before all is at rest.
func TestAHomeConfirmsItsClaimAtOnce(t *testing.T) {
	_, err := run(withMembers(10732), hooks{weather: onePlace})
	report(t, err)
}
