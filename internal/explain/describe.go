package explain

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// maxClauses bounds a description. A site may have many routes.
const maxClauses = 8

// description says what an object does whose steps are done. A person may see there that the spec is not the intended one.
func description(scene *lifecycle.Scene, s engine.Seen) string {
	var clauses []string
	switch of := subject(s); {
	case !of.Works():
	case s.Kind.Table.HoldsValues:
		clauses = []string{usersOf(scene, s.Object.Key)}
	case s.Kind.Explainer.Describe != nil:
		clauses = s.Kind.Explainer.Describe(scene, of)
	}

	if len(clauses) > maxClauses {
		clauses = append(clauses[:maxClauses], "...")
	}
	return strings.Join(clauses, "; ")
}

// usersOf names the objects whose specs use the values of a config or secret.
func usersOf(scene *lifecycle.Scene, source api.Key) string {
	var users, tables []string
	for _, k := range kinds.All() {
		if k.Uses == nil {
			continue
		}

		tables = append(tables, k.Table.Plural)
		for _, o := range scene.In(k.Table.Name, source.Namespace) {
			if !o.Fields.Has("spec.parent.object") && len(k.Uses(o.Fields, source, func(string) bool { return true })) > 0 {
				users = append(users, o.Key.String())
			}
		}
	}

	if len(users) == 0 {
		return "none of its namespace's " + finding.List(tables) + " uses it"
	}
	return "it is used by " + finding.List(users)
}
