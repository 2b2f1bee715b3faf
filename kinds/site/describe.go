package site

import (
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/internal/finding"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// describe implements [lifecycle.Explainer.Describe].
func describe(s *lifecycle.Scene, of lifecycle.Subject) []string {
	f, scheme := of.Object.Fields, "HTTP, without TLS"
	if Secret(of.Object.Key, f).Name != "" {
		scheme = "HTTPS"
	}
	clauses := []string{fmt.Sprintf("it serves %s by %s", finding.List(served(f)), scheme)}
	if machines := selector.Of(s.Cluster, of.Object.Key.Namespace); !machines.AllowsAll() {
		clauses = append(clauses, fmt.Sprintf("members serve it only if %s allows them", machines.Key))
	}

	for _, r := range Routes(f) {
		var targets []string
		for _, name := range slices.Sorted(maps.Keys(r.Weights)) {
			target := name + ":" + r.Port
			if len(r.Weights) > 1 {
				target += fmt.Sprintf(" (%d%%)", r.Weights[name])
			}
			targets = append(targets, target)
		}
		clauses = append(clauses, fmt.Sprintf("%s goes to %s", r.Path, finding.List(targets)))
	}
	return clauses
}
