package deployment

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// bounds limit how many pods a rollout may add or take out of service.
type bounds struct {
	replicas, surge, unavailable int
}

// boundsOf returns the bounds of a spec with its derived fields. If alone is true, no additional pod can work.
func boundsOf(f api.Fields, alone bool) bounds {
	b := bounds{replicas: int(replicasOf(f)), surge: int(f.Int("spec.surge")), unavailable: int(f.Int("spec.unavailable"))}
	if alone || f.Bool("spec.perMachine") || f.Has(noSpare) {
		b.surge, b.unavailable = 0, max(b.unavailable, 1)+int(f.Int("machines.silent"))
	}
	return b
}

// currentBounds returns the bounds of a deployment's newest revision.
func currentBounds(o *lifecycle.Object) bounds {
	return boundsOf(o.Fields, guardsData(o.Fields, o.Fields) || o.Derived.Has(noSpare))
}

const fieldShareVolumes = "spec.shareVolumes"

// guardsData reports whether the volumes of a template rule out an additional pod. It would begin with empty volumes of its own, or
// be a second writer.
func guardsData(spec, template api.Fields) bool {
	return len(template.Keys("spec.volumes")) > 0 || (pod.HasVolumes(template) && !spec.Bool(fieldShareVolumes))
}

// noSpare is the derived field that says why an additional pod needs a machine of its own. It exists only while there is none.
// A machine that is silent or drained counts, since it may return.
const noSpare = "machines.noSpare"

// deriveSpare adds noSpare. It needs the derived number of replicas.
func deriveSpare(o *lifecycle.Object, v lifecycle.Cluster, children []lifecycle.ChildState, fields api.Fields) {
	if exclusion(o.Fields, o.Fields) == "" || o.Fields.Bool("spec.perMachine") {
		return
	}
	v.Follow(api.Key{Kind: "Machine"})
	if features.Behind(v, features.Orderly) != "" {
		return
	}

	replicas := replicasOf(o.Fields)
	if fields.Has(scaledReplicas) {
		replicas = fields.Int(scaledReplicas)
	}
	reason, taken := "", map[string]bool{}
	for _, c := range children {
		machine := c.Object.Select("status.machine").String("status.machine")
		why := exclusion(o.Fields, c.Object.Fields)
		isAdditional := c.Object.Fields.Int("spec.parent.slot") >= replicas
		if isAdditional && !c.Object.Deleted { // its trial must not pass to a replica because a machine has gone
			return
		}
		if why != "" && machine != "" && !isAdditional {
			reason, taken[machine] = why, true
		}
	}

	isSpare := func(m *lifecycle.Object) bool {
		name := m.Key.Name
		return !taken[name] && v.Belongs(name) && pod.Suits(m, o.Fields) && pod.Barred(v, o.Key.Namespace, o.Fields, name) == ""
	}
	followsVolumes := pod.HasVolumes(o.Fields)
	if reason != "" && (followsVolumes || !slices.ContainsFunc(v.Objects("Machine"), isSpare)) {
		fields[noSpare] = api.Str(reason)
	}
}

// exclusion returns what keeps a pod with one spec from the machine of a pod with another, or "".
func exclusion(spec, other api.Fields) string {
	theirs := pod.HostPorts(other)
	collides := func(p host.HostPort) bool {
		return slices.ContainsFunc(theirs, func(q host.HostPort) bool { return p.Host == q.Host })
	}

	switch {
	case spec.Has("spec.apart") && spec["spec.apart"] == other["spec.apart"]:
		return "spec.apart"
	case slices.ContainsFunc(pod.HostPorts(spec), collides):
		return "a host port"
	case inMachineNetwork(spec) && inMachineNetwork(other):
		return "the machine's network"
	}
	return ""
}

func inMachineNetwork(spec api.Fields) bool {
	return slices.Contains(spec.Strings("spec.host"), "network")
}

// pace implements [lifecycle.Rollout.Pace].
func pace(f api.Fields) string {
	b := boundsOf(f, guardsData(f, f))
	switch percent := f.Int(FieldPercent); {
	case f.Bool(FieldPaused):
		return "no pod changes while the rollout is paused"
	case percent < 100:
		return fmt.Sprintf("the rollout stops at %d%%", percent)
	case f.Has(noSpare) && f.Int("spec.surge") > 0 && !guardsData(f, f):
		return fmt.Sprintf("%d at a time may be unavailable; with %s, no machine is left for the surge", b.unavailable, f.String(noSpare))
	case b.surge == 0:
		return fmt.Sprintf("%d at a time may be unavailable", b.unavailable)
	}
	return fmt.Sprintf("%d more may run meanwhile, and %d may be unavailable", b.surge, b.unavailable)
}
