package metrics

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/internal/dev/manual"
)

var rewriteDocs = flag.Bool("rewrite-docs", false, "rewrite docs/reference/metrics.md")

const referenceHead = `# Metrics

<!-- Generated from internal/telemetry/metrics/declared.go; a test keeps it current. -->

Names never change. [Monitoring](../guide/monitoring.md) shows how to scrape them.
`

func referenceTable(title string, families []Family) string {
	text := "\n## " + title + "\n\n| name | type | labels | meaning |\n|---|---|---|---|\n"
	for _, f := range families {
		text += fmt.Sprintf("| `%s` | %s | %s | %s |\n", f.Name, strings.ToLower(f.Type.String()), strings.Join(f.Labels, ", "), f.Help)
	}
	return text
}

func TestReferenceIsCurrent(t *testing.T) {
	want := referenceHead + referenceTable("Of each machine", OfMachine()) + referenceTable("Of the cluster", OfCluster())
	manual.KeepCurrent(t, "../../../docs/reference/metrics.md", want, *rewriteDocs)
}
