package confine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/peer"
)

// Value names one value of a secret, in any namespace.
type Value struct{ Secret, Name string }

// Values returns the values of the secrets among some specs of one namespace.
func Values(specs map[api.Key]api.Fields) map[Value]string {
	all := map[Value]string{}
	for key, spec := range specs {
		if !secret.Is(key) {
			continue
		}
		for name, content := range spec.Map(secret.Values) {
			all[Value{key.Name, name}] = content
		}
	}
	return all
}

// UsedValues reports which of some values the specs of one namespace use.
func UsedValues(all map[Value]string, specs map[api.Key]api.Fields) map[Value]bool {
	used := map[Value]bool{}
	for _, kind := range kinds.All() {
		for user, spec := range specs {
			if user.Kind != kind.Table.Name || kind.Uses == nil {
				continue
			}
			for v := range all {
				isIt := func(name string) bool { return name == v.Name }
				used[v] = used[v] || len(kind.Uses(spec, secret.Key(user.Namespace, v.Secret), isIt)) > 0
			}
		}
	}
	return used
}

// Withheld reports which values of a project only those parts use that its fork leaves out. That includes unused copies of them, such as
// the variables that a deploy has stored. A proxy's login for DNS counts even if the project no longer uses it.
func Withheld(project, fork map[api.Key]api.Fields) map[Value]bool {
	all := Values(project)
	inFork, unused := UsedValues(all, fork), map[Value]string{}
	for v, content := range all {
		if !inFork[v] {
			unused[v] = content
		}
	}

	contents := loginsForDNS(project)
	for v, isUsed := range UsedValues(unused, project) {
		contents[all[v]] = contents[all[v]] || isUsed
	}

	withheld := map[Value]bool{}
	for v, content := range unused {
		withheld[v] = contents[content]
	}
	return withheld
}

// loginsForDNS returns the contents of the secrets that an apply has copied from a project's proxy.
func loginsForDNS(project map[api.Key]api.Fields) map[string]bool {
	contents := map[string]bool{}
	for key, spec := range project {
		if key != config.Key(key.Namespace, config.Inventory) {
			continue
		}
		for _, login := range site.CopiedLogins(key.Namespace, spec) {
			for _, content := range project[login].Map(secret.Values) {
				contents[content] = true
			}
		}
	}
	return contents
}

// SpecsOf returns the specs that some edits apply.
func SpecsOf(edits []peer.Edit) map[api.Key]api.Fields {
	specs := map[api.Key]api.Fields{}
	for _, e := range edits {
		if e.Kind == peer.EditApply {
			specs[e.Key] = e.Fields
		}
	}
	return specs
}

// Withhold returns the apply of a secret without the withheld values, or false if it had no others.
func (f *Fork) Withhold(e peer.Edit, withheld map[Value]bool) (peer.Edit, bool) {
	spec := e.Fields.Clone()
	var lacks []string
	for _, name := range spec.Keys(secret.Values) {
		if !withheld[Value{e.Key.Name, name}] {
			continue
		}
		for _, group := range []string{secret.Values, secret.Generate, secret.SetBy} {
			delete(spec, api.Child(group, name))
		}
		lacks = append(lacks, name)
	}
	if len(lacks) == 0 {
		return e, true
	}

	f.Notes = append(f.Notes, fmt.Sprintf("%s: the fork leaves out %s, which nothing in it uses", e.Key, strings.Join(lacks, ", ")))
	e.Fields = spec
	return e, len(spec.Keys(secret.Values))+len(spec.Keys(secret.Generate)) > 0
}

// withoutUnusedValues takes the values that only the left-out parts of a change set use out of its confined edits.
func (f *Fork) withoutUnusedValues(given, confined []peer.Edit) (kept []peer.Edit) {
	isOwnSecret := func(e peer.Edit) bool {
		return e.Kind == peer.EditApply && secret.Is(e.Key) && e.Key.Namespace == f.Name
	}
	if !slices.ContainsFunc(confined, isOwnSecret) {
		return confined
	}

	after := map[api.Key]api.Fields{}
	for _, o := range Objects(f.core, f.Name) {
		after[o.Key] = o.Fields
	}
	maps.Copy(after, SpecsOf(confined))
	withheld := Withheld(SpecsOf(given), after)

	for _, e := range confined {
		keep := true
		if isOwnSecret(e) {
			e, keep = f.Withhold(e, withheld)
		}
		if keep {
			kept = append(kept, e)
		}
	}
	return kept
}
