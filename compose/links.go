package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/level"
	servicekind "starling.dev/starling/kinds/service"
)

// inventoryNetworks lists the shared networks of a project that is no copy. Others link to it only through these.
const inventoryNetworks = "spec.values.networks"

// sharedNetworks returns Docker's names for those networks of a service that are meant for other projects, too: the external ones,
// and those with a name of their own. PROJECT_default is never among them, and a copy has none.
func sharedNetworks(project *types.Project, s types.ServiceConfig) (names []string) {
	if project.Extensions[copyMark] == true {
		return nil
	}
	for key := range s.Networks {
		n := project.Networks[key]
		resolves := !slices.Contains([]string{"bridge", "host", "none", project.Name + "_default"}, n.Name)
		if resolves && (bool(n.External) || n.Name != project.Name+"_"+key) {
			names = append(names, strings.ToLower(n.Name))
		}
	}
	return names
}

// ownNetworks returns Docker's names for those networks of a service that are named after its project. Others may join them.
func ownNetworks(project *types.Project, s types.ServiceConfig) (names []string) {
	if project.Extensions[copyMark] == true {
		return nil
	}
	for key := range s.Networks {
		if name := project.Networks[key].Name; name == project.Name+"_"+key {
			names = append(names, strings.ToLower(name))
		}
	}
	return names
}

// link is a namespace on a network.
type link struct{ namespace, network string }

func (l link) String() string { return l.namespace + "/" + l.network }

// neighbourhood describes the projects on networks, as far as the caller may read them.
type neighbourhood struct {
	// names lists the names without a dot that each namespace offers on each network.
	names map[link][]string
	// dotted describes the other names there, as in "db.example of shop".
	dotted map[link][]string
	// own lists the names without a dot of each namespace that has services.
	own map[string][]string
	// links lists the links of each namespace.
	links map[string][]link
}

// add adds a Service.
func (n neighbourhood) add(key api.Key, f api.Fields) {
	names, dotted := []string{key.Name}, []string{}
	for _, name := range f.Strings(servicekind.FieldNames) {
		if strings.Contains(name, ".") {
			dotted = append(dotted, name+" of "+key.Namespace)
		} else {
			names = append(names, name)
		}
	}
	n.own[key.Namespace] = append(n.own[key.Namespace], names...)

	if f.Has("spec.select." + serviceLabel) {
		for _, network := range f.Strings(servicekind.FieldDomains) {
			at := link{key.Namespace, network}
			n.names[at] = unique(append(n.names[at], names...))
			n.dotted[at] = append(n.dotted[at], dotted...)
		}
	}
}

// findNeighbours reads the Services of all namespaces. The project has the names in its files, and its deployed links.
func (p *Project) findNeighbours(ctx context.Context, c Cluster) (neighbourhood, error) {
	n := neighbourhood{names: map[link][]string{}, dotted: map[link][]string{}, own: map[string][]string{}, links: map[string][]link{}}
	services, err := p.visible(ctx, c, "Service")
	for key, f := range services {
		if key.Namespace != p.Namespace {
			n.add(key, f)
		}
		for _, text := range f.Strings(servicekind.FieldLinks) {
			namespace, network, _ := strings.Cut(text, "/")
			n.links[key.Namespace] = append(n.links[key.Namespace], link{namespace, network})
		}
	}

	for key, f := range p.Objects {
		if f.Has(servicekind.FieldDomains) {
			n.add(key, f)
		}
	}
	return n, err
}

// isLinked reports whether a namespace shares names with another on a network, by a link of either.
func (n neighbourhood) isLinked(namespace string, other link) bool {
	return slices.Contains(n.links[namespace], other) || slices.Contains(n.links[other.namespace], link{namespace, other.network})
}

// ambiguous returns a warning for each name that several others offer to a namespace.
func (n neighbourhood) ambiguous() (warnings []string) {
	type use struct{ client, name string }
	offers := map[use][]string{}
	for client := range n.names {
		for other, names := range n.names {
			if other.network != client.network || !n.isLinked(client.namespace, other) {
				continue
			}
			for _, name := range names {
				offers[use{client.namespace, name}] = append(offers[use{client.namespace, name}], other.namespace)
			}
		}
	}

	for u, from := range offers {
		if from = unique(from); len(from) > 1 && !slices.Contains(n.own[u.client], u.name) {
			warnings = append(warnings, fmt.Sprintf("in %s, the name %s now leads to no service, since %s offer it; write %[2]s.PROJECT there",
				u.client, u.name, strings.Join(from, " and ")))
		}
	}
	return unique(warnings)
}

