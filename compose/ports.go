package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// minRange is the number of consecutive ports from which they become a range. Fewer keep their names, and answer at localhost.
const minRange = 101

// mapping is a port of the machines that leads to a port of a service.
type mapping struct{ host, target int }

// mappingOf returns a port's mapping. ok is false unless the port has one number, on all addresses.
func mappingOf(p types.ServicePortConfig) (m mapping, ok bool) {
	host, err := strconv.Atoi(p.Published)
	return mapping{host, int(p.Target)}, err == nil && host > 0 && onAllAddresses(p)
}

func onAllAddresses(p types.ServicePortConfig) bool {
	return slices.Contains([]string{"", "0.0.0.0", "::"}, p.HostIP)
}

// ports converts `ports`. The loader has split ranges into single ports, of which a spec can't hold thousands.
func (s *service) ports() {
	all := take(&s.in.Ports)
	inRange := s.publishRanges(all)
	for _, p := range all {
		if m, ok := mappingOf(p); ok && inRange[m] {
			s.set("spec.network.publish", api.Bool(p.Mode != "host"))
		} else {
			s.publish(p)
		}
	}
	s.refuseCrowding()
}

// publishRanges publishes the long runs of consecutive ports, and returns their mappings.
func (s *service) publishRanges(all []types.ServicePortConfig) map[mapping]bool {
	var list []mapping
	for _, p := range all {
		if m, ok := mappingOf(p); ok {
			list = append(list, m)
		}
	}
	slices.SortFunc(list, func(a, b mapping) int { return cmp.Or(a.host-b.host, a.target-b.target) })
	list = slices.Compact(list) // TCP and UDP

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
