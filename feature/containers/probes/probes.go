package probes

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/vault/mask"
)

// Config configures a [Prober].
type Config struct {
	Core *peer.Driver
	// Dial opens a connection to a port of a pod on this machine.
	Dial func(ctx context.Context, podID string, port uint16) (net.Conn, error)
	// OpenPorts returns the ports at which such a pod can be reached.
	OpenPorts func(podID string, withUDP bool) ([]uint16, error)
	// Exec runs a command in a container, and returns its exit code.
	Exec func(ctx context.Context, podID, container string, spec oci.ExecSpec) (uint32, error)
	// Runtime returns the state of the container runtime, which Exec needs.
	Runtime func(context.Context) (host.RuntimeFacts, error)
	// Declared returns the declarations of a container's image.
	Declared func(ctx context.Context, id string) (host.Declared, error)
	// Condemn marks a container, so that its step replaces it.
	Condemn func(ctx context.Context, podID, container string) error
	// Mask returns the mask for a pod that uses secrets, or false if its output must be withheld.
	Mask func(ctx context.Context, key api.Key, podID string) (mask.Mask, bool)
	// Sleep returns the sleep of a pod's sidecars, or of its other containers. Optional.
	Sleep func(podID string, sidecars bool) Sleep
	// Freezes returns the freezes of a leased pod. Optional.
	Freezes func(podID string) oci.Freezes
	Log     *slog.Logger
}

// Sleep is the sleep state of some containers of a pod.
type Sleep struct {
	// Unknown is true until the peer has looked whether the pod sleeps. It only counts for a pod that may sleep.
	Unknown bool
	// Stopped is true while the containers don't run.
	Stopped bool
	// Wakes counts how often they have been started again.
	Wakes int
}

// Prober runs the probes of this machine's containers. The answers stay here; the core learns only when a
// container's health changes.
type Prober struct{ cfg Config }

// New returns a prober. It starts nothing.
func New(cfg Config) *Prober {
	if cfg.Sleep == nil {
		cfg.Sleep = func(string, bool) Sleep { return Sleep{} }
	}
	if cfg.Freezes == nil {
		cfg.Freezes = func(string) oci.Freezes { return oci.Freezes{} }
	}
	return &Prober{cfg}
}

// watch is one run of a container that has probes.
type watch struct {
	key        api.Key
	id         string
	container  string
	probes     []pod.Probe
	generation string
	secret     bool // see [pod.Confidential]
	sidecar    bool
	runtimeID  string
	maySleep   bool
	wakes      int // see [Sleep]
}

// name identifies a watch. Another run or other probes start a new watch.
func (w watch) name() string {
	return fmt.Sprint(w.id, w.container, w.generation, w.probes, w.sidecar, w.maySleep, w.wakes)
}

// requery is how often the core is queried if it reports no turn.
const requery = 2 * time.Second

// Run probes the containers that run here until the context ends.
func (p *Prober) Run(ctx context.Context) error {
	running := map[string]context.CancelFunc{}
	var watches sync.WaitGroup
	defer watches.Wait()
	for {
		turned := p.cfg.Core.TurnedHere()
		if wanted, err := p.wanted(ctx); err == nil {
			p.follow(ctx, running, wanted, &watches)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-turned:
		case <-syncs.AtTick(requery): // a rebuilt core doesn't report a turn
		}
	}
}

func (p *Prober) String() string { return "probes" }

func (p *Prober) follow(
	ctx context.Context, running map[string]context.CancelFunc, wanted map[string]func(context.Context), watches *sync.WaitGroup,
) {
	for name, cancel := range running {
		if _, ok := wanted[name]; !ok {
			cancel()
			delete(running, name)
		}
	}
	for name, watch := range wanted {
		if _, ok := running[name]; ok {
			continue
		}
		one, cancel := context.WithCancel(ctx)
		running[name] = cancel
		watches.Go(func() { watch(one) })
	}
}

// wanted returns, by name, the watches of the containers that run here and have probes or ports.
func (p *Prober) wanted(ctx context.Context) (map[string]func(context.Context), error) {
	list := map[string]func(context.Context){}
	return list, p.cfg.Core.Query(ctx, func(c *peer.Core) {
		for _, o := range c.Here() {
			p.addPortWatch(list, o)
			for _, w := range watchesOf(o) {
				sleep := p.cfg.Sleep(o.ID, w.sidecar)
				if sleep.Stopped {
					continue // it stays as ready as it was
				}

				w.wakes = sleep.Wakes
				list[w.name()] = func(ctx context.Context) { p.watch(ctx, w) }
			}
		}
	})
}

func watchesOf(o *lifecycle.Object) (list []watch) {
	if o.Deleted {
		return nil
	}
	var status api.Fields
	for _, c := range o.Fields.Keys("spec.containers") {
		probes := pod.Probes(o.Fields, c)
		if len(probes) == 0 {
			continue
		}
		if status == nil {
			status = o.Status()
		}
		if at := api.Child("status.containers", c); status.Int(at+".pid") != 0 {
			sidecar := o.Fields.String(api.Child("spec.containers", c)+".role") == host.RoleSidecar
			list = append(list, watch{
				key: o.Key, id: o.ID, container: c, probes: probes, generation: pod.Generation(status, c),
				secret: pod.Confidential(o.Fields, status), sidecar: sidecar, runtimeID: status.String(at + ".id"),
				maySleep: pod.SleepsAfter(o) > 0,
			})
		}
	}
	return list
}