// linkProjects links the project with the others on its networks, so that they share their names there. One link works in both
// directions, so only the project that comes later gets one. It stays until the caller sees that the other project is gone.
func (p *Project) linkProjects(ctx context.Context, c Cluster) error {
	var shared, networks []string
	for _, s := range p.Services {
		shared, networks = append(shared, s.sharedNetworks...), append(networks, s.ownNetworks...)
	}
	networks = append(networks, shared...)
	if err := p.keepWrittenLinks(ctx, c, networks); err != nil || len(networks) == 0 {
		return err
	}
	if len(shared) > 0 {
		p.Objects[config.Key(p.Namespace, inventory)][inventoryNetworks] = api.Str(strings.Join(unique(shared), " "))
	}

	n, err := p.findNeighbours(ctx, c)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(slices.AppendSeq(slices.Clone(n.links[p.Namespace]), maps.Keys(n.names)), func(l link) bool {
		return l.namespace == p.Namespace || !slices.Contains(networks, l.network)
	})
	if len(others) == 0 {
		if len(shared) > 0 {
			p.note("networks: no project that you may read shares one with this project; to call a service of another, write " +
				"SERVICE.PROJECT, and name this project in its x-admit")
		}
		return nil
	}

	slices.SortFunc(others, func(a, b link) int { return cmp.Compare(a.String(), b.String()) })
	others = slices.Compact(others)
	links, err := p.chooseLinks(ctx, c, n, others)
	if err != nil {
		return err
	}
	p.noteNewLinks(n, links)
	p.setLinks(n, links)
	p.omitDottedNames(n, others)
	return nil
}

// keepWrittenLinks keeps the deployed links that only a person can have written: those to a whole namespace, and those on a network of
// the service that is not among the ones on which the apply chooses the links.
func (p *Project) keepWrittenLinks(ctx context.Context, c Cluster, networks []string) error {
	deployed, err := p.visible(ctx, c, "Service")
	for key, f := range p.Objects {
		var kept []string
		for _, text := range deployed[key].Strings(servicekind.FieldLinks) {
			_, network, _ := strings.Cut(text, "/")
			if network == "" || (slices.Contains(f.Strings(servicekind.FieldDomains), network) && !slices.Contains(networks, network)) {
				kept = append(kept, text)
			}
		}
		setList(f, servicekind.FieldLinks, kept)
	}
	return err
}

// chooseLinks returns the links that the project keeps or gets, and notes the impossible ones.
func (p *Project) chooseLinks(ctx context.Context, c Cluster, n neighbourhood, others []link) (links []link, err error) {
	refused := map[string][]string{} // by reason
	for _, other := range others {
		allowed, err := mayChange(ctx, c, "", other.namespace)
		if err != nil {
			return nil, err
		}
		if n.isLinked(p.Namespace, other) {
			if slices.Contains(n.links[p.Namespace], other) && (n.own[other.namespace] != nil || !allowed) {
				links = append(links, other)
			}
			continue
		}

		reason := "you may change only this project"
		if allowed {
			reason, err = p.whyNoLink(ctx, c, other)
		}
		switch {
		case err != nil:
			return nil, err
		case reason == "":
			links = append(links, other)
		default:
			refused[reason] = append(refused[reason], other.String())
		}
	}

	for _, reason := range slices.Sorted(maps.Keys(refused)) {
		p.note("networks: the project shares no names with %s (PROJECT/NETWORK), so write SERVICE.PROJECT, with x-admit there; %s",
			strings.Join(refused[reason], ", "), reason)
	}
	return links, nil
}

// whyNoLink returns why the apply adds no link to a project that its author may change, with the remedy, or "".
func (p *Project) whyNoLink(ctx context.Context, c Cluster, other link) (string, error) {
	if open, err := acceptsLinks(ctx, c, other); err != nil || !open {
		return "a copy never does, and a project of an older version does after its next apply", err
	}
	if same, err := haveSameWriters(ctx, c, p.Namespace, other.namespace); err != nil || !same {
		return "some user may change only one of the two; if you trust them, add PROJECT/NETWORK to spec.local.links of one of " +
			"this project's services with `peer edit`, and apply again", err
	}
	return "", nil
}

