package pod

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// FieldSleep is how long a pod may be without traffic before its machine stops its containers. No step reads it.
const FieldSleep = "spec.sleep"

const minSleep, maxSleep = time.Second, 30 * 24 * time.Hour

var sleepFields = []api.Field{
	{Path: FieldSleep, Type: api.TypeDuration, Computed: "never",
		Doc: "How long the pod may be without an incoming TCP connection before its containers are stopped. " +
			"It stays ready and keeps its address, its files and its reservations. The next connection waits while they start again. It " +
			"waits for at most 2m, and a site's request for 1m or its longer timeout. Init containers don't run again. The commands " +
			"exec, cp and forward also wake the pod, as do a restart, a move, and the start of a pod that depends on it. Probes, UDP, " +
			"logs and backups don't, and nothing does while its machine's peer is down. A pod stays awake while it is not ready, " +
			"listens on no TCP port, or shares a volume that fails over. Sleep rules out the machine's network, network.interfaces, " +
			"failover, runsc and kata. It needs the kernel modules nft_log, nfnetlink_log and tcp_diag."},
}

// The codes of the findings that a pod's machine has about its sleep.
const (
	Asleep      = "Asleep"
	KeptAwake   = "KeptAwake"
	SleepFailed = "SleepFailed"
	WakeSlow    = "WakeSlow"
)

var sleepDocs = []finding.Doc{
	{Code: Asleep, Means: "The pod's containers are stopped for lack of traffic. The next TCP connection starts them."},
	{Code: KeptAwake, Means: "The pod has had no new connection for the time of spec.sleep, but one is open, or it listens on no port."},
	{Code: SleepFailed, Means: "The pod's machine can't put it to sleep, or can't wake it."},
	{Code: WakeSlow, Means: "Connections wait for a pod that began to wake more than 10 seconds ago. Only `why` shows that."},
}

// SleepsAfter returns how long a pod may be without traffic, or 0 if it never sleeps. A pod that shares a leased volume doesn't,
// because only its step may start it under the lease.
func SleepsAfter(o *lifecycle.Object) time.Duration {
	if reported(o).HasFence() {
		return 0
	}
	return fields.PodSpec(o.Fields).Sleep()
}

// HasSidecars reports whether a spec has a container with the role sidecar.
func HasSidecars(f api.Fields) bool {
	return slices.ContainsFunc(containersOf(f).Keys(), func(name string) bool { return IsSidecar(f, name) })
}

// IsSidecar reports whether a container of a spec has the role sidecar.
func IsSidecar(f api.Fields, container string) bool { return roleOf(f, container) == host.RoleSidecar }

// wakeDependencies waits until the pods that a starting pod requires are awake. To the step objects, they were ready all along.
func wakeDependencies(ctx context.Context, h host.Host, in lifecycle.Inputs) {
	starts := !in.Done && !in.Fields.Has(volume.DerivedRestore)
	if starts {
		h.WakeDependencies(ctx, in.Key)
	}
}

func sleepRules(f api.Fields, add api.Report) {
	if !fields.PodSpec(f).HasSleep() {
		return
	}

	add.DurationRange(f, FieldSleep, minSleep, maxSleep)
	switch runtime := fields.PodSpec(f).Runtime(); {
	case shares(f, "network"):
		add(FieldSleep, "a pod in its machine's network has no address at which a connection could wait; leave one of the two out")
	case fields.PodSpecNetwork(f).Interfaces().Len() > 0:
		add(FieldSleep, "connections can't wait at the interfaces of spec.network.interfaces; leave one of the two out")
	case runtime == "runsc" || runtime == "kata":
		add(FieldSleep, "the machine can't see the connections of a pod with runtime: %s; leave one of the two out", runtime)
	case fields.PodSpec(f).OnLoss() == LossFailover:
		add(FieldSleep, "a pod with onLoss: failover runs under a lease, and can't sleep; write onLoss: wait, or leave sleep out")
	}
}
