package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/peer/wire"
)

// quick is a calm cluster of three with the times of real gossip. All its pods begin on the holder.
type quick struct {
	scenario
	holder *machine
	// proposals has the grants that machines have proposed for themselves.
	proposals *[]proposal
}

type proposal struct {
	grant
	key string
	at  time.Duration
}

const shortLeased = "onLoss: failover, grace: 1s, "

func podWith(name, fields string) string {
	return fmt.Sprintf("{kind: Pod, name: %s, spec: {%s%s}}\n---\n", name, fields, plain)
}

func realTimes(w *weather) { w.leases.early, w.bootIDs = true, true }

func newQuick(t *testing.T, seed uint64, specs string) quick {
	s := quick{proposals: new([]proposal)}
	note := func(from *machine, e wire.Envelope) []wire.Envelope {
		p, ok := e.Message.(wire.Propose)
		if g := readGrant(p.Request.Value); ok && isLease(p.Key) && p.Request.Phase == quorum.Accept && g.holder == from.id {
			*s.proposals = append(*s.proposals, proposal{g, p.Key, from.w.now})
		}
		return []wire.Envelope{e}
	}
	s.scenario = scenarioWith(t, Config{Seed: seed, Peers: 3, Duration: time.Minute, Calm: true}, hooks{weather: realTimes, send: note})
	s.holder = s.machines[seed%3]

	switchOthers := func(target string) {
		var edits []peer.Edit
		for _, m := range s.others() {
			edits = append(edits, peer.Edit{Kind: peer.EditPatch, Key: machineKey(m.name), Fields: api.Fields{"lifecycle.target": api.Str(target)}})
		}
		s.write(s.holder, edits...)
	}
	switchOthers(api.TargetDrained)
	s.apply(s.holder, specs)
	switchOthers(api.TargetReady)
	s.runFor(s.random.leases.Between(10*time.Second, 15*time.Second))
	if hosts := s.hosts(); len(hosts) == 0 || slices.ContainsFunc(hosts, func(m *machine) bool { return m != s.holder }) {
		t.Fatalf("the pods do not run on %s: %v", s.holder.name, s.podMachines())
	}
	return s
}

func (s quick) others() []*machine {
	return slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return m == s.holder })
}

// await returns the time until a condition holds.
func (s quick) await(what string, holds func() bool) time.Duration {
	s.t.Helper()
	began := s.now
	for !holds() {
		s.runFor(10 * time.Millisecond)
		if s.violation != nil || s.now-began > 2*time.Minute {
			s.t.Fatalf("it does not happen that %s: %v\n%s", what, s.violation, strings.Join(s.trace.last(), "\n"))
		}
	}
	return s.now - began
}

// replace cuts the holder's power, and returns the time until a pod runs again.
func (s quick) replace(name string) time.Duration {
	s.t.Helper()
	s.holder.cutPower()
	return s.await(name+" runs again", func() bool { return s.podMachines()[name] != "" })
}

func (s quick) lastProposal() proposal { return (*s.proposals)[len(*s.proposals)-1] }

// wantUndisturbed checks that the holder's one pod has never been started again, and how often it was frozen.
func (s quick) wantUndisturbed(freezes int) {
	s.t.Helper()
	s.runFor(30 * time.Second)
	starts, frozen := strings.Count(s.log.String(), " runs app/"), s.figures.Sometimes["a guard freezes"]
	if s.violation != nil || starts != 1 || frozen != freezes || !slices.Equal(s.hosts(), []*machine{s.holder}) {
		s.t.Errorf("seed %d: %d starts and %d freezes, want 1 and %d; the pod is on %v: %v\n%s",
			s.cfg.Seed, starts, frozen, freezes, s.podMachines(), s.violation, strings.Join(s.trace.last(), "\n"))
	}
}

