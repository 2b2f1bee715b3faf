package versus

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/test/bench/report"
)

// The figures of one machine.
const (
	memoryEmpty = "memory, empty"
	memoryFull  = "memory, 65 containers"
	restEmpty   = "processor at rest, empty"
	restFull    = "processor at rest, 65 containers"
	startOne    = "one container runs"
	startFifty  = "50 containers run"
	rollTen     = "10 replicas are rolled"
	rollSent    = "requests during the roll"
	rollFailed  = "failed requests during the roll"
	listAll     = "a command lists the 65 containers"
	besideShim  = "memory of a container beside its shim"
)

// figure is a row of the report. Its target is a ratio to Swarm.
type figure struct{ name, unit, target string }

var figures = []figure{
	{memoryEmpty, "%.0f MB", "<= 0.85 x Swarm"},
	{memoryFull, "%.0f MB", "<= 0.65 x Swarm"},
	{restEmpty, "%.2f %%", "<= 1 x Swarm"},
	{restFull, "%.2f %%", "<= 0.7 x Swarm"},
	{startOne, "%.2f s", "<= 0.55 x Swarm"},
	{startFifty, "%.1f s", "<= 0.67 x Swarm"},
	{rollTen, "%.1f s", "<= 1.2 x Swarm"},
	{listAll, "%.0f ms", "<= 1 x Swarm"},
}

// allOn is the name of a [watched] machine.
const allOn = "all on"

// settleTime is how long a system may finish its work before it counts as at rest.
const settleTime = 10 * time.Second

// contender is a system with its measurements.
type contender struct {
	name    string
	system  system
	samples samples
}

// Peers compares one machine of Starling with Docker Swarm and Nomad, if these are installed.
func Peers(ctx context.Context, o Options) ([]report.Row, error) {
	w, err := newWorkshop(ctx)
	if err != nil {
		return nil, err
	}
	defer w.remove()

	all := contenders(w, o)
	for round := range o.Rounds {
		for _, c := range all {
			t := experiment{system: c.system, samples: c.samples, rest: o.Rest, strangers: processes()}
			if err := t.run(ctx, w.archive); err != nil {
				return nil, fmt.Errorf("%s: %w", c.name, err)
			}
			progress("round %d of %d, %s: %v", round+1, o.Rounds, c.name, c.samples)
		}
	}
	return append(rowsOf(all), allOnRows(all)...), nil
}

// contenders returns Starling first.
func contenders(w workshop, o Options) []contender {
	all := []contender{{"Starling", starling{w.peer, 1}, samples{}}, {allOn, &watched{starling: starling{w.peer, 1}}, samples{}}}
	if o.Before != "" {
		all = append(all, contender{"before", starling{o.Before, 1}, samples{}})
	}
	if installed("dockerd") && installed("docker") {
		dir := filepath.Join(w.dir, "docker")
		all = append(all, contender{"Swarm", &swarm{docker: docker{dir: dir}}, samples{}})
		if installed("nomad") {
			all = append(all, contender{"Nomad", &nomad{docker: docker{dir: dir}}, samples{}})
		}
	}
	if o.OnlySwarm {
		return slices.DeleteFunc(all, func(c contender) bool { return c.name == allOn || c.name == "Nomad" })
	}
	return all
}

// samplesOf returns nil for a contender that did not take part.
func samplesOf(all []contender, name string) samples {
	if at := slices.IndexFunc(all, func(c contender) bool { return c.name == name }); at >= 0 {
		return all[at].samples
	}
	return nil
}

// allOnRows compares a watched machine with the build before, if that was measured, and else with the default settings.
func allOnRows(all []contender) (rows []report.Row) {
	if samplesOf(all, allOn) == nil {
		return nil
	}

	base := all[0].name
	if samplesOf(all, "before") != nil {
		base = "before"
	}

	for _, f := range figures[:4] { // memory and rest
		on, off := samplesOf(all, allOn).median(f.name), samplesOf(all, base).median(f.name)
		rows = append(rows, report.Row{
			What:     f.name + ", with alerts, shipping and scrapes",
			Measured: fmt.Sprintf(f.unit+"; %s "+f.unit, on, base, off), Ratio: report.Of(on, off),
		})
	}
	return rows
}

func rowsOf(all []contender) (rows []report.Row) {
	ours, theirs := all[0].samples, samplesOf(all, "Swarm")
	for _, f := range figures {
		var measured []string
		for _, c := range all {
			measured = append(measured, c.name+" "+fmt.Sprintf(f.unit, c.samples.median(f.name)))
		}
		ratio := report.Of(ours.median(f.name), theirs.median(f.name))
		rows = append(rows, report.Row{What: f.name, Target: f.target, Measured: strings.Join(measured, "; "), Ratio: ratio})
	}

	rows = append(rows, report.Row{
		What: rollFailed, Target: "none", Measured: fmt.Sprintf("%.0f of %.0f, in all rounds", ours.sum(rollFailed), ours.sum(rollSent)),
	})

	const limit = 0.5
	each := ours.median(besideShim)
	return append(rows, report.Row{
		What: besideShim, Target: "<= 0.5 MB", Measured: fmt.Sprintf("%.2f MB", each), Ratio: report.Of(each, limit),
	})
}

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

// fill starts 65 containers: five single ones, ten that it then rolls, and fifty.
func (t experiment) fill(ctx context.Context) error {
	var singles []float64
	for n := range 5 {
		name := fmt.Sprint("single", n)
		took, err := t.timePut(ctx, name, 1, name, "")
		if err != nil {
			return err
		}
		singles = append(singles, took)
	}
	t.samples.add(startOne, median(singles))
	few := megabytes(t.helpers()...)

	if _, err := t.timePut(ctx, "ten", 10, "old", ""); err != nil {
		return err
	}
	syncs.After(ctx, settleTime/2)
	if err := t.roll(ctx); err != nil {
		return err
	}

	took, err := t.timePut(ctx, "fifty", 50, "many", "")
	t.samples.add(startFifty, took)
	t.samples.add(besideShim, (megabytes(t.helpers()...)-few)/60)
	return err
}

// roll rolls the ten replicas. It counts Starling's failed requests, also while the surge is removed afterwards.
func (t experiment) roll(ctx context.Context) error {
	if v, ok := t.system.(visited); ok {
		stop, err := v.visit(ctx, "ten")
		if err != nil {
			return err
		}
		defer func() {
			sent, failed := stop()
			t.samples.add(rollSent, float64(sent))
			t.samples.add(rollFailed, float64(failed))
		}()
	}

	took, err := t.timePut(ctx, "ten", 10, "new", "old")
	t.samples.add(rollTen, took)
	syncs.After(ctx, settleTime/3)
	return err
}

// timePut returns the seconds until all replicas run with an argument, and none with the replaced one.
func (t experiment) timePut(ctx context.Context, name string, replicas int, argument, replaced string) (float64, error) {
	began := time.Now()
	if err := t.system.put(ctx, name, replicas, argument); err != nil {
		return 0, err
	}
	err := until(ctx, name+" runs", func() bool {
		return applications(argument) >= replicas && (replaced == "" || applications(replaced) == 0)
	})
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
