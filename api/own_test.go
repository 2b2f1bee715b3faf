package api_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/custom"
	"starling.dev/starling/kinds/deployment"
)

// drawKind draws a valid Kind.
func drawKind(t *rapid.T) api.Fields {
	f := api.Fields{"spec.doc": api.Str(drawText().Draw(t, "doc"))}
	types := []api.Type{api.TypeString, api.TypeInt, api.TypeBool, api.TypeStrings, api.TypeCPU, api.TypeBytes, api.TypeDuration, api.TypePort, api.TypeTime, api.TypeJSON}
	for _, path := range []string{"spec.size", "spec.users.*.role", "spec.labels.*", "spec.a.b", "status.loops.db-a.x", "status.loops.db.users.*"} {
		if !rapid.Bool().Draw(t, path) {
			continue
		}
		at := api.Child("spec.fields", path)
		field := api.Field{Type: rapid.SampledFrom(types).Draw(t, "type")}
		f[at+".type"], f[at+".doc"] = api.Str(string(field.Type)), api.Str(drawText().Draw(t, "doc"))
		if people := strings.HasPrefix(path, "spec"); people && field.Type != api.TypeTime && field.Type != api.TypeJSON && rapid.Bool().Draw(t, "default") {
			f[at+".default"] = drawValue(t, field)
		}
	}
	if rapid.Bool().Draw(t, "steps") {
		f["spec.steps.make.loop"], f["spec.steps.make.reads"], f["spec.steps.make.undo"] = api.Str("db"), api.List("spec"), api.Bool(true)
		if rapid.Bool().Draw(t, "every") {
			f["spec.steps.make.every"] = api.Duration(1e6 * drawMillis(t))
		}
		f["spec.targets.stopped.doc"] = api.Str("nothing runs")
	}
	if rapid.Bool().Draw(t, "rules") {
		f["spec.rules.r.check"], f["spec.rules.r.message"] = api.Str(drawText().Draw(t, "check")), api.Str("no")
	}
	return f
}

// database is the Kind that the tests use.
const database = `
kind: Kind
name: database
spec:
  doc: A database for one application.
  columns: [spec.engine, status.loops.db.endpoint]
  fields:
    spec.engine: {type: string, enum: [postgres, sqlite], default: postgres, doc: Which program serves it.}
    spec.size: {type: bytes, required: true, doc: How much it may hold.}
    spec.users.*.role: {type: string, enum: [reader, writer], default: reader, doc: What the user may do.}
    status.loops.db.endpoint: {type: string, owner: db, doc: Where it answers.}
  steps:
    provision: {loop: db, reads: [spec], outputs: [status.loops.db]}
  targets:
    stopped: {doc: Nothing runs., goal: true}
`

// TestOwnKind shows that objects of a custom kind are checked as strictly as those of a built-in
// one, wherever in the file the Kind is.
func TestOwnKind(t *testing.T) {
	const object = "kind: Database\nname: main\nspec:\n  size: 1024Mi\n  users: {alice: {}, bob: {role: writer}}\n"
	for _, file := range []string{database + "---\n" + object, object + "---\n" + database} {
		specs, err := builtin.ParseYAML("db.yaml", []byte(file))
		if err != nil || len(specs) != 2 {
			t.Fatalf("%d specs, %v", len(specs), err)
		}
		main := specs[0]
		if main.Key.Kind == "Kind" {
			main = specs[1]
		}
		if main.Key.String() != "database/main" || main.Fields["spec.size"] != `"1Gi"` {
			t.Errorf("read %s with size %s", main.Key, main.Fields["spec.size"])
		}
	}
	for edit, want := range map[string]string{
		"size: 1024Mi -> siez: 1Gi":       "db.yaml:4:3: spec.siez: unknown field; did you mean size?\n   4 |   siez: 1Gi\n     |   ^",
		"size: 1024Mi -> size: much":      "db.yaml:4:9: spec.size:",
		"role: writer -> role: wirter":    `"wirter" is not one of reader, writer; did you mean writer?`,
		"kind: Database -> kind: Databse": "did you mean Database?",
		"  size: 1024Mi\n -> ":            "size is missing",
	} {
		old, new, _ := strings.Cut(edit, " -> ")
		_, err := builtin.ParseYAML("db.yaml", []byte(strings.Replace(object, old, new, 1)+"---\n"+database))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q:\n%v\nwant\n%s", edit, err, want)
		}
	}
}

// The table of a custom kind has defaults, owners and goals.
func TestDefineKind(t *testing.T) {
	specs, err := builtin.ParseYAML("db.yaml", []byte(database))
	if err != nil {
		t.Fatal(err)
	}
	k, ok := custom.Define(builtin, "database", specs[0].Fields)
	if !ok || k.Name != "Database" || k.Plural != "databases" {
		t.Fatalf("%v %+v", ok, k)
	}
	c := builtin.With(k)
	if found, ok := c.KindByName("DATABASES"); !ok || found.Name != "Database" {
		t.Errorf("by its plural: %v %s", ok, found.Name)
	}
	with := c.Effective("Database", api.Fields{"spec.users.alice.role": `"writer"`, "spec.size": `"1Gi"`})
	if with["spec.engine"] != `"postgres"` || with["lifecycle.target"] != `"ready"` {
		t.Errorf("with defaults: %v", with)
	}
	if f, _ := c.FieldOf("Database", "lifecycle.target"); fmt.Sprint(f.Enum) != "[ready stopped]" {
		t.Errorf("the goals are %v", f.Enum)
	}
	if f, _ := c.FieldOf("Database", "status.loops.db.endpoint"); f.Owner != "db" {
		t.Errorf("the endpoint belongs to %q", f.Owner)
	}
	text, err := c.Explain("database.spec.users.*.role")
	if err != nil || !strings.Contains(text, "owner:    people") || !strings.Contains(text, "default:  reader") {
		t.Errorf("%v\n%s", err, text)
	}
}

