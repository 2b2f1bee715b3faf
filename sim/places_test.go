package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

const threePods = "{kind: Deployment, name: web, spec: {replicas: 3, grace: 10s, " + plain + "}}\n---\n"

// farScenario is a calm cluster whose places are a round trip of 200 ms apart. The homes are behind routers.
func farScenario(t *testing.T, specs string, layout ...int) scenario {
	return farScenarioOf(t, Config{Seed: 7, Peers: len(layout), Duration: time.Minute, Calm: true}, specs, layout)
}

func farScenarioOf(t *testing.T, cfg Config, specs string, layout []int) scenario {
	s := scenarioWith(t, cfg, hooks{weather: func(w *weather) {
		w.places = placeWeather{enabled: true, routers: true, latency: farthest, layout: layout}
	}})
	s.runFor(time.Minute)
	s.apply(s.ranks.manager(s.machines[0]), specs)
	s.runFor(time.Minute)
	return s
}

// wantRest makes the checks that end every seed, and then checks that neither a log nor the voters change for ten minutes.
func (s scenario) wantRest() {
	s.t.Helper()
	s.check.settle()
	entries, voters := s.check.total, s.running()[0].core.Voters()
	s.runFor(10 * time.Minute)
	if s.violation != nil {
		s.t.Fatal(s.violation)
	}
	if now := s.running()[0].core.Voters(); s.check.total > entries || !now.Equal(voters) {
		s.t.Errorf("at rest, %d entries were written, and the voters went from epoch %d to %d", s.check.total-entries, voters.Epoch, now.Epoch)
	}
}

// wantStarts checks how many pods run, and how many have ever started.
func (s scenario) wantStarts(running, starts int) {
	s.t.Helper()
	if n := strings.Count(s.log.String(), " runs "); len(s.hosts()) != running || n != starts || s.violation != nil {
		s.t.Errorf("%d pods run after %d starts; want %d and %d; %v", len(s.hosts()), n, running, starts, s.violation)
	}
}

func (s scenario) carrierOf(a, b int) *machine {
	return s.net.connections.between(s.machines[a], s.machines[b]).carrier
}

func TestTwoHomesAndARentedMachineComeToRest(t *testing.T) {
	for _, members := range []bool{false, true} { // the last machine is then a member
		cfg := Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true, Members: members}
		s := farScenarioOf(t, cfg, threePods+leasedPod, []int{firstHome, secondHome, rented})
		s.setZones("abc")
		s.wantRest()
		s.wantStarts(4, 4)
		if s.carrierOf(0, 1) != s.machines[2] {
			t.Error("the rented machine does not carry the connection between the homes")
		}
	}
}

func TestHomesAgreeOnOneExecutorOnlyThroughACarrier(t *testing.T) {
	s := farScenario(t, threePods, firstHome, secondHome, rented)
	if why := discord(s.World); why != "" {
		t.Error(why)
	}

	s.places.earlier[s.machines[2]] = true
	s.net.connections.forget(firstHome)
	s.runFor(3 * time.Minute)
	if discord(s.World) == "" {
		t.Error("without a carrier, the checker finds no second executor")
	}
	s.wantRest()
}

func TestALinkThatWorksOneWayChangesNothing(t *testing.T) {
	s := farScenario(t, threePods+leasedPod, rented, rented, rented)
	s.places.close([2]*machine{s.machines[0], s.machines[1]}, [2]*machine{s.machines[0], s.machines[2]})
	s.machines[0].kill()
	s.machines[0].start()
	s.wantRest()
	s.wantStarts(4, 4)
}

func TestAnotherCarrierTakesOverAndNoPodMoves(t *testing.T) {
	s := farScenario(t, noPods, firstHome, secondHome, rented, rented)
	s.setZones("hh--")
	s.apply(s.machines[0], "{kind: Deployment, name: web, spec: {replicas: 2, onLoss: failover, require: {zone: h}, "+plain+"}}")
	first := s.carrierOf(0, 1)
	first.cutPower()
	s.runFor(deadAfter + longestSplice)
	if next := s.carrierOf(0, 1); next == first || !s.net.passes(s.machines[0], s.machines[1]) {
		t.Errorf("%s does not carry the connection", next.name)
	}
	s.runFor(3 * time.Minute)
	s.wantStarts(2, 2)
}

// The homes need each other for a majority, and each has leases that it renews at another moment.
func TestLeasesOutliveALostConnection(t *testing.T) {
	const leased = "{kind: Deployment, name: web, spec: {replicas: 2, onLoss: failover, require: {zone: h}, " + plain + "}}"
	for name, disturb := range map[string]func(scenario){
		"the carrier's peer dies": func(s scenario) {
			carrier := s.carrierOf(0, 1)
			carrier.kill()
			s.runFor(15 * time.Second)
			carrier.start()
		},
		"a router forgets": func(s scenario) { s.net.connections.forget(firstHome) },
	} {
		t.Run(name, func(t *testing.T) {
			s := farScenario(t, noPods, firstHome, secondHome, rented, rented)
			s.setZones("hh--")
			s.apply(s.machines[0], leased)
			for i := range 100 {
				disturb(s)
				s.runFor(25*time.Second + time.Duration(i)*50*time.Millisecond)
			}
			s.wantStarts(2, 2)
		})
	}
}

