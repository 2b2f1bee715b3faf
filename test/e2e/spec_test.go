//go:build system

package e2e

import (
	"fmt"
	"strings"
)

// podSpec is the pod that most tests use. Empty fields are omitted from the spec.
type podSpec struct {
	name    string
	image   string // empty means helloImage
	args    string // YAML list in brackets
	probes  string // YAML map
	cpu     string
	memory  string
	require string // LABEL: VALUE
	grace   string // for a silent machine; short, to keep the tests fast
	restart string
	more    string // lines below spec, indented by two
}

// serve makes the program listen on the port that the tests use.
const serve = `[--listen, "[::]:8080"]`

// readyOnceListening is for pods that get requests as soon as they are ready. On a busy machine, a program starts slower than its clients.
const readyOnceListening = `{readiness: {tcp: 8080, period: 500ms}}`

func (p podSpec) String() string {
	if p.image == "" {
		p.image = helloImage
	}
	if p.grace == "" {
		p.grace = "2s"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "kind: Pod\nname: %s\nspec:\n  containers:\n    app:\n      image: %s\n", p.name, p.image)
	line := func(indent int, key, value string) {
		if value != "" {
			fmt.Fprintf(&b, "%*s%s: %s\n", indent, "", key, value)
		}
	}
	line(6, "args", p.args)
	line(6, "probes", p.probes)
	if p.cpu+p.memory != "" {
		b.WriteString("      resources:\n")
		line(8, "cpu", p.cpu)
		line(8, "memory", p.memory)
	}
	if p.require != "" {
		line(2, "require", "{"+p.require+"}")
	}
	line(2, "grace", p.grace)
	line(2, "restart", p.restart)
	line(2, "stop", "{grace: 2s}")
	b.WriteString(p.more)
	return b.String()
}

// set joins pods into one change set.
func set(pods ...podSpec) string {
	var docs []string
	for _, p := range pods {
		docs = append(docs, p.String())
	}
	return strings.Join(docs, "---\n")
}