// Names determine the owner, whether the kind is known or not.
func TestOwnersOfUnknownKinds(t *testing.T) {
	for path, want := range map[string]string{
		"spec.size": api.People, "lifecycle.target": api.People, "status.loops.db.endpoint": "db", "spec.parent.id": api.OwnerParent, "status.ready": api.People,
	} {
		if got := builtin.OwnerOf("Database", path); got != want {
			t.Errorf("%s belongs to %q, want %q", path, got, want)
		}
	}
	for creator, want := range map[string]string{"user:alice": api.People, "loop:db": "db", "loop:deployment": deployment.LoopDeployment, "loop:inventory": api.People} {
		if got := builtin.SpecOwner("Pod", creator); got != want {
			t.Errorf("the spec of a pod by %s belongs to %q, want %q", creator, got, want)
		}
	}
	if got := builtin.StepOwner("Database", "db:provision"); got != "db" {
		t.Errorf("the step belongs to %q", got)
	}
	for _, key := range []api.Key{{"Database", "default", "main"}, {"Database", "shop", "main"}, {"Pod", "default", "a"}, {"Machine", "", "m1"}} {
		if back, err := builtin.KeyFromString(key.String()); err != nil || back != key {
			t.Errorf("%s reads back as %+v, %v", key, back, err)
		}
	}
}

// Each problem of a Kind is reported at its position.
func TestBadKinds(t *testing.T) {
	for edit, want := range map[string]string{
		"spec.engine: -> engine:":                                 `"engine" is not a valid path; write one as in spec.size`,
		"spec.engine: -> status.engine:":                          "is in the status, where each loop writes below its own name",
		"spec.engine: -> lifecycle.engine:":                       "fields below lifecycle are the same for all kinds",
		"spec.engine: -> spec.Engine:":                            `"Engine" in "spec.Engine" is not a valid field name`,
		"spec.engine: -> spec.size.x:":                            "spec.size is already a field",
		"spec.engine: -> spec.parent.x:":                          "every kind already has spec.parent",
		"default: postgres -> default: oracle":                    `"oracle" is not one of postgres, sqlite`,
		"owner: db -> owner: people":                              "the path of status.loops.db.endpoint makes db its owner",
		"[spec.engine, -> [spec.engin,":                           `"spec.engin" is not one of spec.fields; did you mean spec.engine?`,
		"outputs: [status.loops.db] -> outputs: [status.loops.x]": "belongs to loop x; loop db writes below status.loops.db",
		"loop: db -> loop: scheduler":                             `"scheduler" is a built-in loop`,
		"type: bytes -> type: byte":                               "did you mean bytes?",
		"name: database -> name: data-base":                       "lower case letters and digits",
		"name: database -> name: pod":                             "the kind Pod already exists",
		"name: database -> name: user":                            `"user" is reserved for a built-in kind`,
		"doc: A database -> plural: secrets\n  doc: A database":   `"secrets" is reserved for a built-in kind`,
	} {
		old, new, _ := strings.Cut(edit, " -> ")
		text := strings.Replace(database, old, new, 1)
		if text == database {
			t.Fatalf("%q changes nothing", edit)
		}
		_, err := builtin.ParseYAML("db.yaml", []byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "^") {
			t.Errorf("%q:\n%v\nwant\n%s", edit, err, want)
		}
	}
}

// FuzzDefineKind checks that the table of every accepted Kind can be used.
func FuzzDefineKind(f *testing.F) {
	f.Add([]byte(database), []byte("kind: Database\nname: x\nspec: {size: 1}"))
	f.Fuzz(func(t *testing.T, kind, object []byte) {
		c := builtin.ExtendFrom(api.ReadYAML("kind", kind))
		specs, err := c.ParseYAML("x", object)
		if err != nil {
			return
		}
		for _, s := range specs {
			if problems := c.Validate(s.Key.Kind, c.Effective(s.Key.Kind, s.Fields)); len(problems) > 0 && soundDefaults(c, s.Key.Kind) {
				t.Fatalf("with defaults: %v", problems)
			}
			again, err := c.ParseYAML("x", c.Render(s.Key, s.Fields))
			if api.CodeOf(err) == api.TooLarge {
				continue
			}
			if err != nil || len(again) != 1 || len(api.Diff(s.Fields, again[0].Fields)) > 0 {
				t.Fatalf("%v: read back otherwise\n%s", err, c.Render(s.Key, s.Fields))
			}
		}
	})
}

// soundDefaults reports whether the defaults of a kind are valid. Those of a fuzzed Kind need not
// be.
func soundDefaults(c *api.Catalog, kind string) bool {
	k, _ := c.KindByName(kind)
	if !k.Custom {
		return true
	}
	for i := range k.Fields {
		f := &k.Fields[i]
		if _, err := f.Normalize(f.Default); f.Default != "" && err != nil || f.Required && f.Default != "" {
			return false
		}
	}
	return true
}
