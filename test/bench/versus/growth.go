package versus

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
	"starling.dev/starling/test/bench/report"
)

const (
	growthLab = "growth"
	// growthFloor is the least number of milliseconds that a ratio divides by. Below it, the peer's work at rest distorts a figure.
	growthFloor = 15.0
	// The smaller sizes. The larger ones are ten times these.
	fewApplications, fewRevisions = 50, 100

	oneMore     = "one more application"
	historyDiff = "history config/edited --diff"
)

// growthCommands lists the measured commands, with the limits of their growth.
var growthCommands = []struct {
	name  string
	limit int
}{{"why site/w1", 4}, {"status", 12}, {"metrics", 12}, {"get sites", 12}, {oneMore, 4}}

// growthSpec is one application, with # for its number. Its pod fits no machine.
const growthSpec = `---
{kind: Deployment, name: d#, spec: {labels: {app: d#}, require: {disk: none},
  containers: {app: {image: "localhost/hello:1", ports: {http: 8080}, mounts: {s: {secret: k#, path: /s}}}}}}
---
{kind: Secret, name: k#, spec: {generate: {password: 32}}}
---
{kind: Service, name: s#, spec: {select: {app: d#}, address: true, ports: {http: {port: 80, target: 8080}}}}
---
{kind: Site, name: w#, spec: {hosts: [w#.test], to: "s#:http"}}
`

// Growth measures a peer's processor time for everyday commands, in a small cluster and in one with ten times the objects.
func Growth(ctx context.Context, o Options) (rows []report.Row, err error) {
	w, err := newWorkshop(ctx)
	if err != nil {
		return nil, err
	}
	defer w.remove()

	now, before := growthCosts{samples{}, samples{}}, growthCosts{samples{}, samples{}}
	for round := range o.Rounds {
		err := (&growthExperiment{program: w.peer}).run(ctx, now)
		if err == nil && o.Before != "" {
			err = (&growthExperiment{program: o.Before}).run(ctx, before)
		}
		if err != nil {
			return nil, err
		}
		progress("round %d of %d is done", round+1, o.Rounds)
	}

	rows = now.rows("")
	if o.Before != "" {
		rows = append(rows, before.rows("before: ")...)
	}
	return rows, nil
}

// growthCosts holds the milliseconds of each command at the two sizes.
type growthCosts struct{ few, many samples }

func (c growthCosts) rows(prefix string) (rows []report.Row) {
	add := func(name string, limit, size int, unit string) {
		few, many := c.few.median(name), c.many.median(name)
		ratio := fmt.Sprintf("%.1f x", many/few)
		if few < growthFloor {
			ratio += fmt.Sprintf("; %.1f x with a floor of %.0f ms", many/growthFloor, growthFloor)
		}
		rows = append(rows, report.Row{
			What:   fmt.Sprintf("%s%s, with %d and %d %s", prefix, name, size, 10*size, unit),
			Target: fmt.Sprintf("<= %d x", limit), Measured: fmt.Sprintf("%.1f and %.1f ms", few, many), Ratio: ratio,
		})
	}

	for _, command := range growthCommands {
		add(command.name, command.limit, fewApplications, "applications")
	}
	add(historyDiff, 12, fewRevisions, "revisions")
	return rows
}

// growthExperiment is one round of [Growth], in a lab of one machine.
type growthExperiment struct {
	program string
	lab     *lab.Lab
	// The numbers of applications, and of revisions of the config, that exist so far.
	applications, revisions int
}

func (t *growthExperiment) run(ctx context.Context, costs growthCosts) (err error) {
	labs := command{t.program, "lab"}
	defer func() { err = errors.Join(err, labs.run(context.WithoutCancel(ctx), "down", "--name", growthLab)) }()
	if err := labs.run(ctx, "up", "--name", growthLab, "--nodes", "1"); err != nil {
		return err
	}
	t.lab, err = lab.Open(lab.Config{Name: growthLab, Program: t.program})
	if err != nil {
		return err
	}

	if err := t.withRevisions(ctx, fewRevisions, costs.few); err != nil {
		return err
	}
	if err := t.withRevisions(ctx, 10*fewRevisions, costs.many); err != nil {
		return err
	}
	if err := t.peer(ctx, "", "delete config/edited"); err != nil { // or its history would add to the smaller status
		return err
	}
	if err := t.withApplications(ctx, fewApplications, costs.few); err != nil {
		return err
	}
	return t.withApplications(ctx, 10*fewApplications, costs.many)
}

func (t *growthExperiment) withRevisions(ctx context.Context, size int, costs samples) error {
	client := t.lab.Client(1)
	for ; t.revisions < size; t.revisions++ {
		edit := &apiv1.Edit{
			Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: &apiv1.Key{Kind: "Config", Namespace: api.DefaultNamespace, Name: "edited"},
			Fields: api.Fields{"spec.values.number": api.Str(strconv.Itoa(t.revisions))},
		}
		if _, err := client.Apply(ctx, &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}}); err != nil {
			return fmt.Errorf("edit a config: %w", err)
		}
	}
	return t.measure(ctx, historyDiff, costs)
}

func (t *growthExperiment) withApplications(ctx context.Context, size int, costs samples) error {
	if err := t.add(ctx, size-t.applications); err != nil {
		return err
	}
	for _, command := range growthCommands {
		if err := t.measure(ctx, command.name, costs); err != nil {
			return err
		}
	}
	return nil
}

func (t *growthExperiment) add(ctx context.Context, count int) error {
	var specs strings.Builder
	for range count {
		specs.WriteString(strings.ReplaceAll(growthSpec, "#", strconv.Itoa(t.applications)))
		t.applications++
	}
	return t.peer(ctx, specs.String(), "apply -f -")
}

// measure records the mean of several runs of a command, each with the work that follows it. In the smaller cluster, only some runs
// collect garbage, so a median would leave that cost out.
func (t *growthExperiment) measure(ctx context.Context, name string, costs samples) error {
	if err := t.settle(ctx); err != nil {
		return err
	}

	const runs = 6
	before := cpuTime(t.lab.PID(1))
	for range runs {
		if err := errors.Join(t.perform(ctx, name), t.settle(ctx)); err != nil {
			return err
		}
	}
	costs.add(name, 1000*(cpuTime(t.lab.PID(1))-before).Seconds()/runs)
	return nil
}

func (t *growthExperiment) perform(ctx context.Context, name string) error {
	if name == oneMore {
		return t.add(ctx, 1)
	}

	const blocked = 4 // the exit code, since the pods are pending
	err := t.peer(ctx, "", name)
	if exit, exited := errors.AsType[*exec.ExitError](err); exited && exit.ExitCode() == blocked {
		return nil
	}
	return err
}

func (t *growthExperiment) peer(ctx context.Context, input, line string) error {
	_, err := run(ctx, input, command{t.program, "--lab", growthLab + "/1"}.with(strings.Fields(line)...)...)
	return err
}

func (t *growthExperiment) settle(ctx context.Context) error {
	const window, idle = 250 * time.Millisecond, 5 * time.Millisecond
	return until(ctx, "the peer is at rest", func() bool {
		before := cpuTime(t.lab.PID(1))
		return syncs.After(ctx, window) && cpuTime(t.lab.PID(1))-before < idle
	})
}
