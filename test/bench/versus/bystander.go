package versus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
	"starling.dev/starling/test/bench/report"
	"starling.dev/starling/test/compat"
)

const (
	bystanderLab = "bystander"
	// bystanderBase is the release that the targets refer to.
	bystanderBase = "3c434b5"
	// The lab's sizes after the two measured joins.
	fewMachines, manyMachines = 8, 16
	// foreignPods start one after the other, with podPause between them.
	foreignPods = 15
	podPause    = 300 * time.Millisecond
	// afterEffects is how long the messages and entries of an event may go on.
	afterEffects = 2 * time.Second
	// firstChecks is enough for new peers to probe their paths and exchange their first reports, which would count as the cost of pods.
	firstChecks = 25 * time.Second
	// bystanderRest is how long the cost of rest is measured, which is subtracted.
	bystanderRest = 10 * time.Second
)

// The figures of a bystander.
const (
	foreignPackets = "a bystander, for one foreign pod: packets"
	foreignSyncs   = "a bystander, for one foreign pod: syncs"
	foreignCPU     = "a bystander, for one foreign pod: processor ms"
)

func joinEntries(size int) string { return fmt.Sprint("log entries for the join of machine ", size) }

// Bystander measures what one of 16 machines pays for a pod on another one, and the log entries of a join, beside an earlier release.
func Bystander(ctx context.Context, o Options) (rows []report.Row, err error) {
	if !installed("strace") {
		return nil, errors.New("count syncs: strace is not installed; run `scripts/packages bench`")
	}
	w, err := newWorkshop(ctx)
	if err != nil {
		return nil, err
	}
	defer w.remove()

	now, base := bystanderExperiment{w.peer, samples{}}, bystanderExperiment{filepath.Join(w.dir, bystanderBase), samples{}}
	if err := compat.Build(ctx, ".", bystanderBase, base.program); err != nil {
		return nil, err
	}
	for round := range o.Rounds {
		for _, t := range []bystanderExperiment{now, base} {
			if err := t.run(ctx, w.archive); err != nil {
				return nil, err
			}
			progress("round %d of %d, %s: %v", round+1, o.Rounds, filepath.Base(t.program), t.samples)
		}
	}

	for _, row := range []report.Row{
		{What: foreignPackets, Target: "<= 60"}, {What: foreignSyncs}, {What: foreignCPU, Target: "<= 0.75 x"},
		{What: joinEntries(fewMachines), Target: "<= 10"}, {What: joinEntries(manyMachines), Target: "<= 10"},
	} {
		ours, theirs := now.samples.median(row.What), base.samples.median(row.What)
		row.Measured, row.Ratio = fmt.Sprintf("%.1f; %s: %.1f", ours, bystanderBase, theirs), report.Of(ours, theirs)
		rows = append(rows, row)
	}
	return rows, nil
}

// bystanderExperiment measures one program. The pods run on the first machine.
type bystanderExperiment struct {
	program string
	samples samples
}

func (t bystanderExperiment) first() command { return command{t.program, "--lab", bystanderLab + "/1"} }

func (t bystanderExperiment) lab(ctx context.Context, words ...string) error {
	return command{t.program, "lab"}.with(words...).run(ctx, "--name", bystanderLab)
}

// run measures one round.
func (t bystanderExperiment) run(ctx context.Context, archive string) (err error) {
	defer func() { err = errors.Join(err, t.lab(context.WithoutCancel(ctx), "down")) }()
	if err := t.lab(ctx, "up", "--nodes", "1"); err != nil {
		return err
	}
	l, err := lab.Open(lab.Config{Name: bystanderLab, Program: t.program})
	if err != nil {
		return err
	}

	err = errors.Join(t.first().run(ctx, "image", "load", "-f", archive), t.first().run(ctx, "machine", "label", "m1", "work=here"))
	if err != nil {
		return err
	}
	for _, size := range []int{fewMachines, manyMachines} {
		if err := t.measureJoin(ctx, l, size); err != nil {
			return err
		}
	}
	return t.measurePods(ctx, l)
}

func (t bystanderExperiment) measureJoin(ctx context.Context, l *lab.Lab, size int) error {
	var entries [2]float64
	for i := range entries {
		if err := t.grow(ctx, l, size-1+i); err != nil {
			return err
		}
		syncs.After(ctx, afterEffects)

		metrics, err := run(ctx, "", t.first().with("metrics")...)
		if err != nil {
			return err
		}
		for line := range strings.Lines(metrics) {
			if strings.HasPrefix(line, "starling_log_entries_total") {
				entries[i] += number(line, strings.Fields(line)[0], 1)
			}
		}
	}
	t.samples.add(joinEntries(size), entries[1]-entries[0])
	return nil
}

// grow raises the number of machines in the lab's file, since no command adds one.
func (t bystanderExperiment) grow(ctx context.Context, l *lab.Lab, size int) error {
	file := filepath.Join(filepath.Dir(l.Log(1)), "..", "lab.json")
	var state map[string]json.RawMessage
	if err := json.Unmarshal([]byte(read("%s", file)), &state); err != nil {
		return fmt.Errorf("read %s: %w", file, err)
	}

	state["Nodes"] = json.RawMessage(strconv.Itoa(size))
	raw, err := json.Marshal(state)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, raw, 0o600); err != nil {
		return err
	}
	return t.lab(ctx, "up")
}

func (t bystanderExperiment) measurePods(ctx context.Context, l *lab.Lab) error {
	var others []int
	for n := 2; n <= manyMachines; n++ {
		others = append(others, l.PID(n))
	}
	if err := t.startPods(ctx, "first", 1); err != nil { // it also unpacks the image
		return err
	}
	syncs.After(ctx, firstChecks)

	busy, err := costOf(others, func() error { return t.startPods(ctx, "timed", foreignPods) })
	if err != nil {
		return err
	}
	rest, err := costOf(others, func() error {
		syncs.After(ctx, bystanderRest)
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	share := busy.seconds / rest.seconds
	t.samples.add(foreignPackets, (busy.packets-share*rest.packets)/foreignPods)
	t.samples.add(foreignCPU, (busy.milliseconds-share*rest.milliseconds)/foreignPods)

	const traced = 5 // tracing slows a peer, so it gets its own pods
	syncs, err := countSyncs(ctx, l.PID(manyMachines), func() error { return t.startPods(ctx, "traced", traced) })
	t.samples.add(foreignSyncs, syncs/traced)
	return err
}

func (t bystanderExperiment) startPods(ctx context.Context, prefix string, count int) error {
	for i := range count {
		name := fmt.Sprint(prefix, i)
		spec := fmt.Sprintf("{kind: Pod, name: %s, spec: {require: {work: here}, containers: {app: {image: %q}}}}", name, image)
		if _, err := run(ctx, spec, t.first().with("apply", "-f", "-")...); err != nil {
			return err
		}
		if err := t.first().run(ctx, "wait", "pod/"+name, "--timeout", patience.String()); err != nil {
			return err
		}
		syncs.After(ctx, podPause)
	}
	syncs.After(ctx, afterEffects)
	return ctx.Err()
}
