package facts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/mask"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/datadir"
	"starling.dev/starling/peer"
)

// Containers reads the kernel's data on this machine's containers. It does not call containerd.
type Containers struct {
	Core      *peer.Driver
	Runtime   *oci.Runtime
	Namespace string // of containerd
	Data      *datadir.Watched
	Masks     mask.Source
	Directory *service.Directory
	Cluster   netip.Prefix
	Log       *slog.Logger
}

// limits checks the kernel's counters of containers, and those of their connections.
func (k *Containers) limits(subnets func() []checks.Subnet) observe.Check {
	limits := &checks.Limits{Now: time.Now, Sleep: time.Sleep}
	unanswered := &checks.Unanswered{Now: time.Now, Subnets: subnets}
	return observe.Check{Name: "the limits of containers", Every: 30 * time.Second, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, err := k.running(ctx)
		if err != nil {
			return nil, err
		}

		unanswered.Directory = k.Directory
		return slices.Concat(limits.Check(containers), unanswered.Check(containers)), nil
	}}
}

// running returns the containers that run on this machine, according to the status of their pods.
func (k *Containers) running(ctx context.Context) ([]checks.Container, error) {
	var list []checks.Container
	if err := k.eachStarted(ctx, func(o *lifecycle.Object) { list = append(list, k.containersOf(ctx, o)...) }); err != nil {
		return nil, err
	}
	return list, nil
}

// eachStarted visits the pods whose containers this machine has started, between two turns of the core.
func (k *Containers) eachStarted(ctx context.Context, visit func(*lifecycle.Object)) error {
	return k.Core.Query(ctx, func(c *peer.Core) {
		cluster := c.Cluster(nil)
		for _, key := range c.Placed() {
			if o, ok := cluster.Object(key); ok && o.Results["container"].Executor == c.Self().Name {
				visit(o)
			}
		}
	})
}

func (k *Containers) containersOf(ctx context.Context, o *lifecycle.Object) (list []checks.Container) {
	spec, status := o.Fields, o.Results["container"].Outputs
	runtime := spec.String("spec.runtime")
	sandboxed := runtime == "runsc" || runtime == "kata" // the process is that of the sandbox
	masked := k.maskOf(ctx, o.Key, o.ID, pod.Confidential(spec, status))
	for _, name := range status.Keys("status.containers") {
		is, wants := api.Child("status.containers", name), api.Child("spec.containers", name)
		if !status.Has(is + ".pid") {
			continue
		}

		r, woke, runs := oci.Running{
			Namespace: k.Namespace, PodID: o.ID, Container: name, ID: status.String(is + ".id"), PID: int(status.Int(is + ".pid")),
			Reaper: spec.Bool(wants+".reaper") || spec.Has(wants+".stdin"),
		}.Current(k.Runtime)
		if !runs {
			continue
		}

		c := checks.Container{
			Pod: o.Key, Owner: pod.Owner(o),
			Name: name, ID: r.ID, Started: status.Time(is + ".started"), Restarts: status.Int(is + ".restarts"),
			CPU: spec.CPU(wants + ".resources.cpu"), Memory: spec.Bytes(wants + ".resources.memory"),
			Batch: pod.Restart(spec, name) != host.RestartAlways, Job: spec.Has(pod.FieldTicket) && !spec.Has(wants+".role"),
			Init: spec.String(wants+".role") == "init", Mounts: pod.WritableVolumes(o.Key, spec, name),
			Counters: func() (checks.Counters, error) {
				counters, err := r.Counters()
				return checks.Counters(counters), err
			},
			Program: func() (checks.Program, error) {
				if sandboxed {
					return checks.Program{}, errors.ErrUnsupported
				}
				program, err := r.Program()
				return checks.Program(program), err
			},
			Overran:  func() (time.Time, time.Duration) { return r.Overran(k.Runtime) },
			LayerDir: r.LayerDir, Setup: pod.SetupOf(o, name), Output: k.outputOf(r), Mask: masked, WorkDir: spec.String(wants + ".workdir"),
		}
		if !woke.IsZero() { // to the checks, each wake is a new run
			c.ID, c.Started, c.Output = fmt.Sprint(c.ID, " ", r.PID), woke, outputSince(woke, c.Output)
		}
		c.Values, c.OpenedFiles = k.valuesOf(c.Setup.Data), k.openedFilesOf(c.Setup.Data)
		if !sandboxed {
			c.Inside = inside{r}
		}
		if !sandboxed && !c.Setup.HostNetwork && !spec.Bool(wants+".security.noNetwork") && !countsOverflows(list) {
			network := podTCP{r.PID, sync.OnceValue(r.TCPCounters)}
			c.Overflows, c.Dialing = network.overflows, network
		}
		list = append(list, c)
	}

	if len(list) == 1 {
		list[0].Alone = true
	}
	return list
}

// countsOverflows reports whether one of a pod's containers stands for the network namespace that they share.
func countsOverflows(list []checks.Container) bool {
	return slices.ContainsFunc(list, func(c checks.Container) bool { return c.Overflows != nil })
}

// inside implements [checks.Inside].
type inside struct{ r oci.Running }

func (i inside) Descriptors() checks.Descriptors { return checks.Descriptors(i.r.Descriptors()) }
func (i inside) Tmpfs(path string) checks.Space  { return checks.Space(i.r.Tmpfs(path)) }
func (i inside) Hidden(path string) []string     { return i.r.Hidden(path) }
func (i inside) Overridden(path string) []string { return i.r.Overridden(path) }
func (i inside) Programs() []string              { return i.r.Programs() }

// podTCP implements [checks.Dialing]. It lasts for one check, and reads the counters once.
type podTCP struct {
	pid      int
	counters func() oci.TCPCounters
}

func (n podTCP) overflows() uint64            { return n.counters().ListenOverflows }
func (n podTCP) RepeatedSYNs() uint64         { return n.counters().RepeatedSYNs }
func (n podTCP) Unanswered() []netip.AddrPort { return linux.Unanswered(n.pid) }
