package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
)

// storm runs the steps of the rounds, and remembers what they have done.
type storm struct {
	*cluster
	seed     uint64
	short    bool // see shortFields
	report   *report
	witness  *witness
	visitors *visitors
	// numbers counts versions, so that each edit changes something.
	numbers atomic.Int64
	// round ends when everything heals. It changes only between rounds.
	round context.Context

	// broken holds the things that steps have for themselves, by name.
	broken sync.Map
	// containerd is locked while it is down, or needed.
	containerd sync.Mutex

	// applied holds the notes of all acknowledged applies and deploys.
	applied journal[string]
	// These hold the reported results of the commands and the job, for the judge.
	exits     journal[exitKind]
	deploys   journal[deploy]
	forks     journal[forkPromise]
	restores  journal[restore]
	successes successes

	mu     sync.Mutex // guards causes
	causes []*cause
}

// play runs the steps of a round, and returns when all have been undone.
func (s *storm) play(ctx context.Context, steps []step) {
	var length time.Duration
	for _, st := range steps {
		fmt.Fprintln(s.report.out, st)
		length = min(max(length, seconds(st.at+st.hold)), roundLength)
	}

	round, heal := context.WithTimeout(ctx, length)
	defer heal()
	s.round = round

	var running sync.WaitGroup
	for _, st := range steps {
		running.Go(func() {
			if syncs.After(ctx, seconds(st.at)) {
				s.take(st)
			}
		})
	}
	running.Wait()
}

// hold waits for some seconds, or until the round heals.
func (s *storm) hold(n int) { syncs.After(s.round, seconds(n)) }

func (s *storm) holdToEnd() { <-s.round.Done() }

// take runs a step, unless another one has the thing that it breaks.
func (s *storm) take(st step) {
	k, _ := kindOf(st.name)
	if st.machine == 0 {
		st.machine = s.witness.lastMachine(st.app)
	}
	if st.other == st.machine {
		st.other = st.machine%machines + 1
	}
	if st.machine == 1 && k.sparesFirst != nil && k.sparesFirst(s.seed) {
		st.machine, st.other = st.other, 1
	}

	what := fmt.Sprintf("%s m%d m%d %s", st.name, st.machine, st.other, st.app)
	if k.breaks != nil {
		if _, isTaken := s.broken.LoadOrStore(k.breaks(st), st); isTaken {
			s.report.say("skip %s", what)
			return
		}
		defer s.broken.Delete(k.breaks(st))
	}

	s.report.say("begin %s", what)
	end := s.begin(cause{harm: k.harm, what: what, app: st.app, machine: st.machine})
	k.run(s, st)
	end()
	s.report.say("end %s", what)
}

// begin records a cause of outages. It lasts until end is called.
func (s *storm) begin(c cause) (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.began = time.Now()
	s.causes = append(s.causes, &c)

	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		c.ended = time.Now()
	}
}

// timeline returns what has happened since a time. Older causes are forgotten.
func (s *storm) timeline(since time.Time) timeline {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.causes = slices.DeleteFunc(s.causes, func(c *cause) bool { return !c.ended.IsZero() && c.ended.Before(since) })

	t := timeline{processes: s.witness.all(), now: time.Now()}
	for _, c := range s.causes {
		t.causes = append(t.causes, *c)
	}
	return t
}

// apply applies specs, and reports whether that was acknowledged.
func (s *storm) apply(machine int, specs string, flags ...string) bool {
	note := fmt.Sprint("apply-", s.numbers.Add(1))
	done := s.command(machine, specs, append([]string{"apply", "-f", "-", "-m", note}, flags...)...)
	if done.succeeded() {
		s.applied.add(note)
	}
	return done.succeeded()
}

func isBad(deployment api.Fields) bool {
	return deployment.String("spec.containers.app.image") != image || deployment.Has("spec.containers.app.args")
}

func badSpec(app string) cause {
	return cause{harm: harm{reach: theWriter, allowance: afterRestart}, what: "a bad revision of " + app, app: app, isBadSpec: true}
}

func stopped(app string) cause {
	return cause{harm: harm{reach: theApp, allowance: afterRestart}, what: app + " is stopped or deleted", app: app, wasDown: true}
}

// watchSpecs records how long a machine has apps with a bad spec, stopped or deleted. The steps don't show that: a rollback may restore
// a bad revision, and edits may conflict. It reads only what people have written.
func (s *storm) watchSpecs(ctx context.Context, machine int) {
	ends := map[cause]func(){}
	follow := func(c cause, holds bool) {
		switch end, held := ends[c]; {
		case holds && !held:
			ends[c] = s.begin(c)
		case held && !holds:
			end()
			delete(ends, c)
		}
	}

	for syncs.After(ctx, time.Second) {
		call, cancel := context.WithTimeout(ctx, patience)
		all, err := s.objects(call, machine, "Deployment")
		cancel()

		for _, app := range served {
			o, exists := all[app]
			follow(badSpec(app), exists && isBad(o.Fields))
			follow(stopped(app), err == nil && (!exists || o.deleting || o.String("lifecycle.target") == api.TargetStopped))
		}
	}
}
