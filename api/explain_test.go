package api_test

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"starling.dev/starling/api"
	"starling.dev/starling/test/manual"
)

func TestExplain(t *testing.T) {
	datadriven.RunTest(t, "testdata/explain.txt", func(t *testing.T, d *datadriven.TestData) string {
		text, err := builtin.Explain(d.Input)
		if err != nil {
			return api.CodeOf(err) + ": " + withoutKinds(err) + "\n"
		}
		return text
	})
}

var kindsListed = regexp.MustCompile(`the kinds are [A-Za-z, ]*`)

// withoutKinds returns an error's text without its list of kinds, which changes with each new kind.
func withoutKinds(err error) string {
	return kindsListed.ReplaceAllString(err.Error(), "the kinds are …")
}

// TestExplainAll shows that every row and every group of each table can be explained.
func TestExplainAll(t *testing.T) {
	for _, k := range builtin.Kinds() {
		for _, f := range k.Fields {
			if _, err := builtin.Explain(k.Name + "." + f.Path); err != nil {
				t.Errorf("%s: %v", f.Path, err)
			}
		}
		for _, g := range k.Groups {
			if _, err := builtin.Explain(k.Name + "." + g.Path); err != nil {
				t.Errorf("%s: %v", g.Path, err)
			}
		}
	}
}

var rewriteDocs = flag.Bool("rewrite-docs", false, "rewrite docs/reference")

func TestReferenceIsCurrent(t *testing.T) {
	pages := builtin.Reference(func(kind string) string { return exampleOf(t, kind) })
	pages["errors.md"] = api.ErrorReference()
	for file, want := range pages {
		manual.KeepCurrent(t, "../docs/reference/"+file, want, *rewriteDocs)
	}
}

// exampleOf returns the example in a kind's folder, which must be a valid spec of that kind.
func exampleOf(t *testing.T, kind string) string {
	t.Helper()
	files, _ := filepath.Glob("../kinds/*/" + strings.ToLower(kind) + ".yaml") // the pattern is valid
	if len(files) != 1 {
		t.Fatalf("the folder of %s needs one example, %s.yaml", kind, strings.ToLower(kind))
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}

	specs, err := builtin.ParseYAML(files[0], text)
	if err != nil || len(specs) != 1 || specs[0].Key.Kind != kind {
		t.Fatalf("%s is no spec of a %s: %v", files[0], kind, err)
	}
	return string(text)
}
