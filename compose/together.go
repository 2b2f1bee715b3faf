package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/sched"
)

// This file puts the services that share a writable path of a machine on one machine, so that they see the same files.

// fieldHostname is the field that keeps a workload on one machine.
var fieldHostname = api.Child("spec.require", sched.LabelHostname)

// systemPaths lists the paths that have no data of a project, although people mount them without :ro.
var systemPaths = []string{"/dev", "/etc/localtime", "/etc/timezone", "/lib/modules", "/proc", "/sys", "/usr/share/zoneinfo"}

// sharer is a workload that mounts paths of its machine.
type sharer struct {
	key    api.Key
	fields api.Fields
	paths  map[string]bool // whether it writes there
	// isDormant means that its service is not selected, or is in another project. It counts as it is deployed, and stays so.
	isDormant bool
	// hosts lists the machines on which it runs, or last ran.
	hosts []string
}

func newSharer(key api.Key, f api.Fields) *sharer {
	s := &sharer{key: key, fields: f, paths: map[string]bool{}}
	if pod.WantsSeveralMachines(f) {
		return s
	}

	for at := range f {
		source := f.String(at)
		isSystem := func(dir string) bool { return contains(dir, source) }
		if api.Match("spec.containers.*.mounts.*.machine", at) && !slices.ContainsFunc(systemPaths, isSystem) {
			s.paths[source] = s.paths[source] || !f.Bool(strings.TrimSuffix(at, "machine")+"readonly")
		}
	}
	return s
}

// contains reports whether an absolute path is a directory, or lies inside it.
func contains(dir, name string) bool {
	return strings.HasPrefix(name+"/", strings.TrimSuffix(dir, "/")+"/")
}

func (s *sharer) writes() bool { return slices.Contains(slices.Collect(maps.Values(s.paths)), true) }

func (s *sharer) isJob() bool { return kinds.Catalog().Table(s.key.Kind).RunsToEnd }

// sharesWith reports whether one of two workloads can see what the other writes.
func (s *sharer) sharesWith(other *sharer) bool {
	for own, writes := range s.paths {
		for theirs, theyWrite := range other.paths {
			if (writes || theyWrite) && (contains(own, theirs) || contains(theirs, own)) {
				return true
			}
		}
	}
	return false
}

// needsConstraint reports whether several pods of a workload write before any has tied it to a machine. The runs of a job tie nothing.
func (s *sharer) needsConstraint() bool {
	return s.writes() && (s.isJob() || s.fields.Int("spec.replicas") > 1)
}

// sharingGroups divides workloads into the sets that have to be on one machine.
func sharingGroups(all []*sharer) (groups [][]*sharer) {
	taken := map[*sharer]bool{}
	for _, first := range all {
		if taken[first] {
			continue
		}

		group := []*sharer{first}
		taken[first] = true
		for i := 0; i < len(group); i++ {
			for _, other := range all {
				if !taken[other] && group[i].sharesWith(other) {
					taken[other] = true
					group = append(group, other)
				}
			}
		}
		groups = append(groups, group)
	}
	return groups
}

// keepTogether gives each group of workloads that share a path the constraint of one machine.
func (p *Project) keepTogether(ctx context.Context, c Store) error {
	var all []*sharer
	for _, key := range p.Keys() {
		if s := newSharer(key, p.Objects[key]); len(s.paths) > 0 {
			all = append(all, s)
		}
	}
	if len(all) == 0 {
		return nil
	}

	for _, key := range slices.Compact(slices.SortedFunc(slices.Values(p.dormant), api.Key.Compare)) {
		if otherWorkload(key).Kind == "" {
			continue
		}
		o, err := get(ctx, c, key)
		if err != nil {
			return err
		}
		s := newSharer(key, o.GetFields())
		s.isDormant = true
		all = append(all, s)
	}

	foreign, err := foreignSharers(ctx, c, p.Namespace)
	if err != nil {
		return err
	}
	for _, group := range sharingGroups(all) {
		neighbours := neighboursOf(group, foreign)
		if len(group)+len(neighbours) == 1 && !group[0].needsConstraint() {
			continue
		}
		if err := p.placeGroup(ctx, c, group, neighbours); err != nil {
			return err
		}
	}
	return nil
}

