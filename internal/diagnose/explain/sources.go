package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// unusedSources reports the configs and secrets that a person has just written, and that nothing uses. For a workload, it searches
// the namespace. Otherwise it checks only the object that was asked about.
func unusedSources(c *peer.Core, scene *lifecycle.Scene, related []engine.Seen) (list []finding.Finding) {
	const lately, searched = time.Hour, 10 // the search for users reads all workloads
	asked := related[0].Object.Key
	hasPods := includesPod(related)

	var changes []change
	for _, k := range kinds.All() {
		if !k.Table.HoldsValues {
			continue
		}
		for _, o := range scene.In(k.Table.Name, asked.Namespace) {
			if !hasPods && o.Key != asked {
				continue
			}
			s, _ := c.See(o.Key)
			last, ok := lastChange(s)
			byLoop := strings.HasPrefix(last.author, api.ProgramAuthor) // it reads its own, as sites do their certificates
			if ok && !byLoop && scene.Now.Sub(last.at) < lately && !configuresCluster(o.Key) && o.Key.Name != config.Inventory {
				changes = append(changes, last)
			}
		}
	}

	slices.SortStableFunc(changes, func(a, b change) int { return b.at.Compare(a.at) })
	for _, last := range changes[:min(len(changes), searched)] {
		if len(list) == maxHints {
			break
		}
		what := unusedPart(c, related, last)
		if what == "" {
			continue
		}

		remedy := finding.Advise("If that should have an effect, mount it or refer to it, or change the one that is in use.")
		if configuresCluster(api.Key{Namespace: api.DefaultNamespace, Name: last.key.Name}) {
			remedy = finding.Advise("The machines read %s only in the namespace default. If it is meant for them, move it there.", last.key.Name)
		}
		list = append(list, finding.Finding{
			Object: last.key, Code: finding.SourceUnused, Severity: finding.Notice, Since: last.at, Remedy: remedy,
			Sentence: fmt.Sprintf("%s wrote %s %s ago, but nothing uses %s", last.author, last.key, scene.Ago(last.at), what),
		})
	}
	return list
}

// unusedPart returns "it" if nothing uses a config or secret. If nothing uses the only value that its last change has set, it
// returns words for that. Otherwise it returns "".
func unusedPart(c *peer.Core, related []engine.Seen, last change) string {
	keys := peer.Users(c, last.key)
	if len(keys) == 0 && !usedBy(related, last.key, func(string) bool { return true }) {
		return "it"
	}

	source, _ := c.See(last.key)
	name, isValue := strings.CutPrefix(last.fields[0], "spec.values.")
	if last.creates || len(last.fields) != 1 || !isValue || !source.Object.Fields.Has(last.fields[0]) {
		return ""
	}

	users := slices.Clone(related)
	for _, key := range keys {
		if s, ok := c.See(key); ok {
			users = append(users, s)
		}
	}
	if !usedBy(users, last.key, func(value string) bool { return api.Join(value) == name }) {
		return "its value " + name
	}
	return ""
}

// usedBy reports whether one of some objects uses some values of a config or a secret. After a rollback, pods may although their
// parent doesn't.
func usedBy(objects []engine.Seen, source api.Key, values func(name string) bool) bool {
	return slices.ContainsFunc(objects, func(s engine.Seen) bool {
		return s.Kind.Uses != nil && len(s.Kind.Uses(s.Object.Fields, source, values)) > 0
	})
}

// configuresCluster reports whether a config or secret is one from which all machines take their settings.
func configuresCluster(key api.Key) bool {
	return key.Namespace == api.DefaultNamespace && (key.Name == "registries" || key.Name == "log-shipping")
}
