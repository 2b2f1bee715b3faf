package daemon

import (
	"context"
	"errors"
	"io"
	"time"

	"starling.dev/starling/daemon/internal/probes"
	"starling.dev/starling/daemon/internal/sleep"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/mask"
	"starling.dev/starling/netstack"
	"starling.dev/starling/oci"
)

var errAsleep = errors.New("the pod is asleep")

// newProberAndSleeper builds two tasks that need each other: a sleeping pod gets no probes, and a waking one waits for them.
func newProberAndSleeper(d *Daemon) (prober *probes.Prober, sleeper *sleep.Sleeper) {
	masks := mask.Source{Core: d.core, Value: d.secrets.stored}
	prober = probes.New(probes.Config{
		Core: d.core, Dial: serverNetwork{d}.dialQuietly, Exec: d.runtime.Exec, Condemn: d.runtime.Condemn,
		Runtime: d.facts.Runtime, Declared: d.runtime.Declared, Mask: masks.Of, Log: d.cfg.Logger.With("part", "probes"),
		Sleep: func(podID string, sidecars bool) probes.Sleep {
			state := sleeper.State(podID)
			return probes.Sleep{Unknown: !state.Found, Stopped: !state.Runs(sidecars), Wakes: state.Wakes}
		},
	})

	sleeper = sleep.New(sleep.Config{
		Core: d.core, Containers: oci.NewSuspender(d.runtime), Probe: prober.Passes, Log: d.cfg.Logger.With("part", "sleep"),
		Network: func(podID string) (namespace, link string) {
			return d.network.NamespacePath(podID), netstack.HostLink(d.cfg.Namespace, podID)
		},
	})
	return prober, sleeper
}

// output is the type of [checks.Container.Output].
type output = func(after checks.LogMark, each func(time.Time, string)) checks.LogMark

// outputSince leaves out the lines from before a container woke. A complaint that it has at each start is no repeated error.
func outputSince(woke time.Time, all output) output {
	return func(after checks.LogMark, each func(time.Time, string)) checks.LogMark {
		return all(after, func(at time.Time, line string) {
			if !at.Before(woke) {
				each(at, line)
			}
		})
	}
}

// The calls below wake a pod, and keep it awake until their request ends. They don't wait for its ports and probes, so that a person
// can look into a pod that does not get that far.

func (r serverRuntime) Exec(ctx context.Context, podID, container string, e oci.ExecSpec) (uint32, error) {
	if err := r.sleeper.KeepRunning(ctx, podID, container); err != nil {
		return 0, err
	}
	return r.Runtime.Exec(ctx, podID, container, e)
}

func (r serverRuntime) ReadFiles(ctx context.Context, podID, container, path string, w io.Writer) error {
	if err := r.sleeper.KeepRunning(ctx, podID, container); err != nil {
		return err
	}
	return r.Runtime.ReadFiles(ctx, podID, container, path, w)
}

func (r serverRuntime) WriteFiles(ctx context.Context, podID, container, path string, archive io.Reader) error {
	if err := r.sleeper.KeepRunning(ctx, podID, container); err != nil {
		return err
	}
	return r.Runtime.WriteFiles(ctx, podID, container, path, archive)
}