func TestALeasePassesOnAfterItsLastRenewal(t *testing.T) {
	for seed := range sampled(3) {
		s := newQuick(t, seed, podWith("app", "onLoss: failover, grace: 9s, "))
		s.weather.leases.early = false // gossip is quick then, and the grace ends before the lease
		last := s.lastProposal()
		s.replace("app")

		taken := (*s.proposals)[slices.IndexFunc(*s.proposals, func(p proposal) bool { return p.holder != s.holder.id })]
		const reserved = 16500 * time.Millisecond
		if wait := taken.at - last.at; last.length != voters.LeaseLength || wait < reserved || wait > reserved+200*time.Millisecond {
			t.Errorf("a lease of %v passes on %v after its last renewal", last.length, wait)
		}
	}
}

func TestAShortGraceFailsOverQuickly(t *testing.T) {
	const stored = "{kind: Volume, name: data, spec: {copies: 1, every: 10s, onLoss: failover, grace: 1s}}\n---\n" +
		"{kind: Pod, name: app, spec: {grace: 1s, " + mounting + "}}"
	for _, c := range []struct {
		name, specs string
		within      time.Duration
	}{
		{"a pod", podWith("app", "grace: 1s, "), 5 * time.Second},
		{"a leased pod", podWith("app", shortLeased), 9 * time.Second},
		{"a pod with a volume", stored, 10 * time.Second},
	} {
		for seed := range sampled(3) {
			took := newQuick(t, seed, c.specs).replace("app")
			t.Logf("%s runs again after %v", c.name, took)
			if took > c.within {
				t.Errorf("seed %d: want at most %v", seed, c.within)
			}
		}
	}
}

func TestAFalseAlarmCostsAFreezeAndNoRestart(t *testing.T) {
	s := newQuick(t, 1, podWith("app", shortLeased))
	isReady := func() bool { return s.holder.core.Objects("Pod")[0].Status().Bool("status.ready") }
	if !isReady() {
		t.Fatal("the pod is not ready at first")
	}

	for _, m := range s.others() {
		m.pause(10 * time.Second)
	}
	s.await("the pod freezes", func() bool { return len(s.hosts()) == 0 })
	s.runFor(100 * time.Millisecond)
	if isReady() {
		t.Error("the frozen pod is ready")
	}
	s.wantUndisturbed(1)
	if !isReady() {
		t.Error("the thawed pod is not ready")
	}
}

func TestAPlannedRestartFreezesNothing(t *testing.T) {
	for seed := range sampled(3) {
		s := newQuick(t, seed, podWith("app", shortLeased))
		s.holder.stop(func() { s.after(6500*time.Millisecond, s.holder.start) })
		s.wantUndisturbed(0)
	}
}

// After 10 s, the others have found the machine silent, and the grace is over.
func TestALongRestartHandsALeaseOver(t *testing.T) {
	for seed := range number(t, "SEEDS", sampled(5)) {
		s := newQuick(t, seed, podWith("app", shortLeased))
		s.holder.stop(func() { s.after(10*time.Second, s.holder.start) })
		s.await("the pod stops", func() bool { return len(s.hosts()) == 0 })
		down := s.await("it runs again", func() bool { return len(s.hosts()) == 1 })
		if freezes := s.figures.Sometimes["a guard freezes"]; freezes > 0 || down > 3500*time.Millisecond {
			t.Errorf("seed %d: the pod was frozen %d times, and down for %v", seed, freezes, down)
		}
	}
}

func TestStallsAndLossFreezeNothing(t *testing.T) {
	for seed := range number(t, "SEEDS", sampled(3)) {
		s := newQuick(t, seed, podWith("app", shortLeased))
		s.faulty, s.weather.loss = true, 0.05
		for i := range 20 {
			for _, m := range [][]*machine{{s.holder}, s.others()}[i%2] {
				m.pause(3 * time.Second)
			}
			s.runFor(s.random.leases.Between(6*time.Second, 10*time.Second))
		}
		s.wantUndisturbed(0)
	}
}

func TestFarVotersKeepLongLeases(t *testing.T) {
	s := newQuick(t, 1, podWith("app", shortLeased))
	if got := s.lastProposal().length; got != voters.LengthFor(time.Second) {
		t.Errorf("with near voters, the lease lasts %v", got)
	}

	s.hooks.send = delayed(s.hooks.send, 60*time.Millisecond)
	s.runFor(5 * time.Second)
	*s.proposals = nil
	s.wantUndisturbed(0)
	for _, p := range *s.proposals {
		if p.length != voters.LeaseLength {
			t.Errorf("with far voters, the lease lasts %v", p.length)
		}
	}
}

