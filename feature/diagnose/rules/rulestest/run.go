package rulestest

import (
	"fmt"
	"path"
	"reflect"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"go.yaml.in/yaml/v4"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

// maxClause limits the first clause of a rule's sentence. A headline adds the object's name.
const maxClause = 90

// Run runs the fixture of each rule of a set.
func Run[F any](t *testing.T, set rules.Set[F]) {
	for _, rule := range set {
		name := path.Join(reflect.TypeFor[F]().Name(), rule.Code)
		t.Run(name, func(t *testing.T) { runFixture(t, path.Join("testdata", name+".txt"), rule) })
	}
}

func runFixture[F any](t *testing.T, file string, rule rules.Rule[F]) {
	var firing string
	var hasNearMiss bool
	datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
		switch {
		case d.Cmd == "fires":
			firing = d.Input
		case d.Cmd == "quiet" && firing != "":
			hasNearMiss = true
		default:
			d.Fatalf(t, "want fires, or quiet after it")
		}

		var facts F
		for _, text := range []string{firing, d.Input} {
			decoder := yaml.NewDecoder(strings.NewReader(text))
			decoder.KnownFields(true)
			if err := decoder.Decode(&facts); err != nil {
				d.Fatalf(t, "%v", err)
			}
		}

		found := rules.Set[F]{rule}.Judge(facts)
		if (len(found) > 0) != (d.Cmd == "fires") {
			d.Fatalf(t, "%s gives %d findings\n%s", d.Cmd, len(found), describe(t, found))
		}
		return describe(t, found)
	})

	if !hasNearMiss {
		t.Errorf("%s needs facts that fire the rule, and similar ones that don't", file)
	}
}

func describe(t *testing.T, list []finding.Finding) string {
	var b strings.Builder
	for _, f := range list {
		if clause, _ := finding.FirstClause(f.Sentence); f.Layer <= finding.Cause && len(clause) > maxClause {
			t.Errorf("the first clause is too long for a headline: %s", clause)
		}

		fmt.Fprintf(&b, "%s, %s: %s\n", f.Layer, f.Severity, f.Sentence)
		if f.Remedy.Text != "" {
			fmt.Fprintf(&b, "to do: %s\n", f.Remedy.Text)
		}
		if figures := f.EncodeFigures(); figures != nil {
			fmt.Fprintf(&b, "figures: %s\n", strings.TrimPrefix(fmt.Sprint(figures), "map"))
		}
	}
	return b.String()
}
