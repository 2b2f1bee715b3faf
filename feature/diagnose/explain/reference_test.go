package explain

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/test/manual"
)

var rewrite = flag.Bool("rewrite-docs", false, "rewrite docs/reference/findings.md")

const referenceHead = `# Codes of findings

<!-- Generated from kinds/ and feature/diagnose/rules/; a test keeps it current. -->

A finding says that something is wrong although the steps are done, or soon will be; see [Troubleshooting](../guide/troubleshooting.md).
Codes are for programs and don't change. An object also inherits the findings of the objects that do its work.

An object has at most 20 harms and 20 remarks, and a machine sends at most 256 findings. A question waits 5 seconds for fresh checks.
The last edit is one of the last 24 hours. Earlier failures of a step are known from the cluster's last 4,096 results.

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

	manual.KeepCurrent(t, "../../../docs/reference/findings.md", b.String(), *rewrite)
}