// delayed returns a hook that calls another, and makes all messages late.
func delayed(send func(*machine, wire.Envelope) []wire.Envelope, by time.Duration) func(*machine, wire.Envelope) []wire.Envelope {
	return func(from *machine, e wire.Envelope) []wire.Envelope {
		for _, e := range send(from, e) {
			from.later(by, func() { from.w.net.send(from, e) })
		}
		return nil
	}
}

func TestRenewalsLeaveInOneTurn(t *testing.T) {
	s := newQuick(t, 1, podWith("a", shortLeased)+podWith("b", shortLeased)+podWith("c", shortLeased))
	asked := map[time.Duration]map[string]bool{}
	s.hooks.send = func(from *machine, e wire.Envelope) []wire.Envelope {
		if p, ok := e.Message.(wire.Propose); ok && p.Request.Phase == quorum.Prepare {
			if asked[s.now] == nil {
				asked[s.now] = map[string]bool{}
			}
			asked[s.now][p.Key] = true
		}
		return []wire.Envelope{e}
	}
	s.runFor(10 * time.Second)
	if len(asked) != 10 {
		t.Errorf("renewals left in %d turns in 10 s", len(asked))
	}
	for at, keys := range asked {
		if len(keys) != 3 {
			t.Errorf("at %v, %d of 3 leases were renewed", at, len(keys))
		}
	}
}

func TestAShortGraceHurriesNoOtherPod(t *testing.T) {
	replaced := func(specs string) time.Duration {
		s := newQuick(t, 1, specs)
		s.holder.cutPower()
		return s.await("the pod is placed again", func() bool {
			seen, _ := s.others()[0].core.See(api.Key{Kind: "Pod", Namespace: "default", Name: "usual"})
			return seen.Object.Status().String("status.machine") != s.holder.name
		})
	}
	alone, beside := replaced(podWith("usual", "")), replaced(podWith("usual", "")+podWith("app", shortLeased))
	if beside < alone {
		t.Errorf("beside a short grace, the pod is replaced after %v, and alone after %v", beside, alone)
	}
}

// New voters drop the register of a lease that has ended. The old holder is a voter too, and still has its own last grant.
func TestNoThawAfterTheVotersHaveForgottenAnotherHolder(t *testing.T) {
	s := newQuick(t, 1, podWith("app", shortLeased))
	at, id := s.others()[0], sortedIDs(s.holder.host.guards)[0]
	asleep := true
	var sleep func()
	sleep = func() { // a machine that sleeps freezes its pods only when it wakes
		if asleep {
			s.holder.host.guards[id].began = s.holder.boot()
			s.after(time.Second, sleep)
		}
	}
	sleep()
	mend := s.net.block(map[int]bool{s.holder.index: true}, false)
	s.await("another machine runs the pod", func() bool { return len(s.hosts()) == 1 && s.hosts()[0] != s.holder })
	s.write(at, peer.Edit{Kind: peer.EditDelete, Key: at.core.Objects("Pod")[0].Key})
	s.runFor(voters.LeaseLength)

	s.hooks.send = func(_ *machine, e wire.Envelope) []wire.Envelope {
		if _, isPush := e.Message.(wire.Push); isPush && e.To == s.holder.id { // the holder learns of the voters first
			return nil
		}
		return []wire.Envelope{e}
	}
	epoch := at.core.Voters().Epoch
	s.join()
	s.await("the voters change", func() bool { return at.core.Voters().Epoch > epoch })
	s.runFor(2 * time.Second)
	mend()
	asleep = false
	s.await("the holder has the lease again", func() bool { return s.holder.host.leases[id].Held })
	s.runFor(5 * time.Second) // the checker fails a thaw, and a new start with the old fencing number
	s.hooks.send = nil
	s.runFor(time.Minute)
	if s.violation != nil || len(s.hosts()) > 0 {
		t.Errorf("the pod runs on %v: %v", s.podMachines(), s.violation)
	}
}
