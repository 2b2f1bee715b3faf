package compose

import (
	"fmt"
	"hash/crc32"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// serviceLabel is the label with the name of a pod's service.
const serviceLabel = "compose-service"

// The ports from which one is chosen where the file names none. They are below those that Linux gives to clients.
const firstChosen, chosenPorts = 20000, 10000

func (s *service) network() {
	accept(&s.in.NetworkMode, "bridge")
	java := slices.ContainsFunc(slices.Collect(maps.Values(s.out)), func(v string) bool { return strings.Contains(v, "preferIPv4Stack=true") })
	s.set(pod.FieldAlias, api.Bool(!slices.Contains(s.out.Strings("spec.host"), "network") && !s.out.Has(app+"security.noNetwork")))
	s.set("spec.network.ipv4Names", api.Bool(java || s.in.Extensions["x-ipv4-names"] == true))
	for name, addresses := range take(&s.in.ExtraHosts) {
		s.set(api.Child("spec.extraHosts", name), strings.ReplaceAll(api.List(addresses...), "host-gateway", "machine"))
	}
	s.ports()
	for _, e := range take(&s.in.Expose) { // others reach all ports anyway, so ranges need no names
		if port, err := strconv.Atoi(strings.TrimRight(e, "/tcpud")); err == nil {
			s.listen(port)
		}
	}
	s.nameservers()
	s.labels()
	s.separation()
	// A Service without an address leads to all ports of the pods, as a name in Compose does.
	for _, name := range s.names() {
		f := s.object(s.key("Service", name), s.path)
		f["spec.select."+serviceLabel], f["spec.unready"] = api.Str(nameOf(s.in.Name)), "true"
		for port, number := range s.out.Sub(app + "ports") {
			f["spec.ports."+port+".port"] = number
		}
	}
}

// nameservers converts dns, unless it names an address that exists only in Docker's networks.
func (s *service) nameservers() {
	usable := !slices.Contains(s.out.Strings("spec.host"), "network") && !slices.ContainsFunc(s.in.DNS, func(text string) bool {
		a, err := netip.ParseAddr(text)
		return err != nil || a.IsLoopback()
	})
	for _, other := range s.source.Services {
		for _, n := range other.Networks {
			usable = usable && !slices.Contains(s.in.DNS, value(n).Ipv4Address) && !slices.Contains(s.in.DNS, value(n).Ipv6Address)
		}
	}
	if usable {
		s.set("spec.network.nameservers", api.List(take(&s.in.DNS)...))
	}
}

// listen declares a port and returns its name.
func (s *service) listen(port int) string {
	name := fmt.Sprint("p", port)
	s.set(app+"ports."+name, api.Int(port))
	return name
}

func (s *service) publish(p types.ServicePortConfig) {
	at := app + "hostPorts." + s.listen(int(p.Target))
	first, _, _ := strings.Cut(p.Published, "-") // any port of a range will do
	port, _ := strconv.Atoi(first)
	owner := fmt.Sprintf("port %d of %s", p.Target, s.in.Name)
	if !onAllAddresses(p) {
		s.omit("ports", "port %d can't be open on %s alone, so it is not published; use `peer forward`", p.Target, p.HostIP)
		return
	}
	if s.out.Has(at) {
		if port != 0 && s.out[at] != api.Int(port) {
			s.omit("ports", "port %d is published as %s only, not as %d", p.Target, s.out[at], port)
		}
		return
	}
	if port == 0 {
		port = firstChosen + int(crc32.ChecksumIEEE(fmt.Append(nil, s.Namespace, "/", s.in.Name, p.Target))%chosenPorts)
		for s.published[port] != "" {
			port++
		}
		s.note("%s is published as %d", owner, port)
	}
	if other := s.published[port]; other != "" {
		s.refuse("ports", "%d leads to %s already, for TCP and UDP; choose another", port, other)
	}
	s.published[port], s.out[at] = owner, api.Int(port)
	s.set("spec.network.publish", api.Bool(p.Mode != "host"))
}

// names returns the names by which other services reach this one.
func (s *service) names() []string {
	in := &s.in
	aliases := map[string][]string{"container_name": {take(&in.ContainerName)}}
	hostname := take(&in.Hostname)
	s.set("spec.hostname", api.Str(hostname))
	if !strings.Contains(hostname, ".") {
		aliases["hostname"] = []string{hostname}
	}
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
	aliases["name"] = []string{in.Name}
	names := []string{in.Name}
	for field, list := range aliases {
		for _, alias := range list {
			_, isService := s.source.Services[alias]
			switch origin := s.origins[s.key("Service", alias)]; {
			case strings.Contains(alias, "."):
				s.omit(field, "names have no dots, so others don't find %s; use %s", alias, nameOf(in.Name))
			case alias == "" || alias == in.Name:
			case isService || origin != "":
				s.omit(field, "the name %s leads to another service", alias)
			default:
				names = append(names, alias)
			}
		}
	}
	return names
}
