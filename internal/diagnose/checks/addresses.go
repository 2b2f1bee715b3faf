package checks

import (
	"fmt"
	"net/netip"
	"slices"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/netstack/service"
)

// ipv6Word matches text that may be an IPv6 address.
var ipv6Word = lazy.Regexp(`[[:xdigit:]]{1,4}(?::[[:xdigit:]]{0,4}){2,7}`)

// StaleAddresses reports the containers whose variables or arguments have an address of the cluster that belongs to nothing.
func StaleAddresses(containers []Container, directory *service.Directory, cluster netip.Prefix) (found []*apiv1.Finding) {
	vacant := vacancy(directory, cluster)
	for _, c := range containers {
		if field, address := staleAddress(c, vacant); address.IsValid() {
			found = append(found, c.report(finding.Finding{
				Code: pod.AddressStale, Severity: finding.Warning,
				Figures:  map[string]string{"address": address.String(), finding.FigureExplains: finding.ExplainsConnections},
				Sentence: fmt.Sprintf("has the cluster address %s in its %s, and no pod or service has that address", address, field),
				Remedy:   c.edit("A pod that is created again gets a new address. Put the name of its deployment or service there with %s."),
			}))
		}
	}
	return found
}

// vacancy returns a function that reports whether an address of the cluster belongs to nothing.
func vacancy(directory *service.Directory, cluster netip.Prefix) func(netip.Addr) bool {
	return func(a netip.Addr) bool {
		bytes := a.As16()
		drawn := bytes[12]|bytes[13] != 0 // the lower ones are reserved; see netstack.RandomAddress
		_, owned := directory.Owner(a)
		return directory.Synced() && cluster.Contains(a) && drawn && !owned
	}
}

// KeptAddresses reports the containers whose recent errors name an address of the cluster that belongs to nothing, although their
// specs don't have it. Call it after [Output.Check].
func (o *Output) KeptAddresses(containers []Container, directory *service.Directory, cluster netip.Prefix) (found []*apiv1.Finding) {
	vacant := vacancy(directory, cluster)
	for _, c := range containers {
		l := o.logs[c.ID]
		if l == nil || l.leader == nil || l.leader.severity(c, o.Now()) < finding.Warning {
			continue
		}

		address := addressIn(l.leader.newest, vacant)
		dials := slices.Contains([]string{"refused", "unreachable", "timeout"}, l.leader.symptom.name) // a warning has a symptom
		if _, inSpec := staleAddress(c, vacant); !dials || !address.IsValid() || inSpec.IsValid() {
			continue
		}
		found = append(found, c.report(finding.Finding{
			Code: pod.AddressStale, Severity: finding.Warning,
			Figures:  map[string]string{"address": address.String(), finding.FigureExplains: finding.ExplainsConnections},
			Sentence: fmt.Sprintf("still connects to %s, which no pod or service has; it may have kept the address of a pod that is gone", address),
			Remedy: finding.Run("Run %s. If the program looks names up only at its start, let it use a Service with address: true.",
				"peer restart "+c.Owner),
		}))
	}
	return found
}

// addressIn returns the first address in a text that matches, or zero.
func addressIn(text string, matches func(netip.Addr) bool) netip.Addr {
	for _, word := range ipv6Word().FindAllString(text, -1) {
		if a, err := netip.ParseAddr(word); err == nil && matches(a) {
			return a
		}
	}
	return netip.Addr{}
}

// staleAddress returns the first such address, and the field of the container that has it.
func staleAddress(c Container, vacant func(netip.Addr) bool) (field string, address netip.Addr) {
	for _, name := range c.variables() {
		if a := addressIn(c.Setup.Env[name].Text, vacant); a.IsValid() {
			return "variable " + name, a
		}
	}
	return "command or args", addressIn(c.Setup.CommandLine, vacant)
}
