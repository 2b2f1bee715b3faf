package sim

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

// runChecker checks invariant 22 for jobs that run every minute, and whose containers all succeed.
type runChecker struct {
	w    *World
	jobs []api.Key
	// life returns how long a container runs.
	life func() time.Duration

	// started has the container of each pod's name, and succeeded the runs that some peer has shown as a success.
	started   map[string]*container
	succeeded map[jobRun]bool
	// looked is when the runs were last read.
	looked time.Duration
}

type jobRun struct {
	job  api.Key
	name string
}

// firstTime is when the jobs of a [runChecker] are first due, in virtual time.
const firstTime = 15 * time.Second

// newRunChecker starts a cluster with some scheduled jobs.
func newRunChecker(seed uint64, peers, jobs int, spec api.Fields) (*runChecker, error) {
	w, err := newWorld(Config{Seed: seed, Peers: peers, Duration: time.Minute, Calm: true}, hooks{weather: func(w *weather) {
		w.edit, w.skew, w.oneWay, w.leases.drift = 0, 2*time.Second, true, true
	}})
	if err != nil {
		return nil, err
	}
	for _, m := range w.machines {
		m.skew += time.Minute - firstTime
		m.start()
	}
	w.runFor(warmUp)

	c := &runChecker{w: w, started: map[string]*container{}, succeeded: map[jobRun]bool{}}
	c.life = func() time.Duration { return w.random.chaos.Between(0, 12*time.Second) }
	spec = spec.Clone()
	spec["spec.schedule"], spec["spec.containers.app.image"] = `"* * * * *"`, api.Str(specs.ImageGood)
	for i := range jobs {
		key := api.Key{Kind: "Job", Namespace: "default", Name: fmt.Sprint("j", i)}
		c.jobs = append(c.jobs, key)
		w.people.write(w.machines[0], "apply", peer.Edit{Key: key, Fields: spec})
	}
	return c, nil
}

// runUntil lets time pass, and watches the containers and the runs.
func (c *runChecker) runUntil(end time.Duration) {
	for c.w.now < end && c.w.violation == nil {
		c.w.runFor(10 * time.Millisecond) // less than it takes to remove a container
		for _, m := range c.w.machines {
			c.noteStarts(m)
		}
		if c.w.now-c.looked >= 500*time.Millisecond {
			c.looked = c.w.now
			c.eachRun(func(_ *machine, r jobRun, state string) { c.succeeded[r] = c.succeeded[r] || state == job.Succeeded })
		}
	}
}

func (c *runChecker) noteStarts(m *machine) {
	for _, id := range sortedIDs(m.host.pods) {
		in := m.host.pods[id]
		switch app, first := in.containers["app"], c.started[in.name]; {
		case first == nil:
			c.started[in.name] = app
			c.w.after(c.life(), func() {
				if m.host.pods[id] == in {
					m.host.exit(in, app, 0)
				}
			})
		case first != app:
			c.w.fail(22, "%s starts %s, which has started before", m.name, in.name)
		}
	}
}

// eachRun visits the runs in the status of each job, as each peer sees it.
func (c *runChecker) eachRun(visit func(m *machine, r jobRun, state string)) {
	for _, m := range c.w.running() {
		for _, key := range c.jobs {
			for _, o := range m.core.Incarnations(key) {
				result, _ := o.Register("runs")
				status := api.Fields(result.Outputs)
				for _, name := range status.Keys("status.runs") {
					visit(m, jobRun{key, name}, status.String(api.Join("status", "runs", name, "state")))
				}
			}
		}
	}
}

// atRest checks that each success still counts, and that no pod has a double.
func (c *runChecker) atRest() {
	c.eachRun(func(m *machine, r jobRun, state string) {
		if c.succeeded[r] && state != job.Succeeded {
			c.w.fail(22, "the run %s of %s had succeeded, and is %s at %s", r.name, r.job, state, m.name)
		}
		if state == job.Running || state == job.Queued {
			c.w.fail(10, "the run %s of %s is still %s at %s", r.name, r.job, state, m.name)
		}
	})
	for _, m := range c.w.running() {
		for _, p := range m.core.List("Pod") {
			if p.Folded != nil && len(p.Folded.Losers()) > 0 {
				c.w.fail(10, "%s still has a double at %s", p.Object.Key, m.name)
			}
		}
	}
}

// allSucceeded checks that each container ran to its end, and that each run counts as a success.
func (c *runChecker) allSucceeded() {
	for _, name := range sortedIDs(c.started) {
		if !c.started[name].status.Exited {
			c.w.fail(22, "%s was stopped before its end", name)
		}
	}
	c.eachRun(func(m *machine, r jobRun, state string) {
		if state != job.Succeeded {
			c.w.fail(22, "the run %s of %s is %s at %s, although no container has failed", r.name, r.job, state, m.name)
		}
	})
}

// startsAt counts the pods that have started for a minute of virtual time.
func (c *runChecker) startsAt(minute int) (n int) {
	for name := range c.started {
		if strings.HasSuffix(name, fmt.Sprintf("t%04d-0", minute)) {
			n++
		}
	}
	return n
}

// changeVoters makes a voter give up its seat for a moment.
func changeVoters(w *World) {
	if up := w.running(); len(up) > 0 {
		random.Pick(w.random.voters, up).post(peer.Resign{Lasts: 3 * time.Second})
	}
}

