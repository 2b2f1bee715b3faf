package compose

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/spec/envfile"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/features"
	servicekind "starling.dev/starling/kinds/service"
)

const (
	// copyMark is the extension that says whether a project runs under another name than its own. No file can set it.
	copyMark = "starling-copy"
	// inventoryNetworks lists the shared networks of a project that is no copy. Others link to it only through these.
	inventoryNetworks = "spec.values.networks"
)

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

// markCopy marks a project with shared networks that runs under another name than its own. Staging must not find production's names.
func (s *service) markCopy() {
	if s.lines == nil { // a trial has not read the files
		return
	}
	if len(sharedNetworks(s.source, s.source.AllServices()[s.in.Name])) > 0 && !slices.Contains(s.ownNames(), s.source.Name) {
		if s.source.Extensions == nil {
			s.source.Extensions = types.Extensions{}
		}
		s.source.Extensions[copyMark] = true
	}
	if s.source.Extensions[copyMark] == true {
		s.Project.note("%s is not the name that the files give the project, so it counts as a copy, and shares no names with other "+
			"projects; write SERVICE.PROJECT, or set `name: %[1]s` in the file", s.source.Name)
	}
}

// ownNames returns the names that a project may have by its files alone: from .env, from `name`, or from its directory.
func (p *conversion) ownNames() (names []string) {
	env := envfile.Reader{Open: p.computer.Open, Values: map[string]string{}, Lacks: map[string][]string{}}
	env.Outer = p.source.Environment.Resolve
	for _, path := range defaultEnvFile(p.computer, p.dir) {
		if err := env.Read(path, path); err == nil && env.Values[consts.ComposeProjectName] != "" {
			return []string{env.Values[consts.ComposeProjectName]}
		}
	}

	for _, place := range p.lines[".name"] {
		if name := p.nameIn(place[:strings.LastIndexByte(place, ':')]); name != "" {
			names = append(names, name)
		}
	}
	switch {
	case len(names) == 0 && p.computer.IsPasted(): // it has no directory
		return []string{p.source.Name}
	case len(names) == 0 || p.lines[".include"] != nil: // the name in an included file does not count
		return append(names, loader.NormalizeProjectName(filepath.Base(p.dir)))
	}
	return names
}

// nameIn returns the project's name in a file, or "". The loader has reported the faults of the file.
func (p *conversion) nameIn(path string) string {
	if !filepath.IsAbs(path) {
		path = filepath.Join(p.dir, path)
	}
	file, err := p.computer.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()

	var top struct{ Name string }
	if yaml.NewDecoder(io.LimitReader(file, maxFile)).Decode(&top) != nil {
		return ""
	}
	variables := p.source.Environment.Clone()
	delete(variables, consts.ComposeProjectName) // it holds the name in question
	name, _ := template.SubstituteWithOptions(top.Name, variables.Resolve, template.WithoutLogging)
	return loader.NormalizeProjectName(name)
}

// link is a namespace on a network.
type link struct{ namespace, network string }

func (l link) String() string { return l.namespace + "/" + l.network }

// neighbourhood describes the projects on networks, as far as the caller may read them.
type neighbourhood struct {
	// names lists the names without a dot that each namespace offers on each network.
	names map[link][]string
	// own lists all such names of each namespace that has services.
	own map[string][]string
	// links lists the links of each namespace.
	links map[string][]link
}

// add adds a Service.
func (n neighbourhood) add(key api.Key, f api.Fields) {
	names := append(f.Strings(servicekind.FieldNames), key.Name)
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.Contains(name, ".") })
	n.own[key.Namespace] = append(n.own[key.Namespace], names...)

	if f.Has("spec.select." + serviceLabel) {
		for _, network := range f.Strings(servicekind.FieldDomains) {
			at := link{key.Namespace, network}
			n.names[at] = unique(append(n.names[at], names...))
		}
	}
}

// findNeighbours reads the Services of all namespaces. The project has the names in its files, and its deployed links.
func (p *Project) findNeighbours(ctx context.Context, c Cluster) (neighbourhood, error) {
	n := neighbourhood{names: map[link][]string{}, own: map[string][]string{}, links: map[string][]link{}}
	services, err := visible(ctx, c, "Service")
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

// linkProjects links the project with the others on its shared networks, so that each finds the other's names there. One link works in
// both directions, so only the project that comes later gets one. It stays until the caller sees that the other project is gone.
func (p *Project) linkProjects(ctx context.Context, c Cluster) error {
	var networks []string
	for _, s := range p.Services {
		networks = append(networks, s.sharedNetworks...)
	}
	if len(networks) == 0 {
		return nil
	}
	p.Objects[config.Key(p.Namespace, inventory)][inventoryNetworks] = api.Str(strings.Join(unique(networks), " "))

	n, err := p.findNeighbours(ctx, c)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(slices.AppendSeq(slices.Clone(n.links[p.Namespace]), maps.Keys(n.names)), func(l link) bool {
		return l.namespace == p.Namespace || !slices.Contains(networks, l.network)
	})
	if len(others) == 0 {
		p.note("networks: no project that you may read shares one with this project; services of others have the names SERVICE.PROJECT")
		return nil
	}
	if behind, err := machineWithout(ctx, c, features.Guest); err != nil || behind != "" {
		p.Omitted = append(p.Omitted, fmt.Sprintf("networks: the peer of %s is too old for the names of other projects; "+
			"write SERVICE.PROJECT, or upgrade it, and apply again", behind))
		return err
	}

	slices.SortFunc(others, func(a, b link) int { return cmp.Compare(a.String(), b.String()) })
	links, err := p.chooseLinks(ctx, c, n, slices.Compact(others))
	if err != nil {
		return err
	}
	p.setLinks(n, links)
	return nil
}

// chooseLinks returns the links that the project keeps or gets, and notes the new and the impossible ones.
func (p *Project) chooseLinks(ctx context.Context, c Cluster, n neighbourhood, others []link) (links []link, err error) {
	for _, other := range others {
		allowed, err := mayChange(ctx, c, other.namespace)
		if err != nil {
			return nil, err
		}
		if n.isLinked(p.Namespace, other) {
			if slices.Contains(n.links[p.Namespace], other) && (n.own[other.namespace] != nil || !allowed) {
				links = append(links, other)
			}
			continue
		}
		if !allowed {
			p.note("%s shares a network with the project, but you may not change it, so its names have the form SERVICE.%[1]s", other.namespace)
			continue
		}

		switch open, err := acceptsLinks(ctx, c, other); {
		case err != nil:
			return nil, err
		case open:
			links = append(links, other)
			p.note("%s is on the network %s, too. There the project now finds its %s, before any such name of the LAN, and it finds %s",
				other.namespace, other.network, strings.Join(n.names[other], ", "), strings.Join(n.names[link{p.Namespace, other.network}], ", "))
		default:
			p.note("%s is on the network %s, too, but it is a copy or was applied by an older version, so its names have the form "+
				"SERVICE.%[1]s; unless it is a copy, apply it again", other.namespace, other.network)
		}
	}
	return links, nil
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
		var own []string
		for _, l := range links {
			if slices.Contains(f.Strings(servicekind.FieldDomains), l.network) {
				own = append(own, l.String())
			}
		}
		setList(f, servicekind.FieldLinks, own)
	}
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
