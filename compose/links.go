package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/features"
	servicekind "starling.dev/starling/kinds/service"
)

// sharedNetworks returns Docker's names for those networks of a service that are meant for other projects, too: the external ones,
// and those with a name of their own.
func sharedNetworks(project *types.Project, s types.ServiceConfig) (names []string) {
	for key := range s.Networks {
		n := project.Networks[key]
		resolves := !slices.Contains([]string{"bridge", "host", "none"}, n.Name)
		if resolves && (bool(n.External) || n.Name != project.Name+"_"+key) {
			names = append(names, strings.ToLower(n.Name))
		}
	}
	return names
}

// neighbours describes the other projects on the shared networks of one, as far as the caller may read them. All hold namespaces.
type neighbours struct {
	// existing have services. Of these, present are on such a network, and linking also have a link to the project.
	existing, present, linking map[string]bool
	// linked are those to which the deployed project has a link.
	linked map[string]bool
}

// findNeighbours reads the Services of all namespaces.
func (p *Project) findNeighbours(ctx context.Context, c Cluster, networks []string) (neighbours, error) {
	n := neighbours{existing: map[string]bool{}, present: map[string]bool{}, linking: map[string]bool{}, linked: map[string]bool{}}
	services, err := visible(ctx, c, "Service")
	isShared := func(name string) bool { return slices.Contains(networks, name) }

	for key, f := range services {
		n.existing[key.Namespace] = true

		links := f.Strings(servicekind.FieldLinks)
		switch {
		case key.Namespace == p.Namespace:
			for _, other := range links {
				n.linked[other] = true
			}
		case f.Has("spec.select."+serviceLabel) && slices.ContainsFunc(f.Strings(servicekind.FieldDomains), isShared):
			n.present[key.Namespace] = true
			n.linking[key.Namespace] = n.linking[key.Namespace] || slices.Contains(links, p.Namespace)
		}
	}
	return n, err
}

// linkProjects links the project with the others on its shared networks, so that each finds the other's names. One link works in both
// directions, so only the project that comes later gets one. A link stays until the caller sees that the other project is gone.
func (p *Project) linkProjects(ctx context.Context, c Cluster) error {
	var networks []string
	for _, s := range p.Services {
		networks = append(networks, s.sharedNetworks...)
	}
	if len(networks) == 0 {
		return nil
	}
	n, err := p.findNeighbours(ctx, c, networks)
	if err != nil || len(n.present)+len(n.linked) == 0 {
		return err
	}
	if behind, err := machineWithout(ctx, c, features.Guest); err != nil || behind != "" {
		p.Omitted = append(p.Omitted, fmt.Sprintf("networks: the peer of %s is too old for the names of other projects; "+
			"write SERVICE.PROJECT, or upgrade it, and apply again", behind))
		return err
	}

	var links []string
	for _, other := range unique(slices.AppendSeq(slices.Collect(maps.Keys(n.present)), maps.Keys(n.linked))) {
		allowed, err := mayChange(ctx, c, other)
		switch {
		case err != nil:
			return err
		case n.linked[other] && (n.existing[other] || !allowed):
			links = append(links, other)
		case n.linking[other] || !n.present[other]:
		case allowed:
			links = append(links, other)
			p.note("%s shares a network with the project, so each finds the other's services by name", other)
		default:
			p.note("%s shares a network with the project, but you may not change it, so its names have the form SERVICE.%[1]s", other)
		}
	}

	for _, f := range p.Objects {
		if f.Has(servicekind.FieldDomains) {
			setList(f, servicekind.FieldLinks, links)
		}
	}
	return nil
}

// machineWithout returns a machine whose peer lacks a feature level, or "".
func machineWithout(ctx context.Context, c Cluster, level int) (string, error) {
	machines, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	for _, m := range machines.GetObjects() {
		if features.Lacks(m.GetStatus(), level) && !m.GetDeleting() {
			return m.GetKey().GetName(), nil
		}
	}
	return "", err
}

// mayChange reports whether the caller may change the objects of a namespace.
func mayChange(ctx context.Context, c Cluster, namespace string) (bool, error) {
	return can(ctx, c, &apiv1.CanRequest{Right: "change", ObjectKind: "Service", ObjectNamespace: namespace})
}
