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
	s.set(pod.FieldAlias, api.Bool(!s.hasHostNetwork() && !s.out.Has(app+"security.noNetwork")))
	s.set("spec.network.ipv4Names", api.Bool(s.isSwitchedOn("x-ipv4-names", s.in.Extensions) || java))
	for name, addresses := range take(&s.in.ExtraHosts) {
		s.set(api.Child("spec.extraHosts", name), strings.ReplaceAll(api.List(addresses...), "host-gateway", "machine"))
	}
	if s.hasHostNetwork() {
		joinHostNetwork(s)
	}
	s.ports()
	convertSleep(s)
	convertErrorPage(s)
	for _, e := range take(&s.in.Expose) { // others reach all ports anyway, so ranges need no names
		if port, err := strconv.Atoi(strings.TrimRight(e, "/tcpud")); err == nil {
			s.listen(port)
		}
	}
	s.nameservers()
	s.labels()
	s.separation()
	s.names()
	s.endpoints()
	convertAdmissions(s)
}

// endpoints omits the addresses that the service has in Docker's networks, and their other keys. The aliases must have been taken.
func (s *service) endpoints() {
	for name, entry := range s.entries("networks", &s.in.Networks) {
		n := *entry
		if n == nil {
			continue
		}

		acceptOn(&n.UseServiceNameAlias)
		for field, address := range map[string]string{"ipv4_address": take(&n.Ipv4Address), "ipv6_address": take(&n.Ipv6Address)} {
			if address != "" {
				s.omit("networks."+name+"."+field, "the cluster chooses the addresses; instead of %s, use the name %s, "+
					"or the pod's fixed alias, which `peer get pods -n %s -o yaml` shows", address, s.in.Name, s.Namespace)
			}
		}
	}
}

// nameservers converts dns, unless it names an address that exists only in Docker's networks.
func (s *service) nameservers() {
	usable := !s.hasHostNetwork() && !slices.ContainsFunc(s.in.DNS, func(text string) bool {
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
	if s.hasHostNetwork() {
		s.object(s.key("Service", s.in.Name), s.path)["spec.ports."+name+".port"] = api.Int(port)
	} else {
		s.set(app+"ports."+name, api.Int(port))
	}
	return name
}

func (s *service) publish(p types.ServicePortConfig) {
	at := app + "hostPorts." + s.listen(int(p.Target))
	first, _, _ := strings.Cut(p.Published, "-") // any port of a range will do
	port, _ := strconv.Atoi(first)
	owner := fmt.Sprintf("port %d of %s", p.Target, s.in.Name)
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
