package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack"
)

const localhost = "127.0.0.1"

// publishOnLoopback converts the ports that are bound to 127.0.0.1. It returns the targets in long runs, which stay closed.
func publishOnLoopback(s *service, ports []types.ServicePortConfig) (closed []int) {
	var targets []int
	for _, p := range ports {
		targets = append(targets, int(p.Target))
	}
	slices.Sort(targets)

	for targets = slices.Compact(targets); len(targets) > 0; {
		n := rangeLength(targets)
		if n > 1 {
			closed = append(closed, targets[:n]...)
		}
		targets = targets[n:]
	}

	for _, p := range ports {
		if _, inRun := slices.BinarySearch(closed, int(p.Target)); inRun {
			continue
		}
		if reason := openOnLoopback(s, p); reason != "" {
			s.omit("ports", "port %d is not published on %s, since %s; use `peer forward`", p.Target, localhost, reason)
		}
	}
	return closed
}

// openOnLoopback converts one such port, or returns why it can't.
func openOnLoopback(s *service, p types.ServicePortConfig) (reason string) {
	at := app + "loopbackPorts." + s.listen(int(p.Target))
	m, numbered := mappingOf(p)

	switch {
	case !numbered:
		return "the file names no single port there"
	case s.job:
		return "the service is a job"
	case s.out.Int("spec.replicas") > 1:
		return "only one of the replicas on a machine could have it"
	case s.out[at] == api.Int(m.host): // for the other protocol
	case s.out.Has(at):
		return fmt.Sprintf("it has port %s there already, and can't have %d too", s.out[at], m.host)
	case slices.Contains(s.loopback, m.host):
		return fmt.Sprintf("the project uses %d twice", m.host)
	default:
		s.out[at], s.loopback = api.Int(m.host), append(s.loopback, m.host)
	}
	return ""
}

// yieldLoopbackPorts leaves out the ports at 127.0.0.1 that clash with the cluster, a published port, or another project. The pod's
// machine sees to the clashes that remain, such as with its programs.
func (p *Project) yieldLoopbackPorts(ctx context.Context, c Cluster) error {
	workloads := slices.DeleteFunc(p.Keys(), func(key api.Key) bool { return len(pod.LoopbackPorts(p.Objects[key])) == 0 })
	if len(workloads) == 0 {
		return nil
	}
	holders, err := p.portHolders(ctx, c)
	if err != nil {
		return err
	}

	for _, key := range workloads {
		f := p.Objects[key]
		for _, port := range pod.LoopbackPorts(f) {
			holder := cmp.Or(pod.ClusterUser(int(port.Host)), holders[port.Host])
			if holder == "" && isListedOutOfSight(ctx, c, key, port) {
				holder = "another namespace"
			}
			if holder == "" {
				continue
			}
			maps.DeleteFunc(f, func(path, _ string) bool { return api.Match("spec.containers.*.loopbackPorts."+port.Name, path) })
			dropProtocols(f)
			p.Omitted = append(p.Omitted, fmt.Sprintf("services.%s.ports: port %d is not published on %s, since %d is taken by %s; "+
				"choose another, or use `peer forward`", key.Name, port.Pod, localhost, port.Host, holder))
		}
	}
	return nil
}

// planner is a [Cluster] that can plan edits without applying them.
type planner interface {
	Plan(context.Context, *apiv1.ApplyRequest) (*apiv1.PlanResponse, error)
}

// isListedOutOfSight reports whether a namespace that the caller can't read lists a port. Only a refusal shows that, so it plans a
// bare workload with and without the port. The apply reports all other errors.
func isListedOutOfSight(ctx context.Context, c Cluster, key api.Key, port netstack.PodPort) bool {
	cluster, canPlan := c.(planner)
	if !canPlan {
		return false
	}

	refuses := func(f api.Fields) bool {
		edit := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: client.KeyTo(key), Fields: f}
		_, err := cluster.Plan(ctx, &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}})
		return client.Is(err, api.Forbidden)
	}
	without := api.Fields{app + "image": api.Str("localhost/none"), app + "ports.p": api.Int(port.Pod)}
	with := without.Clone()
	with[app+"loopbackPorts.p"] = api.Int(port.Host)
	return refuses(with) && !refuses(without)
}

// portHolders names who has ports of the machines, apart from the project's own at 127.0.0.1.
func (p *Project) portHolders(ctx context.Context, c Cluster) (map[uint16]string, error) {
	objects, err := p.visible(ctx, c, "Deployment", "Site")
	if err != nil {
		return nil, err
	}
	maps.Copy(objects, p.Objects)

	holders := map[uint16]string{}
	for _, key := range slices.SortedFunc(maps.Keys(objects), api.Key.Compare) {
		ports := pod.HostPorts(objects[key])
		if key.Namespace != p.Namespace {
			ports = append(ports, pod.LoopbackPorts(objects[key])...)
		}
		for _, port := range ports {
			holders[port.Host] = key.String()
		}
		if len(site.Routes(objects[key])) > 0 {
			holders[80], holders[443] = host.BySites, host.BySites
		}
	}
	return holders, nil
}

// readable returns the objects of some kinds, in all namespaces that the caller may read.
func readable(ctx context.Context, c Cluster, kinds ...string) (map[api.Key]api.Fields, error) {
	objects := map[api.Key]api.Fields{}
	for _, kind := range kinds {
		all, err := c.Get(ctx, &apiv1.GetRequest{Kind: kind})
		if err != nil {
			return nil, err
		}
		for _, o := range all.GetObjects() {
			if !o.GetDeleting() {
				objects[api.Key{Kind: kind, Namespace: o.GetKey().GetNamespace(), Name: o.GetKey().GetName()}] = o.GetFields()
			}
		}
	}
	return objects, nil
}
