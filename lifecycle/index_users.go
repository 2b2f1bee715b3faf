package lifecycle

import (
	"starling.dev/starling/api"
)

// PossibleUsers returns the objects of a kind that may use a config or a secret, sorted by key, without children and deleted ones,
// and without one-off pods, which no change of it affects. [Kind.Uses] decides whether they do.
func PossibleUsers(v View, kind *Kind, source api.Key) []*Object {
	if kind.Uses == nil {
		return nil
	}

	sources := kind.Sources
	bySource := Index{Name: "sources", Terms: func(o *Object) (terms []string) {
		switch {
		case o.Deleted || o.Fields.String("spec.parent.object") != "" || o.Fields.Has(api.OneOffPath):
			return nil
		case sources == nil:
			return []string{o.Key.Namespace + "/"}
		}
		for _, key := range sources(o.Key.Namespace, o.Fields) {
			terms = append(terms, key.String())
		}
		return terms
	}}
	return bySource.FindAny(v, kind.Table.Name, source.String(), source.Namespace+"/")
}
