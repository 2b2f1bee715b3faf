package metrics

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/test/manual"
)

var rewriteDocs = flag.Bool("rewrite-docs", false, "rewrite docs/reference/metrics.md")

const referenceHead = `# Metrics

<!-- Generated from feature/telemetry/metrics/declared.go; a test keeps it current. -->

Names never change. [Monitoring](../guide/monitoring.md) shows how to scrape them.

The cluster's metrics are on the port of one machine: the first reachable manager, by name, whose port is open. Each side of a
partition has one. A problem that begins by the passing of time alone shows up to a minute late.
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
