package sim

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/sched"
	"starling.dev/starling/sim/random"
)

// The places of a world. Behind a home's router, a machine can dial out, but can't be dialled.
const (
	firstHome = iota
	secondHome
	rented
	placeCount
)

// placeNames holds the name of each place, which is also its zone.
var placeNames = [placeCount]string{"home", "office", "rented"}

// farthest is the longest latency between places: a round trip of 200 ms, and of 400 ms through a carrier.
const farthest = 100 * time.Millisecond

// placeWeather is the weather of a world whose machines are in several places. Intervals are means, and zero means never.
type placeWeather struct {
	enabled bool
	routers bool          // the homes are behind routers
	latency time.Duration // between places, one way
	// layout holds the places of the first machines. Those of the others are random.
	layout []int

	oneWay    time.Duration // between links that can be dialled from one end only
	cut       time.Duration // between pairs of machines that lose their direct link
	chain     time.Duration // between times at which each machine reaches only two neighbours
	downgrade time.Duration // between machines that run the earlier release, which has no carriers
	forget    time.Duration // between routers that forget their mappings
	outage    time.Duration // between failures of a whole place
	label     time.Duration // between changes of the label zone
}

// drawPlaces uses its own stream.
func (w *weather) drawPlaces(s random.Source) {
	if !s.Chance(0.4) {
		return
	}
	p := placeWeather{enabled: true, routers: s.Chance(0.6), latency: farthest, layout: []int{firstHome, secondHome, rented}}
	if s.Chance(0.5) {
		p.latency = s.Between(0, farthest)
	}
	s.Shuffle(len(p.layout), func(i, j int) { p.layout[i], p.layout[j] = p.layout[j], p.layout[i] })
	p.oneWay = sometimes(s, 0.6, time.Second, 10*time.Second)
	p.cut = sometimes(s, 0.6, 2*time.Second, 15*time.Second)
	p.chain = sometimes(s, 0.3, 10*time.Second, 40*time.Second)
	p.downgrade = sometimes(s, 0.2, 5*time.Second, 30*time.Second)
	p.forget = sometimes(s, 0.4, 5*time.Second, 30*time.Second)
	p.outage = sometimes(s, 0.4, 10*time.Second, 40*time.Second)
	p.label = sometimes(s, 0.7, time.Second, 10*time.Second)
	w.places = p
}

// places holds where the machines are, and which of them can dial which.
type places struct {
	placeWeather
	w      *World
	random random.Source
	// closed counts the faults that keep one machine from dialling another.
	closed map[[2]*machine]int
	// earlier holds the machines that neither use carriers nor carry.
	earlier map[*machine]bool
}

func newPlaces(w *World) *places {
	return &places{
		placeWeather: w.weather.places, w: w, random: random.New(w.cfg.Seed, "places"),
		closed: map[[2]*machine]int{}, earlier: map[*machine]bool{},
	}
}

// of returns the place of a machine. The first home tends to be the largest.
func (p *places) of(m *machine) int {
	for len(p.layout) <= m.index {
		p.layout = append(slices.Clip(p.layout), random.Pick(p.random, []int{firstHome, firstHome, secondHome, rented}))
	}
	return p.layout[m.index]
}

// distance returns the latency of a direct link.
func (p *places) distance(a, b *machine) time.Duration {
	if p.of(a) == p.of(b) {
		return 0
	}
	return p.latency
}

// mayDial reports whether routers and firewalls let one machine open a connection to another.
func (p *places) mayDial(from, to *machine) bool {
	hidden := p.routers && p.of(to) != rented && p.of(to) != p.of(from)
	return !hidden && p.closed[[2]*machine{from, to}] == 0
}

// begin starts the faults of links and places.
func (p *places) begin() {
	w, r := p.w, p.random
	w.every(p.oneWay, r, func() { p.closePair("a link works one way", false) })
	w.every(p.cut, r, func() { p.closePair("two machines lose their direct link", true) })
	w.every(p.chain, r, p.formChain)
	w.every(p.downgrade, r, func() {
		w.sometimes("a peer knows no carriers")
		p.earlier[random.Pick(r, w.machines)] = true
	})
	w.every(p.forget, r, func() {
		home := random.Pick(r, []int{firstHome, secondHome})
		w.say("the router of the %s forgets its mappings", placeNames[home])
		w.sometimes("a router forgets its mappings")
		w.net.connections.forget(home)
	})
	w.every(p.outage, r, p.failPlace)
	w.every(p.label, r, p.setLabels)
}

