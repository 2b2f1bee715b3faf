package kinds

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/cockroachdb/datadriven"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// TestFields edits every field of a kind's table, one at a time, and prints the steps that run as a
// result. The plan must name the same steps. To rewrite the table, run this command, and review the
// difference:
//
//	go test ./kinds -run TestFields -rewrite
func TestFields(t *testing.T) {
	datadriven.RunTest(t, "testdata/fields.txt", func(t *testing.T, d *datadriven.TestData) string {
		kind, ok := Catalog().KindByName(d.Cmd)
		if !ok {
			t.Fatalf("there is no kind %q", d.Cmd)
		}
		var b strings.Builder
		w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		for _, f := range kind.Fields {
			if f.Owner != api.People || api.Below(f.Path, "spec.volumes") || strings.HasSuffix(f.Path, ".volume") { // these need a cluster
				continue
			}
			for _, v := range others(kind.Name, f) {
				fmt.Fprintf(w, "%s\t%s\t%s\n", f.Path, v, editField(t, kind.Name, f, v))
			}
		}
		w.Flush() // a strings.Builder never fails
		return b.String()
	})
}

// whole returns a spec with a value for every field that other fields depend on.
func whole(kind string) api.Fields {
	if kind == "Machine" {
		return api.Fields{"spec.labels.x": `"old"`}
	}
	return api.Fields{
		"spec.containers.x.image": `"localhost/hello:1"`, "spec.containers.x.env.x": `"old"`, "spec.containers.x.ports.x": "8080",
		"spec.containers.x.resources.cpu": `"500m"`, "spec.containers.x.resources.memory": `"64Mi"`,
		"spec.containers.x.mounts.x.path": `"/data"`, "spec.containers.x.mounts.x.machine": `"/srv"`, "spec.labels.x": `"old"`,
		"spec.containers.x.probes.liveness.http": `":8080/"`,
	}
}

// editField changes one field of a pod or machine at rest, and returns the steps that ran.
func editField(t *testing.T, kind string, f api.Field, value string) string {
	t.Helper()
	fields := whole(kind)
	l := newLife(t, kind, fields)
	if e := l.settle(); e.Verdict != lifecycle.Converged {
		t.Fatalf("%s: %s is %s before the edit: %v", f.Path, kind, e.Verdict, l.g.Explain(&e))
	}
	l.takeRan()
	if strings.HasSuffix(f.Path, ".refresh") {
		l.host.Rebuilt = " again" // a plan has to expect that the tag has moved
	}
	edited := fields.Clone()
	edited[concrete(f)] = value
	before := l.o
	l.edit(edited)
	plan := l.g.Plan(nil, before, l.o, l.goal(), l.env(), l.cluster, l.derived)
	e := l.settle()
	ran := l.takeRan()
	if planned := planned(plan); !slices.Equal(slices.Sorted(slices.Values(planned)), slices.Sorted(slices.Values(ran))) {
		t.Errorf("%s: %s was planned, and %s ran", f.Path, planned, ran)
	}
	text := strings.Join(ran, ", ")
	if e.Verdict != lifecycle.Converged {
		chain := l.g.Explain(&e)
		text += ": " + chain[len(chain)-1].Message
	}
	return strings.TrimSpace(text)
}

// planned returns the steps that a plan would run or undo.
func planned(plan []lifecycle.PlanStep) []string {
	var list []string
	for _, p := range plan {
		switch p.Action {
		case "run", "rerun":
			list = append(list, p.Step)
		case "undo":
			list = append(list, "undo "+p.Step)
		}
	}
	return list
}

// concrete returns the field's path as in [whole].
func concrete(f api.Field) string {
	return strings.ReplaceAll(strings.ReplaceAll(f.Path, "probes.*", "probes.liveness"), "*", "x")
}

// others returns valid values of the field that differ from its current one.
func others(kind string, f api.Field) []string {
	old := Catalog().Effective(kind, whole(kind))[concrete(f)]
	if strings.HasSuffix(f.Path, ".share") {
		return []string{`"nfs://nas/srv"`}
	}
	if len(f.Enum) == 0 {
		return []string{map[api.Type]string{
			api.TypeString: `"new"`, api.TypeInt: "7", api.TypeBool: "true", api.TypeStrings: `["new"]`, api.TypeCPU: `"1"`,
			api.TypeBytes: `"128Mi"`, api.TypeDuration: `"42s"`, api.TypePort: "9090",
		}[f.Type]}
	}
	var values []string
	for _, v := range f.Enum {
		if api.Str(v) != old {
			values = append(values, api.Str(v))
		}
	}
	return values
}
