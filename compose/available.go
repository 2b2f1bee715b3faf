package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
	"starling.dev/starling/sched/device"
)

// fitDevices leaves out the CDI devices with which a service would be refused, or have no machine. Most such services can do without a GPU.
func (p *Project) fitDevices(ctx context.Context, c Cluster) error {
	for _, key := range p.Keys() {
		f := p.Objects[key]
		requests := cdiRequests(f)
		if len(requests) == 0 {
			continue
		}

		why, err := whyUnavailable(ctx, c, key, f)
		if err != nil {
			return err
		}
		if why != "" {
			maps.DeleteFunc(f, func(path, _ string) bool { return api.Match("spec.containers.*.cdi", path) })
			p.Omitted = append(p.Omitted, fmt.Sprintf("services.%s: it runs without %s, since %s", key.Name, strings.Join(requests, ", "), why))
		}
	}
	return nil
}

func cdiRequests(f api.Fields) (list []string) {
	for _, name := range f.Keys("spec.containers") {
		list = append(list, f.Strings(api.Child("spec.containers", name)+".cdi")...)
	}
	return unique(list)
}

// whyUnavailable returns why a workload can't have its CDI devices, with the remedy, or "".
func whyUnavailable(ctx context.Context, c Cluster, key api.Key, f api.Fields) (string, error) {
	machines, err := allowedMachines(ctx, c, key, f)
	if err != nil {
		return "", err
	}
	lacking := map[string]error{}
	for name, status := range machines {
		if _, err := device.Resolve(cdiRequests(f), status.Strings(device.FieldCDI)); err != nil {
			lacking[name] = err
		}
	}
	if len(lacking) == len(machines) {
		return "no machine for it has that, or only a drained one; put the vendor's CDI file into /etc/cdi, and apply again", nil
	}
	if allowed, err := can(ctx, c, &apiv1.CanRequest{Right: "privileged"}); err != nil || !allowed {
		return "devices take the role privileged", err
	}

	needed, err := fixedMachines(ctx, c, key, f)
	for _, name := range slices.Sorted(maps.Keys(lacking)) {
		if f.Bool("spec.perMachine") || slices.Contains(needed, name) {
			return fmt.Sprintf("its machine %s %v; choose another one with a constraint", name, lacking[name]), err
		}
	}
	return "", err
}

// can reports whether the caller has a right. A cluster that can't be asked has no roles.
func can(ctx context.Context, c Cluster, right *apiv1.CanRequest) (bool, error) {
	roles, ok := c.(interface {
		Can(context.Context, *apiv1.CanRequest) (*apiv1.CanResponse, error)
	})
	if !ok {
		return true, nil
	}
	got, err := roles.Can(ctx, right)
	return got.GetAllowed(), err
}

// allowedMachines returns the status of each machine whose labels suit a workload and its namespace, by name. A drained one counts
// only for a workload that has CDI devices already, so that maintenance does not take them away.
func allowedMachines(ctx context.Context, c Cluster, key api.Key, f api.Fields) (map[string]api.Fields, error) {
	all, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	if err != nil {
		return nil, err
	}
	deployed, err := get(ctx, c, key)
	if err != nil {
		return nil, err
	}
	limits, _ := get(ctx, c, namespace.Key(key.Namespace)) // an older cluster lacks the kind
	required := api.Fields(limits.GetFields()).Map(selector.FieldRequire)

	machines := map[string]api.Fields{}
	for _, m := range all.GetObjects() {
		o := &lifecycle.Object{Key: api.Key{Name: m.GetKey().GetName()}, Fields: m.GetFields()}
		o.Results = map[string]lifecycle.Result{"inventory": {Outputs: m.GetStatus()}} // it has the processor
		if o.Fields.String("lifecycle.target") == api.TargetDrained && len(cdiRequests(deployed.GetFields())) == 0 {
			continue
		}
		labelled := sched.Machine{Name: o.Key.Name, Labels: o.Fields.Map("spec.labels")}
		if !m.GetDeleting() && pod.Suits(o, f) && labelled.Mismatch(required, nil) == "" {
			machines[o.Key.Name] = m.GetStatus()
		}
	}
	return machines, nil
}

// fixedMachines returns the machines on which a workload runs without CDI devices, and which it should not leave just for these:
// it has data there, or its replicas may need a machine each.
func fixedMachines(ctx context.Context, c Cluster, key api.Key, f api.Fields) (names []string, err error) {
	mountsMachine := slices.ContainsFunc(f.Paths(), func(path string) bool { return api.Match("spec.containers.*.mounts.*.machine", path) })
	if !mountsMachine && !pod.HasVolumes(f) && f.Int("spec.replicas") <= 1 {
		return nil, nil
	}

	pods, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Pod", Namespace: key.Namespace, Parent: key.String()})
	for _, o := range pods.GetObjects() {
		spec := api.Fields(o.GetFields())
		if !o.GetDeleting() && spec.String("spec.parent.object") == key.String() && len(cdiRequests(spec)) == 0 {
			names = append(names, api.Fields(o.GetStatus()).String("status.machine"))
		}
	}
	return names, err
}
