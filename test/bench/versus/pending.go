package versus

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/test/bench/report"
)

// The figures of a lab with many pending pods.
const (
	applyTime     = "ten applies of 1,000 pods"
	whyPending    = "peer why of one of them"
	whyRunning    = "peer why of a running deployment beside them"
	logsRunning   = "peer logs of that deployment"
	listPending   = "peer get pods"
	pendingCPU    = "processor time of a peer at rest"
	pendingPeak   = "resident memory of a peer at its peak"
	pendingMemory = "resident memory of a peer at rest"
	pendingFiles  = "of which the program and the database's files"
)

var pendingFigures = []figure{
	{applyTime, "%.1f s", ""},
	{whyPending, "%.0f ms", "<= 50 ms"},
	{whyRunning, "%.0f ms", ""},
	{logsRunning, "%.0f ms", ""},
	{listPending, "%.0f ms", ""},
	{pendingCPU, "%.2f %%", ""},
	{pendingPeak, "%.0f MB", ""},
	{pendingMemory, "%.0f MB", ""},
	{pendingFiles, "%.0f MB", ""},
}

// releaseTime is how long a peer may take to write its checkpoint and to return unused memory.
const releaseTime = 90 * time.Second

// Pending measures a lab of three machines with 10,000 pods that fit none of them.
func Pending(ctx context.Context, o Options) (rows []report.Row, err error) {
	w, err := newWorkshop(ctx)
	if err != nil {
		return nil, err
	}
	defer w.remove()

	now, before := samples{}, samples{}
	for round := range o.Rounds {
		err := pendingExperiment{starling{w.peer, small}, now, o.Rest}.run(ctx, w.archive)
		if err == nil && o.Before != "" {
			err = pendingExperiment{starling{o.Before, small}, before, o.Rest}.run(ctx, w.archive)
		}
		if err != nil {
			return nil, err
		}
		progress("round %d of %d is done", round+1, o.Rounds)
	}

	for _, f := range pendingFigures {
		row := report.Row{What: f.name, Target: f.target, Measured: fmt.Sprintf(f.unit, now.median(f.name))}
		if o.Before != "" {
			row.Measured += fmt.Sprintf("; before: "+f.unit, before.median(f.name))
			row.Ratio = report.Of(now.median(f.name), before.median(f.name))
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// pendingExperiment is one round of [Pending].
type pendingExperiment labExperiment

func (t pendingExperiment) run(ctx context.Context, archive string) (err error) {
	defer func() { err = errors.Join(err, t.lab.stop(context.WithoutCancel(ctx))) }()
	if err := t.lab.start(ctx, archive); err != nil {
		return err
	}
	if err := t.fill(ctx); err != nil {
		return err
	}
	if err := t.atRest(ctx); err != nil {
		return err
	}

	if err := t.lab.deploy(ctx, "web", fmt.Sprint("replicas: ", small), "web"); err != nil {
		return err
	}
	if err := t.lab.first().run(ctx, "wait", "deployment/web"); err != nil {
		return err
	}
	syncs.After(ctx, settleTime)

	const blocked = 4 // the exit code
	return errors.Join(
		t.timeCommand(ctx, whyPending, blocked, "why", "pod/p5-500"),
		t.timeCommand(ctx, whyRunning, 0, "why", "deployment/web"),
		t.timeCommand(ctx, logsRunning, 0, "logs", "deployment/web"),
		t.timeCommand(ctx, listPending, 0, "get", "pods"),
	)
}

func (t pendingExperiment) fill(ctx context.Context) error {
	const pod = "---\nkind: Pod\nname: p%d-%d\nspec: {require: {none: here}, containers: {app: {image: %q}}}\n"
	began := time.Now()
	for file := range 10 {
		var specs strings.Builder
		for i := range 1000 {
			fmt.Fprintf(&specs, pod, file, i, image)
		}
		if _, err := run(ctx, specs.String(), t.lab.first().with("apply", "-f", "-")...); err != nil {
			return err
		}
	}
	t.samples.add(applyTime, time.Since(began).Seconds())
	return nil
}

func (t pendingExperiment) atRest(ctx context.Context) error {
	syncs.After(ctx, releaseTime)
	peers, err := t.lab.peers()
	if err != nil {
		return err
	}

	began, used := time.Now(), cpuTime(peers...)
	syncs.After(ctx, t.rest)
	t.samples.add(pendingCPU, 100*(cpuTime(peers...)-used).Seconds()/time.Since(began).Seconds()/float64(len(peers)))

	for _, pid := range peers {
		status := read("/proc/%d/status", pid)
		t.samples.add(pendingPeak, number(status, "VmHWM:", 1)/1024)
		t.samples.add(pendingMemory, number(status, "VmRSS:", 1)/1024)
		t.samples.add(pendingFiles, number(status, "RssFile:", 1)/1024)
	}
	return ctx.Err()
}

// timeCommand records the milliseconds of several runs of a command. Each must end with exitCode.
func (t pendingExperiment) timeCommand(ctx context.Context, name string, exitCode int, args ...string) error {
	const runs = 15
	for range runs {
		began := time.Now()
		err := t.lab.first().run(ctx, args...)
		t.samples.add(name, 1000*time.Since(began).Seconds())

		exit, exited := errors.AsType[*exec.ExitError](err)
		switch {
		case exited && exit.ExitCode() == exitCode:
		case err != nil:
			return err
		case exitCode != 0:
			return fmt.Errorf("peer %s exited with 0 instead of %d", strings.Join(args, " "), exitCode)
		}
	}
	return nil
}
