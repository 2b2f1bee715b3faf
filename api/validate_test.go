package api_test

import (
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
)

// TestNormalizeIsStable shows that normalizing fields twice changes nothing, and that an object is
// still valid with its defaults.
func TestNormalizeIsStable(t *testing.T) {
	for _, k := range builtin.Kinds() {
		t.Run(k.Name, rapid.MakeCheck(func(t *rapid.T) {
			fields := drawFields(t, k)
			once, problems := builtin.Normalize(k.Name, fields)
			twice, again := builtin.Normalize(k.Name, once)
			if len(problems)+len(again) > 0 || len(api.Diff(once, twice)) > 0 {
				t.Fatalf("%v, %v, %v", problems, again, api.Diff(once, twice))
			}
			if problems := builtin.Validate(k.Name, builtin.Effective(k.Name, once)); len(problems) > 0 {
				t.Fatalf("defaults are not valid: %v", problems)
			}
		}))
	}
}

// TestValidateMerges shows that a merge of two valid specs can be invalid.
func TestValidateMerges(t *testing.T) {
	base := api.Fields{"spec.containers.app.image": api.Str("a"), "spec.volumes.data.type": api.Str("directory")}
	with := func(f api.Fields, edits ...string) api.Fields {
		f = f.Clone()
		for i := 0; i < len(edits); i += 2 {
			if delete(f, edits[i]); edits[i+1] != "" {
				f[edits[i]] = edits[i+1]
			}
		}
		return f
	}
	for _, tt := range []struct {
		name, want string
		fields     api.Fields
	}{
		{"valid", "", base},
		{"a container removed, and its arguments set", "spec.containers.side: image is missing",
			with(base, "spec.containers.side.args", api.List("x"))},
		{"a volume removed, and mounted", `spec.containers.app.mounts.data: the pod has no volume "data"; ` +
			"a volume in spec.volumes needs at least one field, as in data: {type: directory}",
			with(base, "spec.volumes.data.type", "", "spec.containers.app.mounts.data.path", api.Str("/data"))},
		{"the last container removed", "spec.containers: a pod needs at least one container",
			with(base, "spec.containers.app.image", "")},
		{"a field of a later version", "spec.futures: unknown field; the fields are containers, require, spread, apart, dependsOn, " +
			"whenStarted, bindsTo, restart, maxRestarts, " +
			"stop, onLoss, grace, network, runtime, " +
			"labels, host, sysctls, hostname, machineNames, extraHosts, disposable, exclude, access, sleep, oneOff, oneOffPins, " +
			"protocols, updated, volumes",
			with(base, "spec.futures", "1")},
		{"a path spelled in two ways", `spec.labels."a": write this path as spec.labels.a`,
			with(base, `spec.labels."a"`, api.Str("x"))},
		{"a path that is none", `spec..x: field path "spec..x": a segment is empty`,
			with(base, `spec..x`, api.Str("x"))},
		{"a value that is not JSON", "spec.restart: this is a number, but the field takes a string; write \"x\"",
			with(base, "spec.restart", "x")},
		{"NUL", `spec.containers.app.env.A: "\x00" contains a NUL character`,
			with(base, "spec.containers.app.env.A", api.Str("\x00"))},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got []string
			for _, p := range builtin.Validate("Pod", tt.fields) {
				got = append(got, p.String())
			}
			if strings.Join(got, "\n") != tt.want {
				t.Errorf("got  %q\nwant %q", got, tt.want)
			}
		})
	}
}

func TestValidateIsDeterministic(t *testing.T) {
	f := api.Fields{}
	for i := range 50 {
		f[fmt.Sprintf("spec.x%d", i)] = "1"
		f[fmt.Sprintf("spec.containers.c%d.args", i)] = "1"
	}
	want := builtin.Validate("Pod", f)
	for range 10 {
		if got := builtin.Validate("Pod", f.Clone()); !reflect.DeepEqual(got, want) {
			t.Fatal("two judgements of the same fields differ")
		}
	}
}

