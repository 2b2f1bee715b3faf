package compose

import (
	"strings"

	"starling.dev/starling/api"
	servicekind "starling.dev/starling/kinds/service"
)

// names creates the Services by which others reach this service. A Service without an address leads to all ports of the pods, as a
// name in Compose does. A name that can't be that of an object becomes a local name of the service's own.
func (s *service) names() {
	prefixes, domains := s.containerPrefixes(), s.networkDomains()
	objects, local := s.sortAliases(s.aliases())

	for _, name := range objects {
		f := s.object(s.key("Service", name), s.path)
		f["spec.select."+serviceLabel], f["spec.unready"] = api.Str(nameOf(s.in.Name)), "true"
		for port, number := range s.out.Sub(app + "ports") {
			f["spec.ports."+port+".port"] = number
		}
		setList(f, servicekind.FieldDomains, domains)
	}

	own := s.Objects[s.key("Service", s.in.Name)]
	setList(own, servicekind.FieldNames, local)
	setList(own, servicekind.FieldPodPrefixes, prefixes)
}

// setList sets a field to the distinct values of a list, unless it is empty.
func setList(f api.Fields, path string, list []string) {
	if len(list) > 0 {
		f[path] = api.List(unique(list)...)
	}
}

// containerPrefixes returns the default names of the service's containers without their numbers, in versions 2 and 1 of Compose.
func (s *service) containerPrefixes() (prefixes []string) {
	if s.in.ContainerName != "" || len(s.in.Networks) == 0 {
		return nil
	}

	for _, separator := range []string{"-", "_"} {
		prefix := strings.ToLower(s.source.Name + separator + s.in.Name + separator)
		if servicekind.IsLocalName(prefix + "1") { // no client can ask for a longer one
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// networkDomains returns Docker's names for the service's networks, such as shop_default.
func (s *service) networkDomains() (domains []string) {
	for network := range s.in.Networks {
		if name := strings.ToLower(s.source.Networks[network].Name); servicekind.IsLocalName(name) {
			domains = append(domains, name)
		}
	}
	return domains
}

// aliases takes the names of the service, and returns them by the setting that they come from.
func (s *service) aliases() map[string][]string {
	in := &s.in
	hostname := take(&in.Hostname)
	s.set("spec.hostname", api.Str(hostname))

	aliases := map[string][]string{"name": {in.Name}, "container_name": {take(&in.ContainerName)}, "hostname": {hostname}}
	for name, n := range in.Networks {
		if n != nil {
			aliases["networks."+name+".aliases"] = take(&n.Aliases)
		}
	}

	take(&in.Links) // the linked service gets the alias
	for _, other := range s.source.Services {
		for _, link := range other.Links {
			if alias, ok := strings.CutPrefix(link, in.Name+":"); ok {
				aliases["links"] = append(aliases["links"], alias)
			}
		}
	}
	return aliases
}

// sortAliases divides names into those of objects and local ones, and omits the rest.
func (s *service) sortAliases(aliases map[string][]string) (objects, local []string) {
	objects = []string{s.in.Name}
	hasNetwork := !s.hasHostNetwork() && !s.out.Has(app+"security.noNetwork")

	for field, list := range aliases {
		for _, alias := range list {
			_, isService := s.source.Services[alias]
			dotted, plain := strings.Contains(alias, "."), strings.ToLower(strings.TrimSuffix(alias, "."))

			switch {
			case dotted && !hasNetwork: // in Docker, it keeps its meaning outside of the project
			case dotted && servicekind.IsLocalName(plain):
				local = append(local, plain)
			case dotted:
				s.omit(field, "%s is not a name in DNS, so others don't find it; use %s", alias, nameOf(s.in.Name))
			case alias == "" || alias == s.in.Name:
			case isService || s.origins[s.key("Service", alias)] != "":
				s.omit(field, "the name %s leads to another service", alias)
			default:
				objects = append(objects, alias)
			}
		}
	}
	return objects, local
}