func TestADirectConnectionReplacesACarriedOne(t *testing.T) {
	s := farScenario(t, threePods+leasedPod, firstHome, secondHome, rented)
	s.places.routers = false
	s.net.changed()
	s.runFor(directRetry)
	if carrier := s.carrierOf(0, 1); carrier != nil {
		t.Errorf("%s still carries the connection", carrier.name)
	}
	s.wantRest()
	s.wantStarts(4, 4)
}

// The ends of the chain are silent to each other, but no majority agrees with either.
func TestAChainRunsNothingTwice(t *testing.T) {
	const fourPods = "{kind: Deployment, name: web, spec: {replicas: 4, grace: 10s, " + plain + "}}\n---\n"
	s := farScenario(t, fourPods+leasedPod, rented, rented, rented, rented)
	s.places.close(beyondNeighbours(s.machines)...)
	for range 300 {
		s.runFor(time.Second)
		if why := s.check.misplaced(); why != "" {
			t.Fatal(why)
		}
	}
	if silent := s.machines[0].core.View().Silent; len(silent) != 1 || silent[0].Machine != "m4" {
		t.Errorf("m1 finds %v silent", silent)
	}
	s.wantStarts(5, 5)
	s.wantRest()
}

func TestAWriteReachesASecondDiskThroughACarrier(t *testing.T) {
	cfg := Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true, Members: true}
	s := farScenarioOf(t, cfg, noPods, []int{firstHome, secondHome, rented})
	holder := ""
	s.people.ask(s.machines[0], "label", "user:alice", func(a peer.Answer) { holder = a.HeldBy }, []peer.Edit{zoneEdit(s.machines[0], "a")})
	s.runFor(time.Second)
	if holder != "m2" {
		t.Errorf("after a second, the change is held by %q", holder)
	}
}

func TestAVolumeMovesFromHomeToHomeAndOutlivesIt(t *testing.T) {
	const letters = "aabbc"
	s := farScenario(t, noPods, firstHome, firstHome, secondHome, secondHome, rented)
	s.setZones(letters)
	for _, i := range []int{0, 1, 2, 4} { // a copy on m4 would end up in the zone of the home, and no copy moves for a zone
		s.label(s.machines[i], "yes")
	}
	s.apply(s.machines[0], failing+choosy)
	for _, m := range []*machine{s.machines[0], s.machines[2]} {
		s.request(m, volume.Request{Machine: m.name})
		s.wantRest()
		if home := volumeOn(m).Home(); home != m.name {
			t.Fatalf("the volume is on %s, want %s", home, m.name)
		}
	}

	s.switchOffZone(letters, 'b')
	s.runFor(3 * time.Minute)
	if hosts := s.hosts(); len(hosts) != 1 || s.violation != nil {
		t.Errorf("without its zone, the pod runs %d times; %v", len(hosts), s.violation)
	}
}

// The home that is back first makes a majority with the carrier, and has not heard the other home for longer than any grace.
func TestTheReturnOfTheOnlyCarrierMovesNoPod(t *testing.T) {
	for _, restart := range []bool{false, true} {
		s := farScenario(t, noPods, firstHome, secondHome, rented)
		s.setZones("hh-")
		s.apply(s.machines[0], "{kind: Deployment, name: web, spec: {replicas: 24, grace: 10s, require: {zone: h}, "+plain+"}}")
		early, late, front := s.machines[0], s.machines[1], s.machines[2]
		placed := s.placement("default")
		front.cutPower()
		s.runFor(time.Minute)
		if restart { // the peer then never sees the majority go
			early.kill()
			early.start()
		}
		s.runFor(time.Minute)

		reopen := s.places.close([2]*machine{late, front})
		front.start()
		s.runFor(20 * time.Second)
		for name, at := range placed {
			if at == late.name {
				says(t, s.why(early, "pod/"+name), "a majority of the voters has just returned", "!needs a majority")
			}
		}

		reopen()
		s.wantRest()
		s.wantStarts(24, 24)
	}
}

func TestAHomeThatDoesNotReturnWithTheMajorityLosesItsPods(t *testing.T) {
	s := farScenario(t, threePods, firstHome, secondHome, rented)
	s.machines[1].cutPower()
	s.machines[2].cutPower()
	s.runFor(10 * time.Minute)

	s.machines[2].start()
	s.wantPodsOn(3, s.machines[0], s.machines[2])
}
