package checks

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack/site"
)

// UnknownHosts reports the sites with a host like one that visitors ask for without success. Anybody can cause that, so each site
// gets one notice at most.
func UnknownHosts(sites []site.Site, report site.Report) (found []*apiv1.Finding) {
	unknown := slices.DeleteFunc(slices.Clone(report.UnknownHosts), func(host string) bool {
		return slices.ContainsFunc(sites, func(s site.Site) bool { return s.Matches(host) }) // it was added meanwhile
	})

	for _, s := range sites {
		for _, asked := range unknown {
			i := slices.IndexFunc(s.Hosts, func(host string) bool { return resembles(asked, host) })
			if i < 0 {
				continue
			}

			found = append(found, observe.ForDoctor(finding.Finding{
				Object: s.Key, Code: sitekind.HostUnknown, Severity: finding.Notice,
				Figures:  map[string]string{"host": asked, "nearest": s.Hosts[i], finding.FigureAside: "true"},
				Sentence: fmt.Sprintf("visitors ask for %s, which no site has; this one has %s", asked, s.Hosts[i]),
				Remedy:   finding.Run("If the site should serve that host, correct or extend spec.hosts with %s.", "peer edit "+s.Key.String()),
			}))
			break
		}
	}
	return found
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
