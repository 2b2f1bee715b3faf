package checks

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	machinekind "starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/netstack/dns"
)

// namesPerPod limits the findings of one pod, so that it can't displace the other findings of its machine.
const namesPerPod = 3

// Lookups reports the pods that keep looking up names that don't exist.
func Lookups(missing []dns.MissingName) (found []*apiv1.Finding) {
	count := map[api.Key]int{}
	for _, m := range missing {
		count[m.Pod]++
		if count[m.Pod] > namesPerPod {
			continue
		}

		hint := fmt.Sprintf("did you mean %s?", m.Nearest)
		if m.Namespaces != "" {
			hint = fmt.Sprintf("the namespaces %s have that name, and NAME.NAMESPACE leads there", finding.List(strings.Fields(m.Namespaces)))
		}
		found = append(found, observe.ForDoctor(finding.Finding{
			Object: m.Pod, Code: pod.NameNotFound, Severity: finding.Warning,
			Figures: map[string]string{
				"name": m.Name, "nearest": m.Nearest, "lookups": strconv.Itoa(m.Lookups), finding.FigureExplains: finding.ExplainsLookups,
			},
			Sentence: fmt.Sprintf("it keeps looking up %s, which does not exist; %s", m.Name, hint),
			Remedy:   finding.Advise("Correct the name in the pod's environment, command or configuration, or create a service with that name."),
		}))
	}
	return found
}

// IPv4Lookups reports the pods that keep asking for the IPv4 addresses of names that have only IPv6.
func IPv4Lookups(names []dns.IPv6Name) (found []*apiv1.Finding) {
	count := map[api.Key]int{}
	for _, n := range names {
		count[n.Pod]++
		if count[n.Pod] > namesPerPod {
			continue
		}

		remedy := "Let the program use IPv6, or set spec.network.alias to true with %s, and give the server an alias too."
		if n.Relayable {
			remedy = "If the program can't use IPv6, set spec.network.ipv4Names to true with %s, " +
				"or give both client and server an IPv4 alias with spec.network.alias."
		}
		found = append(found, observe.ForDoctor(finding.Finding{
			Object: n.Pod, Code: pod.NameLacksIPv4, Severity: finding.Warning,
			Figures:  map[string]string{"name": n.Name, "lookups": strconv.Itoa(n.Lookups), finding.FigureExplains: finding.ExplainsLookups},
			Sentence: fmt.Sprintf("it keeps asking only for the IPv4 address of %s, which exists but has only IPv6", n.Name),
			Remedy:   finding.Run(remedy, "peer edit "+cmp.Or(n.Parent, n.Pod.String())),
		}))
	}
	return found
}

// Resolvers describes an outage of the machine's resolvers, for the machine and for the pods whose lookups fail. It does no harm
// to the other pods. override is the file that replaces the machine's resolv.conf.
func Resolvers(o dns.Outage, override string, pods []api.Key) []*apiv1.Finding {
	names := strings.Join(o.Resolvers, ", ")
	problem := fmt.Sprintf("no resolver answers (%s)", names)
	switch {
	case len(o.Resolvers) == 0:
		problem = "no resolver is configured"
	case o.Rejecting:
		problem = fmt.Sprintf("the resolvers answer only with failures (%s)", names)
	}

	remedy := fmt.Sprintf("name a reachable resolver in /etc/resolv.conf, or in %s, which replaces it if it exists", override)
	found := []*apiv1.Finding{{
		What: "DNS", Code: machinekind.ResolversDown, Severity: finding.Warning.String(), SinceMs: o.Since.UnixMilli(),
		Figures: map[string]string{"resolvers": names, "queries": strconv.Itoa(o.Queries), finding.FigureAffected: strconv.Itoa(len(pods))},
		Rule:    problem + ", so pods find no names outside the cluster",
		Remedy:  remedy,
	}}
	for _, key := range pods {
		found = append(found, observe.ForDoctor(finding.Finding{
			Object: key, Code: machinekind.ResolversDown, Severity: finding.Warning, Since: o.Since,
			Figures:  map[string]string{finding.FigureExplains: finding.ExplainsLookups},
			Sentence: "its lookups of names outside the cluster fail: " + problem,
			Remedy:   finding.Advise("On its machine, %s.", remedy),
		}))
	}
	return found
}
