package explain

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds"
)

var rewrite = flag.Bool("rewrite", false, "rewrite docs/reference/findings.md")

const referenceHead = `# Codes of findings

<!-- Generated from the folders in kinds/; a test keeps it current. -->

A finding says that something is wrong although the steps are done, or soon will be; see [why](../guide/why.md).
Codes are for programs and don't change. An object also inherits the findings of the objects that do its work.

| code | declared by | meaning |
|---|---|---|
`

func TestReferenceIsCurrent(t *testing.T) {
	var b strings.Builder
	b.WriteString(referenceHead)
	declared := map[string]string{}
	add := func(kind string, docs []finding.Doc) {
		for _, d := range docs {
			if other, taken := declared[d.Code]; taken {
				t.Errorf("%s and %s both declare %s", other, kind, d.Code)
			}
			declared[d.Code] = kind
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", d.Code, kind, d.Means)
		}
	}
	add("all kinds", finding.General())
	for _, k := range kinds.All() {
		add(k.Table.Name, k.Explainer.Codes)
	}

	const file = "../../../docs/reference/findings.md"
	if *rewrite {
		if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != b.String() {
		t.Errorf("%s is out of date (%v); run go test ./internal/diagnose/explain -rewrite", file, err)
	}
}
