package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"starling.dev/starling/api"
)

// TestParseYAML parses the documents in testdata/yaml. The files show what is accepted, and the
// exact message of every refusal. To rewrite them, use -rewrite, and review the difference.
func TestParseYAML(t *testing.T) {
	datadriven.Walk(t, "testdata/yaml", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "parse":
				// In the input ␉ means a tab, which editors like to replace. ␀ means nothing; it
				// preserves blank lines.
				input := strings.NewReplacer("␉", "\t", "␀", "").Replace(d.Input)
				specs, err := builtin.ParseYAML("web.yaml", []byte(input))
				if err != nil {
					return fmt.Sprintf("%s\n%s\n", api.CodeOf(err), withoutKinds(err))
				}
				return describeSpecs(specs)
			}
			t.Fatalf("unknown command %s", d.Cmd)
			return ""
		})
	})
}

func describeSpecs(specs []api.Spec) string {
	var b strings.Builder
	for _, s := range specs {
		fmt.Fprintf(&b, "%s (line %d)", s.Key, s.Start.Line)
		if s.Note != "" {
			fmt.Fprintf(&b, " note %q", s.Note)
		}
		b.WriteByte('\n')
		for _, path := range s.Fields.Paths() {
			fmt.Fprintf(&b, "  %s = %s\n", path, s.Fields[path])
		}
	}
	return b.String()
}

const examplePod = `kind: Pod
name: web
spec:
  containers:
    app:
      image: localhost/hello:1
      args: [--listen, "[::]:8080"]
      env: {GREETING: hello}
      resources: {cpu: 500m, memory: 64Mi}
      ports: {http: 8080}
      mounts: {data: {path: /b, readonly: true}, logs: {path: /a}}
  volumes: {data: {type: directory}, logs: {type: directory}}
  require: {disk: ssd}
`

func BenchmarkEffective(b *testing.B) {
	specs, err := builtin.ParseYAML("web.yaml", []byte(examplePod))
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		builtin.Effective("Pod", specs[0].Fields)
	}
}

// TestLocate shows that problems that a peer found in a merge are located in the author's file.
func TestLocate(t *testing.T) {
	specs, err := builtin.ParseYAML("web.yaml", []byte(examplePod))
	if err != nil {
		t.Fatal(err)
	}
	problems := []api.Problem{
		{Path: "spec.containers.app.image", Message: "a"},
		{Path: "spec.containers.app.workdir", Message: "b"},
		{Path: "spec.grace", Message: "c"},
	}
	var got []string
	for _, p := range specs[0].Locate(problems) {
		got = append(got, fmt.Sprintf("%s %d:%d", p.Message, p.At.Line, p.At.Column))
	}
	if want := "a 6:14, b 5:5, c 3:1"; strings.Join(got, ", ") != want {
		t.Errorf("located at %s, want %s", strings.Join(got, ", "), want)
	}
	if !problems[0].At.IsZero() {
		t.Error("Locate changed its argument")
	}
}

func TestErrorsQuoteNoSecret(t *testing.T) {
	for _, value := range []string{"987654", "[x987654]", "*987654", `"987654`, "|x987654", "{b: x987654}", "x987654: y"} {
		_, err := builtin.ParseYAML("f", []byte("kind: Secret\nname: x\nspec:\n  values:\n    a: "+value+"\n"))
		if err == nil || strings.Contains(err.Error(), "987654") || !strings.Contains(err.Error(), "f:5:") {
			t.Errorf("%s: %v", value, err)
		}
	}
}