// haveSameWriters reports whether each user may change either both of two namespaces or none. A link lets the writers of one choose
// names in the other.
func haveSameWriters(ctx context.Context, c Cluster, a, b string) (bool, error) {
	directory, ok := c.(interface {
		Users(context.Context, *apiv1.UsersRequest) (*apiv1.UsersResponse, error)
	})
	if !ok {
		return true, nil
	}
	all, err := directory.Users(ctx, &apiv1.UsersRequest{})
	if err != nil {
		return false, err
	}

	mayDiffer := func(role *apiv1.UserRole) bool { // the peer matches the patterns
		return role.GetNamespace() == a || role.GetNamespace() == b || strings.HasSuffix(role.GetNamespace(), "*")
	}
	for _, user := range all.GetUsers() {
		if !slices.ContainsFunc(user.GetRoles(), mayDiffer) {
			continue
		}
		inA, errA := mayChange(ctx, c, user.GetName(), a)
		inB, errB := mayChange(ctx, c, user.GetName(), b)
		if err := cmp.Or(errA, errB); err != nil || inA != inB {
			return false, err
		}
	}
	return true, nil
}

// noteNewLinks lists the names that the project gains and offers by those of some links that it lacks so far.
func (p *Project) noteNewLinks(n neighbourhood, links []link) {
	var theirs, own []string
	for _, l := range links {
		if !n.isLinked(p.Namespace, l) {
			theirs = append(theirs, fmt.Sprintf("%s (%s)", l.namespace, strings.Join(n.names[l], ", ")))
			own = append(own, n.names[link{p.Namespace, l.network}]...)
		}
	}
	if len(theirs) > 0 {
		p.note("networks: the project now shares its names (%s) with %s; these names win over those of the LAN, and Allows still apply",
			strings.Join(unique(own), ", "), strings.Join(unique(theirs), " and "))
	}
}

// omitDottedNames reports the names that the project and the linked ones among some others don't share.
func (p *Project) omitDottedNames(n neighbourhood, others []link) {
	var names []string
	for _, other := range others {
		if n.isLinked(p.Namespace, other) {
			names = slices.Concat(names, n.dotted[other], n.dotted[link{p.Namespace, other.network}])
		}
	}
	if len(names) > 0 {
		p.Omitted = append(p.Omitted, fmt.Sprintf("networks: a name with a dot resolves only in its own project: %s; "+
			"in the others, write SERVICE.PROJECT", strings.Join(unique(names), ", ")))
	}
}

// acceptsLinks reports whether another project is known to be no copy, or the network is named after it.
func acceptsLinks(ctx context.Context, c Cluster, other link) (bool, error) {
	if at := strings.LastIndexByte(other.network, '_'); at > 0 && Namespace(other.network[:at]) == other.namespace {
		return true, nil
	}
	o, err := get(ctx, c, config.Key(other.namespace, inventory))
	return slices.Contains(strings.Fields(api.Fields(o.GetFields()).String(inventoryNetworks)), other.network), err
}

// setLinks gives each Service the links of its networks, and warns of the names that become ambiguous.
func (p *Project) setLinks(n neighbourhood, links []link) {
	before := n.ambiguous()
	n.links[p.Namespace] = links
	for _, warning := range n.ambiguous() {
		if !slices.Contains(before, warning) {
			p.note("%s", warning)
		}
	}

	for _, f := range p.Objects {
		own := f.Strings(servicekind.FieldLinks)
		for _, l := range links {
			if slices.Contains(f.Strings(servicekind.FieldDomains), l.network) {
				own = append(own, l.String())
			}
		}
		setList(f, servicekind.FieldLinks, own)
	}
}

// machineWithout returns a machine whose peer lacks a feature level, or "".
func machineWithout(ctx context.Context, c Cluster, needed int) (string, error) {
	machines, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	for _, m := range machines.GetObjects() {
		if level.Lacks(m.GetStatus(), needed) && !m.GetDeleting() {
			return m.GetKey().GetName(), nil
		}
	}
	return "", err
}

// mayChange reports whether a user, or with "" the caller, may change the objects of a namespace.
func mayChange(ctx context.Context, c Cluster, user, namespace string) (bool, error) {
	return can(ctx, c, &apiv1.CanRequest{User: user, Right: "change", ObjectKind: "Service", ObjectNamespace: namespace})
}
