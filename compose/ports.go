package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/pod"
)

// minRange is the number of consecutive ports from which they become a range. Fewer keep their names, and answer at localhost.
const minRange = 101

// mapping is a port of the machines that leads to a port of a service.
type mapping struct{ host, target int }

// mappingOf returns a port's mapping. ok is false unless the port has one number.
func mappingOf(p types.ServicePortConfig) (m mapping, ok bool) {
	host, err := strconv.Atoi(p.Published)
	return mapping{host, int(p.Target)}, err == nil && host > 0
}

// ports converts `ports`. The loader has split ranges into single ports, of which a spec can't hold thousands.
func (s *service) ports() {
	var written []types.ServicePortConfig
	for p := range s.items("ports", &s.in.Ports) {
		written = append(written, types.ServicePortConfig{
			Mode: take(&p.Mode), HostIP: take(&p.HostIP), Target: take(&p.Target), Published: take(&p.Published), Protocol: take(&p.Protocol),
		})
	}

	all := s.publishable(written)
	inRange := s.publishRanges(all)
	for _, p := range all {
		if m, ok := mappingOf(p); ok && inRange[m] {
			s.set("spec.network.publish", api.Bool(p.Mode != "host"))
		} else {
			s.publish(p)
		}
	}
	nameProtocols(s, written, all, inRange)
	s.refuseCrowding()
	s.noteClusterPorts(all, inRange)
}

// maxChosen limits the ports that are published without a number. A spec has no room for more.
const maxChosen = 1000

// publishable returns the ports that can be published, and omits or refuses the others.
func (s *service) publishable(all []types.ServicePortConfig) (list []types.ServicePortConfig) {
	written := s.original()
	bound, internal, chosen := boundTo(s.source, written), isInternal(s.source, written), 0
	private, sctp := map[string][]int{}, []int(nil) // private holds ports by the address that they are bound to
	var local []types.ServicePortConfig
	for _, p := range all {
		switch address := cmp.Or(p.HostIP, bound); {
		case !isPortOrRange(p.Published):
			s.refuse("ports", "published: %q is neither a port nor a range such as 8000-8010", p.Published)
		case !slices.Contains([]string{"", "tcp", "udp", "sctp"}, strings.ToLower(p.Protocol)):
			s.refuse("ports", "protocol: %q is neither tcp nor udp", p.Protocol)
		case internal:
			private["internal networks"] = append(private["internal networks"], int(p.Target))
		case strings.EqualFold(p.Protocol, "sctp"):
			sctp = append(sctp, int(p.Target))
		case address == localhost:
			local = append(local, p)
		case !proxy.IsAllAddresses(address):
			private[address] = append(private[address], int(p.Target))
		default:
			list = append(list, p)
			if p.Published == "" || p.Published == "0" {
				chosen++
			}
		}
	}

	private[localhost] = publishOnLoopback(s, local)
	for _, address := range slices.Sorted(maps.Keys(private)) {
		s.omitPrivate(address, private[address])
	}
	if len(sctp) > 0 {
		s.omit("ports", "SCTP ports, such as %d, are not published; only TCP and UDP are", slices.Min(sctp))
	}
	if chosen > maxChosen {
		s.refuse("ports", "%d ports have no number on the machines; name both sides of a long range, as in \"10000-12000:10000-12000\"", chosen)
		return nil
	}
	return list
}

// isPortOrRange reports whether a text is empty, a port or a range of ports.
func isPortOrRange(text string) bool {
	first, last, isRange := strings.Cut(cmp.Or(text, "0"), "-")
	if !isRange {
		last = first
	}
	from, err1 := strconv.ParseUint(first, 10, 16)
	to, err2 := strconv.ParseUint(last, 10, 16)
	return err1 == nil && err2 == nil && from <= to
}

