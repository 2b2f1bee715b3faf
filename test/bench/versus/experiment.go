package versus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/internal/syncs"
)

// The figures of one machine.
const (
	memoryEmpty    = "memory, empty"
	memoryFull     = "memory, 65 containers"
	restEmpty      = "processor at rest, empty"
	restFull       = "processor at rest, 65 containers"
	startOne       = "one container runs"
	startFifty     = "50 containers run"
	rollTen        = "10 replicas are rolled"
	rollProbed     = "10 replicas are rolled, with a probe"
	rollSlow       = "3 slow starters are rolled"
	rollSlowProbed = "3 slow starters are rolled, with a probe"
	listAll        = "a command lists the 65 containers"
	writeRate      = "durable writes of a config, a second"
	besideShim     = "memory of a container beside its shim"
)

const (
	// settleTime is how long a system may finish its work before it counts as at rest.
	settleTime = 10 * time.Second
	// slowStart is how long a slow starter takes to open its port.
	slowStart = 7 * time.Second
)

// experiment is one round of one system.
type experiment struct {
	system  system
	samples samples
	rest    time.Duration
	// strangers are the processes that ran before the system. All others belong to it, except the application.
	strangers map[int][]string
}

func (t experiment) run(ctx context.Context, archive string) (err error) {
	defer func() { err = errors.Join(err, t.system.stop(context.WithoutCancel(ctx))) }()
	if err := t.system.start(ctx, archive); err != nil {
		return err
	}

	t.atRest(ctx, memoryEmpty, restEmpty)
	if err := t.fill(ctx); err != nil {
		return err
	}
	t.atRest(ctx, memoryFull, restFull)
	if err := t.list(ctx); err != nil {
		return err
	}

	if s, ok := t.system.(reachable); ok {
		return t.rollAndWrite(ctx, s)
	}
	return nil
}

// fill starts 65 containers: five single ones, ten that it then rolls, and fifty.
func (t experiment) fill(ctx context.Context) error {
	var singles []float64
	for n := range 5 {
		took, err := t.timePut(ctx, service{name: fmt.Sprint("single", n), replicas: 1})
		if err != nil {
			return err
		}
		singles = append(singles, took)
	}
	t.samples.add(startOne, median(singles))
	few := megabytes(t.helpers()...)

	if err := t.roll(ctx, rollTen, service{name: "ten", replicas: 10}); err != nil {
		return err
	}

	took, err := t.timePut(ctx, service{name: "fifty", replicas: 50})
	t.samples.add(startFifty, took)
	t.samples.add(besideShim, (megabytes(t.helpers()...)-few)/60)
	return err
}

func (t experiment) list(ctx context.Context) error {
	var took []float64
	for range 20 {
		began := time.Now()
		if err := t.system.list(ctx); err != nil {
			return err
		}
		took = append(took, time.Since(began).Seconds()*1000)
	}
	t.samples.add(listAll, median(took))
	return nil
}

// rollAndWrite measures the rollouts that only visitors can judge, and then the writes.
func (t experiment) rollAndWrite(ctx context.Context, s reachable) error {
	for _, r := range []struct {
		figure  string
		service service
	}{
		{rollProbed, service{name: "probed", replicas: 10, probed: true}},
		{rollSlow, service{name: "slow", replicas: 3, start: slowStart}},
		{rollSlowProbed, service{name: "slow-probed", replicas: 3, start: slowStart, probed: true}},
	} {
		if err := t.roll(ctx, r.figure, r.service); err != nil {
			return err
		}
	}

	perSecond, err := s.configs().writesPerSecond(ctx)
	t.samples.add(writeRate, perSecond)
	return err
}

// roll starts a service, and measures its rollout. If visitors can't reach it, the time is that until its processes are replaced.
func (t experiment) roll(ctx context.Context, figure string, s service) error {
	if _, err := t.timePut(ctx, s); err != nil {
		return err
	}

	system, ok := t.system.(reachable)
	if !ok {
		syncs.After(ctx, settleTime/2)
		took, err := t.timePut(ctx, s.next())
		t.samples.add(figure, took)
		syncs.After(ctx, calmTime)
		return err
	}

	at, err := system.expose(ctx, s.name)
	if err != nil {
		return err
	}
	return rollout{figure, s, at, t.system.put}.measure(ctx, t.samples)
}

// timePut returns the seconds until the processes of all replicas run, and no older one does.
func (t experiment) timePut(ctx context.Context, s service) (float64, error) {
	began := time.Now()
	if err := t.system.put(ctx, s); err != nil {
		return 0, err
	}
	err := until(ctx, s.name+" runs", s.runsAlone)
	return time.Since(began).Seconds(), err
}

func (t experiment) atRest(ctx context.Context, memory, processor string) {
	syncs.After(ctx, settleTime)
	own := t.own(func([]string) bool { return true })
	began, used := time.Now(), cpuTime(own...)
	syncs.After(ctx, t.rest)
	t.samples.add(processor, 100*float64(cpuTime(own...)-used)/float64(time.Since(began)))
	t.samples.add(memory, megabytes(own...))
}

// helpers returns the processes that Starling runs for its containers, other than the shims.
func (t experiment) helpers() []int {
	return t.own(func(args []string) bool { return slices.Contains(args, "logger") })
}

// own returns the system's processes that match.
func (t experiment) own(matches func(args []string) bool) (pids []int) {
	for pid, args := range processes() {
		if t.strangers[pid] == nil && args[0] != application && matches(args) {
			pids = append(pids, pid)
		}
	}
	return pids
}
