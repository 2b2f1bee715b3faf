package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/oci"
	"starling.dev/starling/peer"
)

// volumePatience is how long a check waits for the disks of volumes. Somebody may be waiting for `peer why`.
const volumePatience = time.Second

// containerChecks reads the kernel's data on this machine's containers and volumes. It does not call containerd.
type containerChecks struct{ d *Daemon }

// limits checks the kernel's counters of containers, and those of their connections.
func (k containerChecks) limits() observe.Check {
	limits := &checks.Limits{Now: time.Now, Sleep: time.Sleep}
	unanswered := &checks.Unanswered{Now: time.Now, Subnets: k.subnets}
	return observe.Check{Name: "the limits of containers", Every: 30 * time.Second, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, err := k.running(ctx)
		if err != nil {
			return nil, err
		}

		unanswered.Directory = k.d.follower.Directory()
		return slices.Concat(limits.Check(containers), unanswered.Check(containers)), nil
	}}
}

func (k containerChecks) volumes(name string, every time.Duration, volumes *checks.Volumes) observe.Check {
	return observe.Check{Name: name, Every: every, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, noContainers := k.running(ctx)
		held, noVolumes := k.held(ctx)
		if err := errors.Join(noContainers, noVolumes); err != nil {
			return nil, err
		}

		ctx, cancel := context.WithTimeout(ctx, volumePatience)
		defer cancel()
		return volumes.Check(ctx, held, containers)
	}}
}

func (k containerChecks) directories() observe.Check {
	directories := &checks.Directories{Now: time.Now}
	return observe.Check{Name: "the mounted directories", Every: time.Minute, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, err := k.running(ctx)
		if err != nil {
			return nil, err
		}

		ctx, cancel := context.WithTimeout(ctx, volumePatience)
		defer cancel()
		directories.Self = k.d.home.selfKey().Name
		return directories.Check(ctx, containers), nil
	}}
}

// running returns the containers that run on this machine, according to the status of their pods.
func (k containerChecks) running(ctx context.Context) ([]checks.Container, error) {
	var list []checks.Container
	if err := k.eachStarted(ctx, func(o *lifecycle.Object) { list = append(list, k.containersOf(ctx, o)...) }); err != nil {
		return nil, err
	}
	return list, nil
}

// eachStarted visits the pods whose containers this machine has started, between two turns of the core.
func (k containerChecks) eachStarted(ctx context.Context, visit func(*lifecycle.Object)) error {
	return k.d.core.Query(ctx, func(c *peer.Core) {
		cluster := c.Cluster(nil)
		for _, key := range c.Placed() {
			if o, ok := cluster.Object(key); ok && o.Results["container"].Executor == c.Self().Name {
				visit(o)
			}
		}
	})
}

func (k containerChecks) containersOf(ctx context.Context, o *lifecycle.Object) (list []checks.Container) {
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
			Namespace: k.d.cfg.Namespace, PodID: o.ID, Container: name, ID: status.String(is + ".id"), PID: int(status.Int(is + ".pid")),
			Reaper: spec.Bool(wants+".reaper") || spec.Has(wants+".stdin"),
		}.Current(k.d.runtime)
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
			Overran:  func() (time.Time, time.Duration) { return r.Overran(k.d.runtime) },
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

// held returns the volumes whose home is this machine.
func (k containerChecks) held(ctx context.Context) ([]checks.Volume, error) {
	var list []checks.Volume
	err := k.d.core.Query(ctx, func(c *peer.Core) {
		cluster := c.Cluster(nil)
		for _, o := range cluster.Objects("Volume") {
			v := volume.In(cluster, o)
			if o.Deleted || !v.Held() || v.Claim.Machine != c.Self().Name {
				continue
			}

			list = append(list, checks.Volume{
				Key: v.Key, Owner: o.Fields.String(volume.FieldOwner), Size: v.Size, Full: o.Results["limit"].Code == api.VolumeFull,
				Version: v.Version(),
				Usage: func() (checks.Usage, error) {
					usage, err := k.d.volumes.Usage(v.Key, v.Version(), v.Size)
					return checks.Usage(usage), err
				},
			})
		}
	})
	if err != nil {
		return nil, err
	}
	return list, nil
}