// Seeds with rare events.
const (
	grantedJustTooLate  = 1904 // the ticket comes after the step has stopped waiting, and before its result
	placedAgainOnReturn = 312  // the returning machine decides before it hears of the one with the ticket
	doublesOnOneMachine = 373  // two pods of one name ask for the ticket from one machine
)

// scheduleSeeds runs a story for the seeds that FIRST and SEEDS select, and for some rare ones.
func scheduleSeeds(t *testing.T, n uint64, spec api.Fields, story func(*runChecker), rare ...uint64) {
	run := func(seed uint64) {
		c, err := newRunChecker(seed, 3+int(seed%3), 3, spec)
		if err != nil {
			t.Error(err)
			return
		}
		c.w.faulty = true
		story(c)
		c.atRest()
		if v := c.w.violation; v != nil {
			t.Errorf("seed %d: invariant %d after %v: %s", seed, v.Invariant, v.At, v.Message)
		}
	}

	each(number(t, "FIRST", 1), number(t, "SEEDS", n), run)
	for _, seed := range rare {
		run(seed)
	}
}

// Machines are cut off, peers are killed, clocks jump and voters change. The time after the faults starts.
func TestSchedules(t *testing.T) {
	var mu sync.Mutex // guards due and started
	due, started := 0, 0
	scheduleSeeds(t, manySeeds(300), api.Fields{"spec.grace": `"2s"`}, func(c *runChecker) {
		w, r := c.w, c.w.random.chaos
		w.every(8*time.Second, r, w.partition)
		w.every(4*time.Second, r, w.suspect)
		w.every(20*time.Second, r, w.kill)
		w.every(40*time.Second, r, func() { random.Pick(r, w.machines).skew += r.Between(-time.Second, time.Second) })
		w.every(10*time.Second, r, func() { changeVoters(w) })
		w.after(r.Between(8*time.Second, 14*time.Second), func() { w.cutOff(random.Pick(r, w.machines), r.About(30*time.Second)) })
		w.after(45*time.Second, w.endStorm)
		c.runUntil(100 * time.Second)
		if n := c.startsAt(2); n < len(c.jobs) {
			w.fail(10, "%d of %d jobs have started after the faults", n, len(c.jobs))
		}

		mu.Lock()
		defer mu.Unlock()
		due, started = due+len(c.jobs), started+c.startsAt(1)
	}, grantedJustTooLate)
	t.Logf("%d of %d times during the faults started", started, due)
	if started < due*3/4 {
		t.Fail()
	}
}

// cutOffBeforeTheTime disconnects a machine so shortly before the first time that it still takes itself for connected then.
func cutOffBeforeTheTime(c *runChecker, lasts time.Duration) (m *machine) {
	m = random.Pick(c.w.random.chaos, c.w.machines)
	c.runUntil(time.Minute - m.skew - c.w.random.chaos.Between(100*time.Millisecond, 500*time.Millisecond))
	c.w.cutOff(m, lasts)
	return m
}

// The machine is cut off as soon as it knows of a pod. Both sides may place that.
func TestAPodThatIsPlacedTwiceFailsNoRun(t *testing.T) {
	scheduleSeeds(t, manySeeds(300), api.Fields{}, func(c *runChecker) {
		w, r := c.w, c.w.random.chaos
		c.life = func() time.Duration { return r.Between(0, 25*time.Second) }
		m := random.Pick(r, w.machines)
		for len(m.core.Objects("Pod")) == 0 && w.violation == nil {
			w.runFor(100 * time.Microsecond)
		}
		w.cutOff(m, r.Between(time.Second, 20*time.Second))
		c.runUntil(65 * time.Second)
		c.allSucceeded()
	}, placedAgainOnReturn, doublesOnOneMachine)
}

// The other machines have begun or finished the runs when the machine returns with pods of the same names.
func TestAReturningMachineFailsNoRun(t *testing.T) {
	scheduleSeeds(t, manySeeds(300), api.Fields{}, func(c *runChecker) {
		c.life = func() time.Duration { return c.w.random.chaos.Between(0, 25*time.Second) }
		cutOffBeforeTheTime(c, c.w.random.chaos.Between(time.Second, 20*time.Second))
		c.runUntil(65 * time.Second)
		c.allSucceeded()
	})
}

// When the machine returns, the others have deleted the pods of the first time, and the voters have changed.
func TestALongPartitionRepeatsNoRun(t *testing.T) {
	scheduleSeeds(t, 1+manySeeds(300)/10, api.Fields{"spec.retries": "1", "spec.grace": `"5s"`}, func(c *runChecker) {
		m := cutOffBeforeTheTime(c, 4*time.Minute+20*time.Second)
		c.w.every(time.Minute, c.w.random.chaos, func() { changeVoters(c.w) })
		c.runUntil(c.w.now + 4*time.Minute + 15*time.Second)
		before := maps.Clone(c.started) // with the retry of any pod that already ran on that machine

		m.kill()
		m.start()
		c.runUntil(5*time.Minute + 5*time.Second)
		c.allSucceeded()
		for _, name := range sortedIDs(c.started) {
			if before[name] == nil && strings.Contains(name, "retry") {
				c.w.fail(22, "%s repeats a run that has succeeded", name)
			}
		}
	})
}
