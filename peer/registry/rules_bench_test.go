package registry

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/custom"
)

// BenchmarkCheck measures what three rules add to the cost of a write.
func BenchmarkCheck(b *testing.B) {
	table, _ := custom.Define(kinds.Catalog(), "database", api.Fields{
		`spec.fields."spec.replicas".type`: `"integer"`, `spec.fields."spec.engine".type`: `"string"`, `spec.fields."spec.users.*.role".type`: `"string"`,
	})
	s, problems := compileRules(table, api.Fields{
		"spec.rules.a.check": api.Str("spec.replicas >= 1 && spec.replicas <= 5"),
		"spec.rules.b.check": api.Str("spec.engine != 'sqlite' || spec.replicas == 1"),
		"spec.rules.c.check": api.Str("spec.users.all(u, spec.users[u].role in ['reader', 'writer'])"),
	})
	if len(problems) > 0 {
		b.Fatal(problems)
	}
	f := api.Fields{"spec.replicas": "3", "spec.engine": `"postgres"`, "spec.users.a.role": `"reader"`, "spec.users.b.role": `"writer"`}
	b.ReportAllocs()
	for b.Loop() {
		if broken := s.Check(f); len(broken) > 0 {
			b.Fatal(broken)
		}
	}
}
