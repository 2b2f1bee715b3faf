package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/schema"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"github.com/sirupsen/logrus"

	"starling.dev/starling/api"
)

// samples is the content of testdata/schema.yaml. Its keys are paths in the schema, in which * is a name and [] an item of a list.
// A path stands for all that end with it.
type samples struct {
	// Base is the project that gets each key, and Beside has the keys that an object needs to be valid.
	Base   map[string]any
	Beside map[string]map[string]any
	// Names has the name for a *, and Values the ordinary values of the keys that don't take any text or number.
	Names  map[string]string
	Values map[string][]any
	// Same gives the reason why a key changes nothing and gets no line. PATH=VALUE means one value, and PATH.** all keys inside.
	Same map[string]string
}

// lookUp returns the longest key of a table with which a path ends, or "".
func lookUp[T any](table map[string]T, path string) (found string) {
	for key := range table {
		if strings.HasSuffix("."+path, "."+key) && len(key) > len(found) {
			found = key
		}
	}
	return found
}

// schemaKey is a key of the specification.
type schemaKey struct {
	types []string
	enum  []any
}

// schemaKeys returns all keys of the specification's JSON schema, by path.
func schemaKeys(t *testing.T) map[string]*schemaKey {
	type node struct {
		Ref                           string `json:"$ref"`
		Type, AdditionalProperties    json.RawMessage
		Enum                          []any
		Items                         *node
		OneOf, AnyOf, AllOf           []node
		Properties, PatternProperties map[string]node
		Defs                          map[string]node `json:"$defs"`
	}
	var root node
	if err := json.Unmarshal([]byte(schema.Schema), &root); err != nil {
		t.Fatal(err)
	}

	keys := map[string]*schemaKey{}
	var walk func(path string, n node)
	walk = func(path string, n node) {
		key := cmp.Or(keys[path], &schemaKey{})
		keys[path] = key
		key.types = append(key.types, regexp.MustCompile(`\w+`).FindAllString(string(n.Type), -1)...)
		key.enum = append(key.enum, n.Enum...)

		if n.Ref != "" {
			walk(path, root.Defs[filepath.Base(n.Ref)])
		}
		for _, variant := range slices.Concat(n.OneOf, n.AnyOf, n.AllOf) {
			walk(path, variant)
		}
		for name, inner := range n.Properties {
			walk(path+"."+name, inner)
		}
		for pattern, inner := range n.PatternProperties {
			if pattern != "^x-" {
				walk(path+".*", inner)
			}
		}
		if n.Items != nil {
			walk(path+".[]", *n.Items)
		}
	}
	for name, section := range root.Properties {
		walk(name, section)
	}
	return keys
}

// ordinary returns values that people would write for a key. A list or a map gets its values from the keys inside.
func (s samples) ordinary(path string, key *schemaKey) []any {
	switch given := lookUp(s.Values, path); {
	case given != "":
		return s.Values[given]
	case key.enum != nil:
		return key.enum
	case slices.Contains(key.types, "integer") || slices.Contains(key.types, "number"):
		return []any{3, 5}
	case slices.Contains(key.types, "boolean"):
		return []any{true}
	case slices.Contains(key.types, "string"):
		return []any{"one", "two"}
	}
	return nil
}

var zeros = map[string][]any{
	"string": {"", "0", "0s"}, "integer": {0}, "number": {0}, "boolean": {false}, "null": {nil},
	"array": {[]any{}}, "object": {map[string]any{}},
}

// absent is the value of a key that is not written.
type absent struct{}

// with returns a copy of a tree that has a value at the rest of a path.
func (s samples) with(tree any, at string, rest []string, value any) any {
	if len(rest) == 0 {
		return value
	}
	step := rest[0]
	below := strings.TrimPrefix(at+"."+step, ".")
	if step == "[]" && value == (absent{}) && len(rest) == 1 {
		return absent{}
	}
	if step == "[]" {
		return []any{s.with(nil, below, rest[1:], value)}
	}

	old, _ := tree.(map[string]any)
	object := map[string]any{}
	maps.Copy(object, old)
	maps.Copy(object, s.Beside[lookUp(s.Beside, at)])
	maps.Copy(object, s.Beside[lookUp(s.Beside, below+" needs")])
	maps.DeleteFunc(object, func(_ string, value any) bool { return value == "(none)" })
	if step == "*" {
		step = cmp.Or(s.Names[lookUp(s.Names, below)], "one")
	}

	object[step] = s.with(object[step], below, rest[1:], value)
	if object[step] == (absent{}) {
		delete(object, step)
	}
	return object
}

// reading is what Docker Compose reads in a file, and what Starling makes of it.
type reading struct {
	docker    string // as `docker compose config` prints it
	invalid   error
	namespace string
	objects   map[api.Key]api.Fields
	builds    []Build
	lines     []string // the omissions, or the refusal
}

