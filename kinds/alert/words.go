package alert

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// definition is the kind whose objects define custom kinds.
const definition = "Kind"

// unknownWords warns of the kinds and codes in an alert's selection that nothing is known to have. They are not refused: a custom loop
// may have codes of its own, and a kind may be defined later.
func unknownWords(d *lifecycle.Draft, s Spec) (list []string) {
	check := func(field string, patterns []string) {
		for _, text := range patterns {
			p, at := parsePattern(text), fmt.Sprintf("%s: %q in %s", s.Key, text, field)
			if known := knownKinds(d); !fitsAny(p.kind, known) {
				list = append(list, fmt.Sprintf("%s matches nothing, since there is no kind %s%s", at, p.kind, api.DidYouMean(p.kind, known)))
			}
			if known := knownCodes(d); !fitsAny(p.code, known) {
				hint := api.DidYouMean(p.code, known)
				list = append(list, fmt.Sprintf("%s matches nothing, unless a custom loop has the code %s%s", at, p.code, hint))
			}
		}
	}
	check(fieldOnly, s.only)
	check(fieldExcept, s.except)
	return list
}

func fitsAny(part string, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return fits(part, word) })
}

// knownKinds returns the names of the kinds in lower case, with the custom ones that exist or are in the same change set.
func knownKinds(d *lifecycle.Draft) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(d.Kinds)) {
		names = append(names, strings.ToLower(name))
	}
	for _, o := range d.Cluster.Objects(definition) {
		if !o.Deleted {
			names = append(names, o.Key.Name)
		}
	}
	for _, e := range d.Edits {
		if e.Key.Kind == definition && e.After != nil {
			names = append(names, e.Key.Name)
		}
	}
	return names
}

// knownCodes returns the built-in codes of errors and findings.
func knownCodes(d *lifecycle.Draft) (codes []string) {
	docs := finding.General()
	for _, name := range slices.Sorted(maps.Keys(d.Kinds)) {
		docs = append(docs, d.Kinds[name].Explainer.Codes...)
	}

	for _, code := range api.Codes() {
		codes = append(codes, code.Name)
	}
	for _, doc := range docs {
		codes = append(codes, doc.Code)
	}
	return codes
}
