package cli

import (
	"errors"
	"io"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/test/manual"
)

func compileSchema(t *testing.T, text string) *jsonschema.Schema {
	t.Helper()
	parsed, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}

	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("starling.json", parsed); err != nil {
		t.Fatal(err)
	}
	return compiler.MustCompile("starling.json")
}

// validate checks each document of a file, as an editor does.
func validate(schema *jsonschema.Schema, text string) error {
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document any
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = schema.Validate(document)
		}
		if err != nil {
			return err
		}
	}
}

type specExample struct{ file, text string }

// specExamples returns the specs in the pages, in the folder examples, and beside the kinds.
func specExamples(t *testing.T) (list []specExample) {
	isSpec := regexp.MustCompile(`(?m)^\{?kind: `).MatchString
	for _, file := range sourceTree(t).Texts {
		switch {
		case strings.Contains(file.Path, "testdata/"):
		case path.Ext(file.Path) == ".yaml" && isSpec(file.Body):
			list = append(list, specExample{file.Path, file.Body})
		case path.Ext(file.Path) == ".md":
			for _, b := range manual.Blocks(file.Body) {
				if b.Language == "yaml" && isSpec(b.Text) {
					list = append(list, specExample{file.Path, b.Text})
				}
			}
		}
	}
	return list
}

func TestSchemaAndProgramAcceptEveryExample(t *testing.T) {
	examples := specExamples(t)
	if len(examples) < 50 {
		t.Fatalf("found only %d examples", len(examples))
	}

	catalog := withDefinitions(kinds.Catalog(), examples)
	text, err := catalog.JSONSchema()
	if err != nil {
		t.Fatal(err)
	}

	schema := compileSchema(t, string(text))
	for _, e := range examples {
		_, err := catalog.ParseYAML(e.file, []byte(e.text))
		if err := errors.Join(err, validate(schema, e.text)); err != nil {
			t.Errorf("%s: %v", e.file, err)
		}
	}
}

// withDefinitions adds the kinds and targets that the examples define.
func withDefinitions(catalog *api.Catalog, examples []specExample) *api.Catalog {
	added := map[api.Key]bool{}
	for _, e := range examples {
		specs, _ := catalog.ParseYAML(e.file, []byte(e.text)) // it may use a later definition
		for _, s := range specs {
			if extend := catalog.Table(s.Key.Kind).Extend; extend != nil && !added[s.Key] {
				added[s.Key] = true
				catalog = extend(catalog, s.Key.Name, s.Fields)
			}
		}
	}
	return catalog
}

func TestSchemaRejectsMistakes(t *testing.T) {
	var out strings.Builder
	c := quiet(func(string) string { return "" })
	c.Term.Out, c.Term.Errs = &out, io.Discard
	if code := runLine(t.Context(), c, []string{"explain", "--schema", "--socket", t.TempDir() + "/none"}); code != 0 {
		t.Fatalf("without a peer, the exit code is %d", code)
	}
	schema := compileSchema(t, out.String())

	const good = `{kind: Pod, name: web, x-a: 1, spec: {restart: always, containers: {app: {image: a, env: {N: 1}, ports: {http: 80}}}}}`
	if err := validate(schema, good); err != nil {
		t.Fatal(err)
	}
	for from, to := range map[string]string{
		"ports": "prots", "spec": "spek", "Pod": "Pdo", "always": "allways", "80": "80000", "image: a, ": "", "name: web, ": "",
		"x-a: 1": "status: {}", "{N: 1}": "[N=1]", "restart: always": "replicas: 2",
	} {
		if validate(schema, strings.Replace(good, from, to, 1)) == nil {
			t.Errorf("the schema accepts %q in place of %q", to, from)
		}
	}

	image, _ := kinds.Catalog().FieldOf("Pod", "spec.containers.app.image")
	if !strings.Contains(out.String(), `"description": "`+image.Doc[:20]) {
		t.Error("the schema lacks the description of the image")
	}
}
