package sim

import (
	"time"

	"starling.dev/starling/peer/replica"
	"starling.dev/starling/sim/random"
)

// weather says which faults occur in a seed's world, and how often. Zero disables a feature.
type weather struct {
	realKeys bool // Ed25519 instead of the fast signatures
	wire     bool // messages are encoded and decoded

	aliases bool // pods have IPv4 aliases, and often choose the same

	// network
	delay      time.Duration // mean, exponential
	loss       float64
	replay     float64
	clog       time.Duration // mean interval between clogged links
	partition  time.Duration // mean interval between partitions
	oneWay     bool          // partitions may block one direction only
	hintDelay  time.Duration // maximum delay of gossip
	suspicion  time.Duration // mean interval between false suspicions
	reconnects time.Duration // mean interval between connections that break
	places     placeWeather

	// machines
	kill     time.Duration // mean interval between kills of the program
	power    time.Duration // mean interval between power failures
	sync     time.Duration // longest duration of a sync
	full     time.Duration // mean interval between full disks
	wipe     time.Duration // mean interval between wiped disks
	deadDisk time.Duration // mean interval between disks that die while their machines live
	restore  time.Duration // mean interval between disks restored from an older copy
	skew     time.Duration // maximum skew of a clock
	jump     time.Duration // mean interval between jumps of a clock
	misdate  time.Duration // mean interval between machines that boot with a wrong date
	failing  float64       // probability that an action fails
	hanging  float64       // probability that an action hangs until its timeout
	slow     float64       // probability that an action takes much longer
	stalling float64       // probability that an action takes between 0.3 s and minutes
	tight    bool          // machines have room for few pods
	exit     time.Duration // mean life of a container; 0: forever
	trespass time.Duration // mean interval between writes by a loop to fields of others

	forge time.Duration // mean interval between entries in another machine's log

	overreach   time.Duration // mean interval between writes of extreme numbers
	exaggerate  time.Duration // mean interval between machines that exaggerate the numbers in their messages
	impersonate time.Duration // mean interval between results in another machine's name
	equivocate  time.Duration // mean interval between logs with two histories
	usurp       time.Duration // mean interval between members that claim to be the only voter
	malform     time.Duration // mean interval between invalid messages
	rot         time.Duration // mean interval between logs that lose their end on a disk
	misread     float64       // probability that a batch is read wrongly
	pause       time.Duration // mean interval between paused peers
	upgrade     time.Duration // mean interval between machines that get the newer program
	future      time.Duration // mean interval between changes of the next level
	roll        bool          // people roll a deployment
	trials      bool          // people apply revisions of it that may be bad
	indirect    bool          // its changes also reach the containers through tags and configs
	bootIDs     bool          // leases name their holder's boot
	kinds       bool          // people define custom kinds, steps and targets
	minority    bool          // a minority stays broken after the storm

	leases leaseWeather

	// compaction
	retention replica.Retention // small in some worlds
	withdraw  time.Duration     // mean interval between machines that declare valid entries superseded
	strip     time.Duration     // mean interval between machines that withhold content

	// people
	edit   time.Duration // mean interval between actions of people
	join   time.Duration
	remove time.Duration
	linger bool // removed machines may stay switched on
	// leased is the share of pods with a lease.
	leased float64
}

// drawWeather draws a seed's weather.
func drawWeather(s random.Source, calm bool) weather {
	w := weather{delay: s.Between(100*time.Microsecond, 5*time.Millisecond), sync: s.Between(100*time.Microsecond, 3*time.Millisecond)}
	w.edit = s.Between(300*time.Millisecond, 4*time.Second)
	w.hintDelay = 2 * time.Second
	w.leased = 0.2
	if calm {
		return w
	}
	w.realKeys = s.Chance(0.05)
	w.wire = s.Chance(0.3)
	w.drawNetwork(s)
	w.drawMachines(s)
	w.join = sometimes(s, 0.4, 10*time.Second, time.Minute)
	w.remove = sometimes(s, 0.3, 20*time.Second, 2*time.Minute)
	w.trespass = sometimes(s, 0.5, time.Second, 20*time.Second)
	w.forge = sometimes(s, 0.3, time.Second, 20*time.Second)
	return w
}