// placeGroup puts a group on one machine, if possible that of its neighbours in other projects.
func (p *Project) placeGroup(ctx context.Context, c Store, group, neighbours []*sharer) error {
	all := slices.Concat(group, neighbours)
	machines, err := c.Machines(ctx, &apiv1.MachinesRequest{})
	if err != nil {
		return err
	}
	if err := labelProcessors(ctx, c, machines.GetMachines()); err != nil {
		return err
	}
	if err := findHosts(ctx, c, all, machines.GetMachines()); err != nil {
		return err
	}
	limits, err := get(ctx, c, namespace.Key(p.Namespace))
	if err != nil {
		return err
	}

	machine, obstacle := p.chooseMachine(all, machines.GetMachines(), limits.GetFields())
	if machine == "" {
		p.Omitted = append(p.Omitted, fmt.Sprintf("services.%s.volumes: the pods of %s share a path, but each sees that of its own machine, "+
			"since %s; put the files on one machine, and give each service the constraint node.hostname == NAME",
			group[0].key.Name, p.namesOf(all), obstacle))
		if len(neighbours) > 0 && (len(group) > 1 || group[0].needsConstraint()) {
			return p.placeGroup(ctx, c, group, nil)
		}
		return nil
	}

	for _, s := range group {
		if s.isDormant {
			continue
		}
		s.fields[fieldHostname] = api.Str(machine)
		if !s.isJob() && !p.hasOnLoss[s.key] { // so that a drain stops a reader too, instead of waiting for it to leave
			s.fields[fieldOnLoss] = api.Str(pod.LossWait)
		}
	}
	p.note("the pods of %s share a path of their machine, so they run on %s", p.namesOf(all), machine)
	p.noteStragglers(neighbours, machine)
	return nil
}

// namesOf lists some workloads for a message.
func (p *Project) namesOf(group []*sharer) string {
	var names []string
	for _, s := range group {
		names = append(names, strings.TrimPrefix(s.key.Namespace+"/"+s.key.Name, p.Namespace+"/"))
	}
	return strings.Join(names, ", ")
}

// findHosts fills in the hosts of some workloads. Machines that have left the cluster don't count.
func findHosts(ctx context.Context, c Cluster, group []*sharer, machines []*apiv1.MachineInfo) error {
	for _, s := range group {
		pods, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Pod", Namespace: s.key.Namespace, Parent: s.key.String()})
		if err != nil {
			return err
		}
		deployed, err := get(ctx, c, s.key)
		if err != nil {
			return err
		}
		last, err := lastOf(ctx, c, s.key) // the files outlast a deletion
		if err != nil {
			return err
		}

		hosts := slices.Concat(pod.TiedMachines(deployed.GetStatus()), pod.TiedMachines(last.GetStatus()))
		hosts = append(hosts, api.Fields(last.GetFields()).String(fieldHostname))
		for _, o := range pods.GetObjects() {
			if api.Fields(o.GetFields()).String("spec.parent.object") == s.key.String() {
				hosts = append(hosts, api.Fields(o.GetStatus()).String("status.machine"))
			}
		}

		for _, m := range machines {
			if slices.Contains(hosts, m.GetName()) {
				s.hosts = append(s.hosts, m.GetName())
			}
		}
	}
	return nil
}

// chooseMachine returns the machine for a group, or else why there is none. It never takes a service away from the files that it has
// written: only a constraint of its own does.
func (p *Project) chooseMachine(group []*sharer, machines []*apiv1.MachineInfo, limits api.Fields) (machine, obstacle string) {
	var fixed, ofWriters, ofReaders []string
	for _, s := range group {
		switch {
		case s.fields.Has(fieldHostname) && !s.isDormant:
			fixed = append(fixed, s.fields.String(fieldHostname))
		case s.writes() && !s.isJob():
			fixed = append(fixed, s.hosts...)
		case s.writes(): // the runs of a job may have been anywhere
			ofWriters = append(ofWriters, s.hosts...)
		default:
			ofReaders = append(ofReaders, s.hosts...)
		}
	}
	fixed = unique(fixed)
	if len(fixed) > 1 {
		return "", "their files or constraints are on " + strings.Join(fixed, " and ")
	}

	var suitable, ready []string
	for _, m := range machines {
		if suitsAll(m, group, limits) {
			suitable = append(suitable, m.GetName())
		}
		if m.GetPhase() == "ready" {
			ready = append(ready, m.GetName())
		}
	}
	slices.SortFunc(ready, func(a, b string) int { // projects spread over the machines
		return cmp.Compare(config.Version(p.Namespace+"/"+a), config.Version(p.Namespace+"/"+b))
	})

	candidates := fixed
	if len(fixed) == 0 {
		candidates = slices.Concat(ofWriters, ofReaders, ready)
	}
	for _, name := range candidates {
		if slices.Contains(suitable, name) {
			return name, ""
		}
	}
	return "", "no machine suits them all"
}

// suitsAll reports whether a machine has the labels that some workloads and their namespace demand.
func suitsAll(m *apiv1.MachineInfo, group []*sharer, limits api.Fields) bool {
	machine := sched.Machine{Name: m.GetName(), Labels: m.GetLabels()}
	if machine.Mismatch(limits.Map(selector.FieldRequire), nil) != "" || (m.IsMember() && limits.Bool(selector.FieldManagersOnly)) {
		return false
	}

	for _, s := range group {
		excluded := map[string][]string{}
		for _, label := range s.fields.Keys("spec.exclude") {
			excluded[label] = s.fields.Strings(api.Child("spec.exclude", label))
		}
		if !s.isDormant && machine.Mismatch(s.fields.Map("spec.require"), excluded) != "" {
			return false
		}
	}
	return true
}
