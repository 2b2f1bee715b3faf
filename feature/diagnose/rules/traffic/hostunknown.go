package traffic

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var hostUnknown = rules.Rule[Hosts]{
	Kind: "Site", Code: site.HostUnknown,
	Means: "Visitors have asked 3 times for a host that no site has, and that is nearly one of this site's. Only `why` shows that.",
	Judge: func(h Hosts) []finding.Finding {
		for _, asked := range h.Unknown {
			if i := slices.IndexFunc(h.Own, func(host string) bool { return resembles(asked, host) }); i >= 0 {
				return []finding.Finding{{
					Object: h.Site, Layer: finding.Evidence, Figures: map[string]string{"host": asked, "nearest": h.Own[i]},
					Sentence: fmt.Sprintf("visitors ask for %s, which no site has; this one has %s", asked, h.Own[i]),
				}}
			}
		}
		return nil
	},
}

// number matches the part by which the hosts of a series differ, such as shop1 and shop2. That is no misspelling.
var number = lazy.Regexp(`\d+`)

// resembles reports whether two hosts differ only by www or a wildcard at the start, or by a misspelling of one label.
func resembles(asked, host string) bool {
	if strings.TrimPrefix(asked, "www.") == strings.TrimPrefix(strings.TrimPrefix(host, "*."), "www.") {
		return true
	}

	a, b := strings.Split(asked, "."), strings.Split(host, ".")
	if len(a) != len(b) {
		return false
	}
	different := 0
	for i := range a {
		if a[i] == b[i] || b[i] == "*" {
			continue
		}
		if api.Nearest(a[i], b[i:i+1]) == "" || number().ReplaceAllString(a[i], "0") == number().ReplaceAllString(b[i], "0") {
			return false
		}
		different++
	}
	return different == 1
}