// close keeps the first machine of each pair from dialling the second. It returns a function that ends this.
func (p *places) close(pairs ...[2]*machine) (reopen func()) {
	count := func(by int) {
		for _, pair := range pairs {
			p.closed[pair] = max(p.closed[pair]+by, 0)
		}
		p.w.net.changed()
	}
	count(1)
	return func() { count(-1) }
}

// forAWhile ends a fault later, if the storm still lasts then.
func (p *places) forAWhile(mend func()) {
	p.w.after(p.random.About(15*time.Second), func() {
		if p.w.faulty {
			mend()
		}
	})
}

func (p *places) closePair(what string, bothWays bool) {
	a, b := random.Pick(p.random, p.w.machines), random.Pick(p.random, p.w.machines)
	if a == b {
		return
	}
	pairs := [][2]*machine{{a, b}}
	if bothWays {
		pairs = append(pairs, [2]*machine{b, a})
	}
	p.w.say("%s: from %s to %s", what, a.name, b.name)
	p.w.sometimes(what)
	p.forAWhile(p.close(pairs...))
}

func (p *places) formChain() {
	order := slices.Clone(p.w.machines)
	p.random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	p.w.say("the machines form a chain")
	p.w.sometimes("the machines form a chain")
	p.forAWhile(p.close(beyondNeighbours(order)...))
}

// beyondNeighbours returns the pairs of machines that are not next to each other in a list, in both directions.
func beyondNeighbours(order []*machine) (pairs [][2]*machine) {
	for i, a := range order {
		for _, b := range order[min(i+2, len(order)):] {
			pairs = append(pairs, [2]*machine{a, b}, [2]*machine{b, a})
		}
	}
	return pairs
}

// failPlace cuts a place off, or cuts its power.
func (p *places) failPlace() {
	w, place := p.w, p.random.IntN(placeCount)
	inside := slices.DeleteFunc(w.members(), func(m *machine) bool { return p.of(m) != place })
	w.sometimes("a place fails")
	if p.random.Chance(0.5) {
		w.say("the place %s loses its power", placeNames[place])
		for _, m := range inside {
			m.cutPower()
			p.forAWhile(m.start)
		}
		return
	}

	w.say("the place %s is cut off", placeNames[place])
	side := map[int]bool{}
	for _, m := range inside {
		side[m.index] = true
	}
	p.forAWhile(w.net.block(side, false))
}

// setLabels makes a person label some machines with their places, and now and then with a wrong one.
func (p *places) setLabels() {
	w := p.w
	if len(w.running()) == 0 {
		return
	}
	at := random.Pick(p.random, w.running())
	for _, m := range w.members() {
		zone := placeNames[p.of(m)]
		if p.random.Chance(0.1) {
			zone = random.Pick(p.random, placeNames[:])
		}
		if p.random.Chance(0.7) {
			w.people.write(at, "label machine/"+m.name+" "+zone, zoneEdit(m, zone))
		}
	}
}

func zoneEdit(m *machine, zone string) peer.Edit {
	return peer.Edit{Kind: peer.EditPatch, Key: machineKey(m.name), Fields: api.Fields{"spec.labels." + sched.LabelZone: api.Str(zone)}}
}

// mend acts as the operator after the storm: it upgrades all peers, and opens ports until any two working machines can be connected.
// Links that work one way, and those that need a carrier, stay as they are if that is so already.
func (p *places) mend() {
	if !p.enabled {
		return
	}
	if len(p.earlier) > 0 {
		clear(p.earlier)
		p.w.net.changed()
	}
	if !p.connectable() {
		p.w.say("a person opens the firewalls")
		clear(p.closed)
		p.routers = p.routers && p.connectable()
		p.w.net.changed()
	}
}

// connectable reports whether any two working machines have a direct link or a common neighbour.
func (p *places) connectable() bool {
	working := p.w.members()
	linked := func(a, b *machine) bool { return a == b || p.mayDial(a, b) || p.mayDial(b, a) }
	for i, a := range working {
		for _, b := range working[:i] {
			if !slices.ContainsFunc(working, func(via *machine) bool { return linked(a, via) && linked(via, b) }) {
				return false
			}
		}
	}
	return true
}
