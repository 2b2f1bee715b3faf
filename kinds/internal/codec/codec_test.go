package codec

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
)

type specView api.Fields

func (specView) Root() string { return "spec" }

type name string

type trouble struct {
	Message string `path:"trouble"`
	Crashes bool   `path:"crashes,always"`
}

type child struct {
	State   name `path:"state"`
	Trouble trouble
}

type machines struct {
	Names map[int]string `path:"*"`
	Count Optional[int]  `path:"count"`
}

type Embedded struct {
	Ready int `path:"status.ready,always"`
}

type sample struct {
	Spec specView
	Embedded
	Alarm    time.Time                     `path:"alarm"`
	Grace    time.Duration                 `path:"grace"`
	CPU      CPU                           `path:"size.cpu"`
	Memory   Bytes                         `path:"size.memory"`
	Scaled   Raw                           `path:"scaled"`
	Proofs   []name                        `path:"proofs"`
	Before   api.Fields                    `path:"before"`
	Children map[int]child                 `path:"children"`
	Machines machines                      `path:"machines"`
	Images   map[string]string             `path:"containers.*.image"`
	Digests  map[string]map[int64][]string `path:"digests"`
}

func TestEachTypeHasOneFlatForm(t *testing.T) {
	value := sample{
		Alarm: time.Unix(1e9, 5).UTC(), Grace: 90 * time.Second, CPU: 500, Memory: 1 << 20, Scaled: `"3"`, Proofs: []name{"a", "b"},
		Before:   api.Fields{"spec.replicas": "2"},
		Children: map[int]child{0: {State: "serving"}, 12: {Trouble: trouble{Message: "it exits"}}},
		Machines: machines{Names: map[int]string{0: "m1"}, Count: Some(0)},
		Images:   map[string]string{"app": "web:1", "a.b": ""},
		Digests:  map[string]map[int64][]string{"app": {7: {"x"}}},
	}
	want := api.Fields{
		"status.ready": "0", "alarm": `"2001-09-09T01:46:40.000000005Z"`, "grace": `"90s"`, "size.cpu": `"500m"`, "size.memory": `"1Mi"`,
		"scaled": `"3"`, "proofs": `["a","b"]`, "before.spec.replicas": "2",
		"children.0.state": `"serving"`, "children.12.trouble": `"it exits"`, "children.12.crashes": "false",
		"machines.0": `"m1"`, "machines.count": "0",
		"containers.app.image": `"web:1"`, `containers."a.b".image`: `""`, "digests.app.7": `["x"]`,
	}
	if got := Encode(value); !maps.Equal(got, want) {
		t.Errorf("the flat form is\n%v, want\n%v", got, want)
	}

	value.Spec = specView(want)
	if got := Decode[sample](want); !reflect.DeepEqual(got, value) {
		t.Errorf("the struct is\n%+v, want\n%+v", got, value)
	}
}

func TestZeroValuesAreAbsent(t *testing.T) {
	got, want := Encode(sample{Proofs: []name{}, Children: map[int]child{1: {}}}), api.Fields{"status.ready": "0"}
	if !maps.Equal(got, want) {
		t.Errorf("the flat form is %v, want %v", got, want)
	}
}

func TestUndeclaredFieldsAreNotRead(t *testing.T) {
	got := Decode[sample](api.Fields{
		"alarms": `"2001-09-09T01:46:40Z"`, "grace.long": `"1s"`, "before": "1", "children.x.state": `"serving"`, "children.1.other": "1",
		"containers.app.user": `"root"`, "containers": "1", "": "1",
	})
	if got.Spec = nil; !reflect.DeepEqual(got, sample{}) {
		t.Errorf("the struct is %+v, want it zero", got)
	}
}

func TestEachFieldHasOneSpelling(t *testing.T) {
	for _, path := range []string{
		"scaled.", "machines.count.", "machines.0.", "machines.00", "machines.+0", `containers."app".image`, "containers.app.image.",
		`containers."a\u002eb".image`, "containers.app..image", "containers.*.image", `"scaled"`, "digests.app.07", "children.1.state.",
	} {
		got := Decode[sample](api.Fields{path: `"x"`})
		if got.Spec = nil; !reflect.DeepEqual(got, sample{}) {
			t.Errorf("%s is read: %+v", path, got)
		}
	}
}

func TestPathsCoverAllThatIsWritten(t *testing.T) {
	want := []string{
		"spec", "status.ready", "alarm", "grace", "size.cpu", "size.memory", "scaled", "proofs", "before", "children", "machines",
		"containers.*.image", "digests",
	}
	if got := Paths[sample](); !slices.Equal(got, want) {
		t.Errorf("the paths are %q, want %q", got, want)
	}
	if got, want := Paths[child](), []string{"state", "trouble", "crashes"}; !slices.Equal(got, want) {
		t.Errorf("the paths are %q, want %q", got, want)
	}
}

func TestPartsReplaceTheRootOfAView(t *testing.T) {
	type reads struct {
		Spec    specView
		Machine string `path:"status.machine"`
	}

	got := Paths[reads]("spec.network", "spec.containers.*.ports")
	if want := []string{"status.machine", "spec.network", "spec.containers.*.ports"}; !slices.Equal(got, want) {
		t.Errorf("the paths are %q, want %q", got, want)
	}
}

func TestAnyKeyAndTextSurvives(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		images := rapid.MapOfN(rapid.OneOf(rapid.String(), rapid.StringMatching(`[a.*"\\]*`)), rapid.String(), 1, 4).Draw(t, "images")
		if got := Decode[sample](Encode(sample{Images: images})).Images; !maps.Equal(got, images) {
			t.Errorf("the map is %q, want %q", got, images)
		}
	})
}

func TestCheckFindsWrongPathsAndTypes(t *testing.T) {
	type reads struct {
		Right    map[string]string `path:"spec.containers.*.image"`
		Misspelt int               `path:"spec.replica"`
		Mistyped string            `path:"spec.replicas"`
		Derived  bool              `path:"children"`
		OwnField bool              `path:"status.loops.deployment.stuck"`
	}
	table := api.Table{Name: "Deployment", Fields: []api.Field{
		{Path: "spec.containers.*.image", Type: api.TypeString}, {Path: "spec.replicas", Type: api.TypeInt},
		{Path: "status.ready", Type: api.TypeInt, Owner: "deployment"},
	}}

	want := "a Deployment has no field spec.replica\nspec.replicas of a Deployment has the type integer, not string"
	if err := Check[reads](table, "status.loops.deployment.stuck"); err == nil || err.Error() != want {
		t.Errorf("the error is %q, want %q", err, want)
	}

	want = "the outputs of the loop deployment lack status.ready"
	if err := CheckOwned[reads](table, "deployment"); err == nil || err.Error() != want {
		t.Errorf("the error is %q, want %q", err, want)
	}
}

func TestAMistakeInADeclarationPanics(t *testing.T) {
	type untagged struct{ Ready bool }
	type unexported struct {
		ready bool `path:"ready"`
	}
	type float struct {
		Load float64 `path:"load"`
	}
	type wildcard struct {
		Image string `path:"containers.*.image"`
	}
	_ = unexported{ready: true}

	for name, paths := range map[string]func(...string) []string{
		"untagged": Paths[untagged], "unexported": Paths[unexported], "float": Paths[float], "wildcard": Paths[wildcard],
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if message, _ := recover().(string); !strings.HasPrefix(message, "codec: ") {
					t.Errorf("the panic is %q, want one of the codec", message)
				}
			}()
			paths()
		})
	}
}