func TestSpecSize(t *testing.T) {
	f := api.Fields{"spec.containers.app.image": api.Str("a")}
	room := api.MaxSpec - len("spec.containers.app.image") - len(`"a"`) - len("spec.containers.app.env.X") - len(`""`)
	f["spec.containers.app.env.X"] = api.Str(strings.Repeat("x", room))
	if problems := builtin.Validate("Pod", f); len(problems) > 0 {
		t.Errorf("a spec of just the limit: %v", problems)
	}
	f["spec.containers.app.env.X"] = api.Str(strings.Repeat("x", room+1))
	const want = "the spec has 65537 bytes, and the limit is 65536; move large values into the image or a volume"
	if problems := builtin.Validate("Pod", f); len(problems) != 1 || problems[0].Path != "spec" || problems[0].Message != want {
		t.Errorf("a byte more: %v", problems)
	}
}

func TestCheckKey(t *testing.T) {
	for _, tt := range []struct {
		key  api.Key
		want []string // the paths of the problems
	}{
		{api.Key{"Pod", "default", "web"}, nil},
		{api.Key{"Machine", "", "m1"}, nil},
		{api.Key{"Machine", "default", "m1"}, []string{"namespace"}},
		{api.Key{"Pod", "", "web"}, []string{"namespace"}},
		{api.Key{"Pod", "default", strings.Repeat("a", 64)}, []string{"name"}},
		{api.Key{"Pod", "A", "-"}, []string{"name", "namespace"}},
		{api.Key{"Nonsense", "", "x"}, []string{"kind"}},
	} {
		var got []string
		for _, p := range builtin.CheckKey(tt.key) {
			got = append(got, p.Path)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%v: problems at %q, want %q", tt.key, got, tt.want)
		}
	}
}

func TestEditsForApply(t *testing.T) {
	current := api.Fields{
		"spec.restart": api.Str("never"), "spec.runtime": api.Str("crun"), "lifecycle.restart": "3", "lifecycle.target": api.Str("running"),
		"status.machine": api.Str("m1"),
	}
	wanted := api.Fields{"spec.restart": api.Str("always"), "spec.grace": api.Str("5s"), "lifecycle.target": api.Str("stopped")}
	want := []api.FieldDiff{
		{"lifecycle.target", `"running"`, `"stopped"`},
		{"spec.grace", "", `"5s"`},
		{"spec.restart", `"never"`, `"always"`},
		{"spec.runtime", `"crun"`, ""},
	}
	if got := api.EditsForApply(current, wanted); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	if got := api.EditsForApply(current, current); len(got) > 0 {
		t.Errorf("applying what is there edits %v", got)
	}
}

func TestCodes(t *testing.T) {
	if !slices.IsSortedFunc(api.Codes(), func(a, b api.Code) int { return strings.Compare(a.Name, b.Name) }) {
		t.Error("the codes are not sorted")
	}
	for _, c := range api.Codes() {
		if !strings.HasSuffix(c.Doc, ".") || !strings.HasSuffix(c.Do, ".") {
			t.Errorf("%s: write sentences", c.Name)
		}
	}
	if c, ok := api.CodeByName(api.NoMajority); !ok || c.Name != api.NoMajority {
		t.Error("a code is not found by its name")
	}
}

func TestErrors(t *testing.T) {
	err := fmt.Errorf("start peer: %w", api.Errorf(api.DataDirInUse, "open %s: %w", "/data", fs.ErrExist))
	if api.CodeOf(err) != api.DataDirInUse || api.CodeOf(nil) != "" || api.CodeOf(fs.ErrExist) != api.Internal {
		t.Error("the code of an error is not found")
	}
	if !errors.Is(err, fs.ErrExist) || !errors.Is(err, &api.Error{Code: api.DataDirInUse}) || errors.Is(err, &api.Error{Code: api.DiskFull}) {
		t.Error("the error is not known by its code and its cause")
	}
	if want := "start peer: open /data: file already exists"; err.Error() != want {
		t.Errorf("%q, want %q", err, want)
	}
}