// drawDamage uses its own stream.
func (w *weather) drawDamage(s random.Source) {
	w.equivocate = sometimes(s, 0.2, 5*time.Second, 30*time.Second)
	w.malform = sometimes(s, 0.3, time.Second, 10*time.Second)
	w.rot = sometimes(s, 0.2, 10*time.Second, 40*time.Second)
	if s.Chance(0.2) {
		w.misread = 0.1 * s.Float64()
	}
	w.pause = sometimes(s, 0.3, 3*time.Second, 30*time.Second)
	w.upgrade = sometimes(s, 0.2, 2*time.Second, 10*time.Second)
	w.future = sometimes(s, 0.6, time.Second, 10*time.Second)
	w.minority = s.Chance(0.3)
}

// drawCompaction uses its own stream.
func (w *weather) drawCompaction(s random.Source) {
	if s.Chance(0.4) {
		w.retention = replica.Retention{Budget: 1 << 10, Keep: s.Between(100*time.Millisecond, 5*time.Second), Every: s.Between(200*time.Millisecond, 5*time.Second)}
		w.withdraw = sometimes(s, 0.2, 5*time.Second, 30*time.Second)
	}
	w.strip = sometimes(s, 0.3, time.Second, 20*time.Second)
	w.retention.Hold = s.Between(200*time.Millisecond, 8*time.Second)
	if w.retention.Budget == 0 { // entries of loops are collected at any size of the log
		w.retention.Every = s.Between(200*time.Millisecond, 5*time.Second)
	}
}

// drawClocks uses its own stream.
func (w *weather) drawClocks(s random.Source) {
	w.misdate = sometimes(s, 0.3, 5*time.Second, 30*time.Second)
	w.overreach = sometimes(s, 0.2, 3*time.Second, 30*time.Second)
	w.impersonate = sometimes(s, 0.2, time.Second, 20*time.Second)
}

// drawHardship uses its own stream.
func (w *weather) drawHardship(s random.Source) {
	if s.Chance(0.5) {
		w.stalling = 0.3 * s.Float64()
	}
	w.deadDisk = sometimes(s, 0.3, 10*time.Second, 40*time.Second)
	w.indirect, w.bootIDs = true, true
}

func (w *weather) drawNetwork(s random.Source) {
	if s.Chance(0.3) {
		w.delay = s.Between(5*time.Millisecond, 100*time.Millisecond)
	}
	if s.Chance(0.6) {
		w.loss = 0.3 * s.Float64()
	}
	if s.Chance(0.6) {
		w.replay = 0.2 * s.Float64()
	}
	w.clog = sometimes(s, 0.5, time.Second, 20*time.Second)
	w.partition = sometimes(s, 0.6, 3*time.Second, 30*time.Second)
	w.oneWay = s.Chance(0.5)
	w.hintDelay = s.Between(time.Second, 8*time.Second)
	w.suspicion = sometimes(s, 0.5, time.Second, 20*time.Second)
	w.reconnects = sometimes(s, 0.5, time.Second, 20*time.Second)
}

func (w *weather) drawMachines(s random.Source) {
	w.kill = sometimes(s, 0.6, 3*time.Second, 30*time.Second)
	w.power = sometimes(s, 0.6, 5*time.Second, 40*time.Second)
	if s.Chance(0.4) {
		w.sync = s.Between(3*time.Millisecond, 60*time.Millisecond)
	}
	w.full = sometimes(s, 0.4, 10*time.Second, 40*time.Second)
	w.wipe = sometimes(s, 0.3, 20*time.Second, time.Minute)
	w.restore = sometimes(s, 0.4, 10*time.Second, time.Minute)
	if s.Chance(0.5) {
		w.skew = s.Between(10*time.Millisecond, 5*time.Second)
	}
	w.jump = sometimes(s, 0.3, 5*time.Second, time.Minute)
	if s.Chance(0.5) {
		w.failing = 0.3 * s.Float64()
	}
	if s.Chance(0.4) {
		w.hanging = 0.05 * s.Float64()
	}
	if s.Chance(0.5) {
		w.slow = 0.3 * s.Float64()
	}
	w.exit = sometimes(s, 0.5, 5*time.Second, time.Minute)
	w.tight = s.Chance(0.2)
}

// sometimes returns a random mean interval with probability p, and otherwise 0, which means never.
func sometimes(s random.Source, p float64, from, to time.Duration) time.Duration {
	mean := s.Between(from, to)
	if !s.Chance(p) {
		return 0
	}
	return mean
}
