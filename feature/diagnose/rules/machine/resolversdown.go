package machine

import (
	"fmt"
	"strconv"
	"strings"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
)

var resolversDown = rules.Rule[Resolvers]{
	Kind: "Machine", Code: machine.ResolversDown,
	Means: "The machine's DNS resolvers fail all recent queries, so its pods find no names outside the cluster. That explains the " +
		"failures of the pods that have asked.",
	Judge: func(r Resolvers) (list []finding.Finding) {
		if !r.Down {
			return nil
		}

		names := strings.Join(r.Addresses, ", ")
		problem := fmt.Sprintf("no resolver answers (%s)", names)
		switch {
		case len(r.Addresses) == 0:
			problem = "no resolver is configured"
		case r.Rejecting:
			problem = fmt.Sprintf("the resolvers answer only with failures (%s)", names)
		}

		files := fmt.Sprintf("/etc/resolv.conf, or in %s, which replaces it if it exists", r.Override)
		list = append(list, finding.Finding{
			Topic: "DNS", Severity: finding.Warning, Since: r.Since,
			Figures:  map[string]string{"resolvers": names, "queries": strconv.Itoa(r.Queries)},
			Sentence: problem + "; pods find no names outside the cluster", Remedy: finding.Advise("Name a reachable resolver in %s.", files),
		})
		for _, key := range r.Pods {
			list = append(list, finding.Finding{
				Object: key, Layer: finding.Cause, Explains: finding.Failing | finding.Slow, Since: r.Since,
				Sentence: "its lookups of names outside the cluster fail; " + problem,
				Remedy:   finding.Advise("On its machine, name a reachable resolver in %s.", files),
			})
		}
		return list
	},
}