func readingOf(t *testing.T, dir string, tree any) (o reading) {
	file := filepath.Join(dir, "compose.yaml")
	text, _ := json.Marshal(tree)
	if err := os.WriteFile(file, text, 0o644); err != nil {
		t.Fatal(err)
	}

	variables := []string{"one=1", "two=2", "PASSWORD=3"}
	details := types.ConfigDetails{WorkingDir: dir, ConfigFiles: types.ToConfigFiles([]string{file}), Environment: types.NewMapping(variables)}
	project, err := loader.LoadWithContext(t.Context(), details, func(l *loader.Options) {
		l.SetProjectName("p", false)
		l.SkipResolveEnvironment = true
	})
	if err != nil {
		return reading{invalid: err}
	}
	config, _ := json.Marshal([]any{project, project.DisabledServices})
	o.docker = string(config)

	build := func(_ context.Context, b Build) (string, error) {
		slices.Sort(b.Flags)
		o.builds = append(o.builds, b)
		return b.Image, nil
	}
	p, err := Read(t.Context(), Options{Files: []string{file}, Environment: variables, Build: build})
	if err != nil {
		o.lines = []string{"refused: " + err.Error()}
		return o
	}
	o.namespace, o.objects, o.lines = p.Namespace, p.Objects, p.Omitted
	return o
}

func (o reading) runsLike(other reading) bool {
	return o.namespace == other.namespace && reflect.DeepEqual(o.objects, other.objects) && reflect.DeepEqual(o.builds, other.builds)
}

// names reports whether the project is refused, or a line names a key or one above it. without is the reading without that key.
func (o reading) names(path string, without reading) bool {
	steps := strings.Split(strings.ReplaceAll(path, ".[]", ""), ".")
	for _, line := range o.lines {
		refusal, isRefused := strings.CutPrefix(line, "refused: ")
		if isRefused && !slices.Contains(without.lines, line) {
			return true
		}
		if isRefused {
			_, line, _ = strings.Cut(refusal, "compose.yaml: ")
		}

		setting, _, _ := strings.Cut(strings.Replace(line, "-pre-start-1", ".pre_start", 1), ": ") // the hook is a job of its own
		named := strings.Split(setting, ".")
		if len(named) > 3 && named[0] == "services" && (named[2] == "secrets" || named[2] == "configs") && steps[0] == named[2] {
			named = named[2:] // it is reported for the service that uses it
		}
		n := min(len(named), len(steps))
		if slices.EqualFunc(steps[:n], named[:n], func(step, name string) bool { return step == "*" || step == name }) {
			return true
		}
	}
	return false
}

// Each value of each key changes the objects in its own way, or gets a line, or is invisible to Docker too, or has a listed reason.
func TestEveryKeyOfTheSpecificationIsAccountedFor(t *testing.T) {
	logrus.SetOutput(io.Discard) // the loader warns of old spellings

	var s samples
	text, _ := os.ReadFile("testdata/schema.yaml")
	if err := yaml.Unmarshal(text, &s); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "p")
	if err := os.CopyFS(dir, os.DirFS("testdata/schema")); err != nil {
		t.Fatal(err)
	}

	keys, unused := schemaKeys(t), maps.Clone(s.Same)
	for _, path := range slices.Sorted(maps.Keys(keys)) {
		if strings.HasPrefix(path, "jobs.*.") { // a job is left out as a whole
			continue
		}
		for _, value := range s.silentValues(t, dir, path, keys[path]) {
			text, _ := json.Marshal(value)
			reason := cmp.Or(lookUp(s.Same, path+"="+string(text)), lookUp(s.Same, path))
			for above := path; reason == "" && strings.Contains(above, "."); {
				above = above[:strings.LastIndex(above, ".")]
				reason = lookUp(s.Same, above+".**")
			}
			if reason == "" {
				t.Errorf("%s=%s has no effect of its own, and no line names it", path, text)
			}
			delete(unused, reason)
		}
	}
	for key := range unused {
		t.Errorf("%s is listed as having no effect, but has one", key)
	}
}

// silentValues returns the values of a key that Docker Compose tells from its absence or from each other, but Starling does not.
func (s samples) silentValues(t *testing.T, dir, path string, key *schemaKey) (silent []any) {
	steps := strings.Split(path, ".")
	without := readingOf(t, dir, s.with(s.Base, "", steps, absent{}))
	earlier := []reading{without}

	values := s.ordinary(path, key)
	ordinary := len(values)
	for _, name := range unique(key.types) {
		values = slices.Concat(values, zeros[name])
	}

	for i, value := range values {
		got := readingOf(t, dir, s.with(s.Base, "", steps, value))
		if got.invalid != nil && i < ordinary {
			t.Errorf("the sample %s=%v is invalid: %v", path, value, got.invalid)
		}
		isRefusedZero := got.objects == nil && i >= ordinary
		if got.invalid != nil || isRefusedZero || got.names(path, without) {
			continue
		}
		if got.objects == nil {
			t.Errorf("the samples around %s are %s", path, fmt.Sprint(got.lines))
			return nil
		}

		hasNoKeys := reflect.DeepEqual(value, map[string]any{}) && !strings.HasSuffix(path, "*")
		isSameToDocker := hasNoKeys || slices.ContainsFunc(earlier, func(o reading) bool { return o.docker == got.docker })
		if slices.ContainsFunc(earlier, got.runsLike) && (i < ordinary || !isSameToDocker) {
			silent = append(silent, value)
		}
		earlier = append(earlier, got)
	}
	return silent
}