// omitPrivate omits the ports that are bound to one address. They keep their names, except in long runs.
func (s *service) omitPrivate(address string, ports []int) {
	slices.Sort(ports)
	for ports = slices.Compact(ports); len(ports) > 0; {
		n := rangeLength(ports)
		s.listen(ports[0])
		if n == 1 {
			s.omit("ports", "port %d can't be open on %s alone, so it is not published; use `peer forward`", ports[0], address)
		} else {
			s.omit("ports", "ports %d-%d can't be open on %s alone, so they are not published", ports[0], ports[n-1], address)
		}
		ports = ports[n:]
	}
}

// noteClusterPorts reports the published ports that the cluster has by default. They are not refused, since a machine may
// use other ports, or no tunnel.
func (s *service) noteClusterPorts(all []types.ServicePortConfig, inRange map[mapping]bool) {
	for _, m := range mappingsOf(all) {
		if user := pod.ClusterUser(m.host); user != "" && inRange[m] {
			s.note("the range of %s leaves out port %d, which is for %s", s.in.Name, m.host, user)
		}
	}
	for _, p := range pod.HostPorts(s.out) { // ranges have none of the cluster's
		if user := pod.ClusterUser(int(p.Host)); user != "" {
			s.note("%s can't run on a machine where %s has port %d, as it does by default; publish another port, as in \"%d:%d\"",
				s.in.Name, user, p.Host, p.Host+nearby, p.Pod)
		}
	}
}

// nearby is added to a port of the cluster to suggest another one.
const nearby = 10

// mappingsOf returns the mappings of the ports in order, each once.
func mappingsOf(all []types.ServicePortConfig) (list []mapping) {
	for _, p := range all {
		if m, ok := mappingOf(p); ok {
			list = append(list, m)
		}
	}
	slices.SortFunc(list, func(a, b mapping) int { return cmp.Or(a.host-b.host, a.target-b.target) })
	return slices.Compact(list) // TCP and UDP
}

// publishRanges publishes the long runs of consecutive ports, and returns their mappings.
func (s *service) publishRanges(all []types.ServicePortConfig) map[mapping]bool {
	list := mappingsOf(all)
	inRange, ranges := map[mapping]bool{}, []string{}
	for len(list) > 0 {
		first, n := list[0], 1
		for n < len(list) && list[n] == (mapping{first.host + n, first.target + n}) {
			n++
		}
		if n >= minRange {
			ranges = append(ranges, s.claimRange(list[:n], inRange))
		}
		list = list[n:]
	}
	s.set(pod.FieldPortRanges, api.List(ranges...))
	return inRange
}

// claimRange records that the service publishes a run of ports, and returns the run as a spec writes it.
func (s *service) claimRange(run []mapping, inRange map[mapping]bool) string {
	first, last := run[0], run[len(run)-1]
	text := fmt.Sprintf("%d-%d", first.host, last.host)
	if i := slices.IndexFunc(run, func(m mapping) bool { return s.published[m.host] != "" }); i >= 0 {
		s.refuse("ports", "%d leads to %s already, for TCP and UDP; choose another range than %s", run[i].host, s.published[run[i].host], text)
	}
	for _, m := range run {
		s.published[m.host], inRange[m] = "a range of "+s.in.Name, true
	}
	if first.host != first.target {
		text += fmt.Sprintf(":%d-%d", first.target, last.target)
	}
	return text
}

// refuseCrowding refuses replicas that need the same machine for a volume, and different machines for a port.
func (s *service) refuseCrowding() {
	if s.out.Int("spec.replicas") < 2 || !pod.HasHostPorts(s.out) {
		return
	}
	for _, mount := range s.out.Keys(app + "mounts") {
		at := api.Child(app+"mounts", mount)
		if name := s.out.String(at + ".volume"); name != "" {
			s.refuse("ports", "the replicas share the volume %s, so they run on one machine, where only one can have port %d; "+
				"replace `ports` with `expose` and a Site (see `peer explain site`), or run one replica", name, pod.HostPorts(s.out)[0].Host)
			return
		}
	}
}
