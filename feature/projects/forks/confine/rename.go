package confine

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// renamer turns the names of the source's services into those of the fork's, in texts that programs read.
//
// A short name such as db.shop could also be a file, a module or a public host. So it counts only if the source has such a service, and
// where a host stands: in a URL, or as a whole value.
type renamer struct {
	// patterns match values in JSON. Each has a group before the source's name, and one after it.
	patterns []*regexp.Regexp
	to       string
	// hosts are those of the source that the fork replaces.
	hosts []string
}

var texts = []string{
	"spec.values", "spec.containers.*.env", "spec.containers.*.command", "spec.containers.*.args", "spec.containers.*.probes.*.exec",
	"spec.containers.*.postStart", "spec.containers.*.preStop",
}

func newRenamer(c *peer.Core, f fork.Fork) renamer {
	var services []string
	for _, key := range c.Existing() {
		if table := c.Catalog().Table(key.Kind); key.Namespace == f.Source && !table.HoldsValues && !volume.Is(key) {
			services = append(services, regexp.QuoteMeta(key.Name))
		}
	}

	source, service := regexp.QuoteMeta(f.Source), `(?:`+strings.Join(services, "|")+`)\.`
	return renamer{to: "${1}" + f.Name + "${2}", hosts: slices.Sorted(maps.Keys(f.Hosts)), patterns: []*regexp.Regexp{
		regexp.MustCompile(`(\w\.)` + source + `(\.(?:svc|pod)\b)`),
		regexp.MustCompile(`((?://|@)` + service + `)` + source + `([^\w.-])`),
		regexp.MustCompile(`("` + service + `)` + source + `((?::\d+)?")`),
	}}
}

func (r renamer) rename(s *spec) {
	var changed []string
	for _, path := range s.fields.Paths() {
		if !slices.ContainsFunc(texts, func(pattern string) bool { return api.Covers(pattern, path) }) {
			continue
		}

		before := s.fields[path]
		for _, pattern := range r.patterns {
			s.fields[path] = pattern.ReplaceAllString(s.fields[path], r.to)
		}
		if s.fields[path] != before {
			changed = append(changed, path)
		}
		for _, host := range r.hosts {
			if strings.Contains(before, "//"+host) || strings.Contains(before, "//"+hostname.Unicode(host)) {
				s.note("%s still has a URL of %s, which may lead the fork's visitors to its source", path, host)
			}
		}
	}
	if len(changed) > 0 {
		s.note("names of the source's services now lead to the fork's, in %s", finding.List(changed))
	}
}
