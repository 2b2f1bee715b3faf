package text

import (
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/project/fork"
)

// Forks prints a line for each fork that some apps are in.
func (s Style) Forks(apps []*apiv1.Summary) (text string) {
	byName := map[string]*apiv1.ForkInfo{}
	for _, app := range apps {
		if app.GetFork() != nil {
			byName[app.GetObject().GetKey().GetNamespace()] = app.GetFork()
		}
	}

	for _, name := range slices.Sorted(maps.Keys(byName)) {
		info := byName[name]
		f := fork.Fork{Source: info.GetSource()}
		if info.GetEndsMs() != 0 {
			f.Ends = time.UnixMilli(info.GetEndsMs())
		}
		for _, exit := range info.GetAllow() {
			f.Exits = append(f.Exits, fork.Exit{Text: exit})
		}
		text += name + strings.TrimPrefix(strings.Join(f.Describe(s.Now), "; "), "it") + "\n"
	}
	return text
}

// forkColumns returns the further columns of a table of Namespaces, if one of them is a fork.
func forkColumns(list []*apiv1.Object) []column {
	if !slices.ContainsFunc(list, func(o *apiv1.Object) bool { return api.Fields(o.GetFields()).Has(fork.FieldSource) }) {
		return nil
	}

	of := func(title, path string) column {
		return column{title, false, func(s Style, o *apiv1.Object) string { return s.cell(o.GetKey().GetKind(), path, o) }}
	}
	return []column{of("FORK-OF", fork.FieldSource), of("ENDS", fork.FieldEnds), of("ALLOW", fork.FieldAllow)}
}