// sleepUnknown is the pause between two looks at a pod whose sleep is not known yet.
const sleepUnknown = 20 * time.Millisecond

// awaitAwake waits until it is known whether a container sleeps, and reports whether it runs.
func (p *Prober) awaitAwake(ctx context.Context, w watch) bool {
	for w.maySleep && p.cfg.Sleep(w.id, w.sidecar).Unknown {
		if !syncs.After(ctx, sleepUnknown) {
			return false
		}
	}
	return !p.slept(w)
}

// slept reports whether a container has been stopped for its pod's sleep since the watch began.
func (p *Prober) slept(w watch) bool {
	sleep := p.cfg.Sleep(w.id, w.sidecar)
	return sleep.Stopped || sleep.Wakes != w.wakes
}

// watch probes one run of a container until the context ends or the container is condemned.
func (p *Prober) watch(ctx context.Context, w watch) {
	if !p.awaitAwake(ctx, w) {
		return
	}

	probesID := pod.ProbesID(w.probes) // as the spec has them
	for slices.ContainsFunc(w.probes, needsImage) {
		d, err := p.cfg.Declared(ctx, w.runtimeID)
		if err == nil {
			for i, probe := range w.probes {
				w.probes[i] = probe.With(d.Healthcheck)
			}
			if undecided := pod.StartTime(w.probes); undecided > 0 && len(d.Healthcheck.Test) > 1 {
				health := pod.Health{Generation: w.generation, Undecided: undecided}
				p.cfg.Core.Post(ctx, engine.Probed{Key: w.key, ID: w.id, Container: w.container, Health: health})
			}
			break
		}
		if !syncs.After(ctx, requery) {
			return
		}
		p.cfg.Log.Warn("can't read the health check of an image", "object", w.key, "error", err)
	}
	pulse, health := pod.NewPulse(w.container, w.probes, time.Now()), pod.Health{Generation: w.generation}
	for {
		probe, at, ok := pulse.Next()
		if !ok || !syncs.After(ctx, time.Until(at)) {
			return
		}
		err := p.askThawed(ctx, w, probe)
		if ctx.Err() != nil || p.slept(w) {
			return // the answer may be that of a container that was stopped
		}
		now := time.Now()
		report, news := pulse.Note(probe.Name, now, err)
		if health.Passed == "" && pulse.Passing() {
			health.Passed, news = probesID, true
		}
		if !news {
			continue
		}
		health.Report = report
		p.cfg.Core.Post(ctx, engine.Probed{Key: w.key, ID: w.id, Container: w.container, Health: health})
		if report.Ready && w.sidecar { // other containers may wait for it
			p.cfg.Core.Post(ctx, engine.Again{Key: w.key, ID: w.id, Step: "container"})
		}
		if report.Dead {
			p.end(ctx, w, report, now)
		}
	}
}

// thawPoll is the pause between two looks at a frozen pod.
const thawPoll = 100 * time.Millisecond

// askThawed runs a probe. If it fails because the pod is frozen meanwhile, it runs again after the thaw.
func (p *Prober) askThawed(ctx context.Context, w watch, probe pod.Probe) error {
	for {
		began := oci.BootTime()
		err := p.ask(ctx, w, probe)
		if err == nil || !p.cfg.Freezes(w.id).FrozenAfter(began) {
			return err
		}

		for p.cfg.Freezes(w.id).IsFrozen() {
			if !syncs.After(ctx, thawPoll) {
				return ctx.Err()
			}
		}
	}
}

func needsImage(probe pod.Probe) bool { return probe.Image != "" || len(probe.Inherit) > 0 }

// Passes runs the startup and readiness probes of a pod's sidecars, or of its other containers, once. It returns the first bad
// answer, and reports nothing to the core.
func (p *Prober) Passes(ctx context.Context, o *lifecycle.Object, sidecars bool) error {
	for _, w := range watchesOf(o) {
		for _, probe := range w.probes {
			if w.sidecar != sidecars || probe.Name == pod.ProbeLiveness {
				continue
			}

			if needsImage(probe) {
				d, err := p.cfg.Declared(ctx, w.runtimeID)
				if err != nil {
					return err
				}
				probe = probe.With(d.Healthcheck)
			}
			if err := p.ask(ctx, w, probe); err != nil {
				return fmt.Errorf("the %s probe of container %s fails: %w", probe.Name, w.container, err)
			}
		}
	}
	return nil
}

// condemnAgain is the pause before condemning a container is retried.
const condemnAgain = time.Second

// end replaces a dead container: it condemns the container and makes its step fail.
func (p *Prober) end(ctx context.Context, w watch, r pod.Report, at time.Time) {
	for {
		err := p.cfg.Condemn(ctx, w.id, w.container)
		if err == nil {
			break
		}
		p.cfg.Log.Warn("can't stop a container whose probe failed", "object", w.key, "error", err)
		if !syncs.After(ctx, condemnAgain) {
			return
		}
	}
	p.cfg.Core.Post(ctx, engine.Lost{Key: w.key, ID: w.id, Step: "container", At: at, Code: r.Code, Message: r.Message})
}
