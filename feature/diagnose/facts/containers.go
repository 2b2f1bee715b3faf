package facts

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/diagnose/facts/quote"
	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/vault/mask"
)

// Containers reads the kernel's data on this machine's containers. It does not call containerd.
type Containers struct {
	Core      *peer.Driver
	Runtime   *oci.Runtime
	Namespace string // of containerd
	Data      *datadir.Watched
	Masks     *mask.Source
	Directory *service.Directory
	Cluster   netip.Prefix
	Log       *slog.Logger
}

// runningContainer is a container that runs on this machine, according to the status of its pod.
type runningContainer struct {
	// Snapshot has only the parts that follow from the pod.
	container.Snapshot
	// process changes at each restart and at each wake.
	process  oci.Running
	restarts int64
	setup    pod.Setup
	volumes  []pod.VolumeMount
	// batch says that it is meant to end, and sandboxed that the kernel shows only the process of its sandbox.
	batch, sandboxed bool
	// ownsNetwork says that it stands for the network namespace of its pod. At most one container of a pod does.
	ownsNetwork bool
	// confidential says that its output may contain secrets.
	confidential bool
}

func (k *Containers) running(ctx context.Context) ([]runningContainer, error) {
	var list []runningContainer
	if err := k.eachStarted(ctx, func(o *lifecycle.Object) { list = append(list, k.containersOf(o)...) }); err != nil {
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

func (k *Containers) containersOf(o *lifecycle.Object) (list []runningContainer) {
	spec, status := o.Fields, o.Results["container"].Outputs
	runtime, networkOwned := spec.String("spec.runtime"), false
	for _, name := range status.Keys("status.containers") {
		is, wants := api.Child("status.containers", name), api.Child("spec.containers", name)
		process, woke, runs := oci.Running{
			Namespace: k.Namespace, PodID: o.ID, Container: name, ID: status.String(is + ".id"), PID: int(status.Int(is + ".pid")),
			Reaper: spec.Bool(wants+".reaper") || spec.Has(wants+".stdin"),
		}.Current(k.Runtime)
		if !runs || !status.Has(is+".pid") {
			continue
		}

		c := runningContainer{
			Snapshot: container.Snapshot{
				Ref: containerRef(o, name), Age: time.Since(cmp.Or(woke, status.Time(is+".started"))),
				CPU: spec.CPU(wants + ".resources.cpu"), Memory: spec.Bytes(wants + ".resources.memory"),
				Job: spec.Has(pod.FieldTicket) && !spec.Has(wants+".role"), Init: spec.String(wants+".role") == "init",
			},
			process: process, restarts: status.Int(is + ".restarts"),
			setup: pod.SetupOf(o, name), volumes: pod.WritableVolumes(o.Key, spec, name), confidential: pod.Confidential(spec, status),
			batch: pod.Restart(spec, name) != host.RestartAlways, sandboxed: runtime == "runsc" || runtime == "kata",
		}
		if !networkOwned && !c.sandboxed && !c.setup.HostNetwork && !spec.Bool(wants+".security.noNetwork") {
			c.ownsNetwork, networkOwned = true, true
		}
		list = append(list, c)
	}

	if len(list) == 1 {
		list[0].Alone = true
	}
	return list
}

func containerRef(o *lifecycle.Object, name string) container.Ref {
	return container.Ref{Pod: o.Key, Owner: pod.Owner(o), Name: name}
}

// maskOf returns the mask for a pod's output. It reads the secrets at its first use, which must be outside of the core's turn.
func (k *Containers) maskOf(ctx context.Context, key api.Key, id string, confidential bool) quote.Mask {
	secrets := sync.OnceValues(func() (mask.Mask, bool) { return k.Masks.Of(ctx, key, id) })
	return func(lines []string) []string {
		if m, ok := secrets(); ok || !confidential {
			return m.Lines(lines)
		}
		return nil
	}
}
