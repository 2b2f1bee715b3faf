package api_test

import (
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/pod"
)

func TestOwners(t *testing.T) {
	for _, tt := range []struct{ kind, path, want string }{
		{"Pod", "spec.containers.app.image", api.People},
		{"Pod", "lifecycle.restart", api.People},
		{"Pod", "status.machine", pod.LoopScheduler},
		{"Pod", `status.refusals."a.b"`, pod.LoopAdmission},
		{"Pod", "status.refusals", pod.LoopAdmission},
		{"Pod", "status.containers.*.pid", pod.LoopContainer},
		{"Pod", "status.containers.app", pod.LoopContainer},
		{"Pod", "status", api.People}, // several owners: no loop may claim all of it
		{"Pod", "status.nonsense", api.People},
		{"Pod", "status.loops.audit.passed", "audit"},
		{"Pod", "status.loops", api.People},
		{"Pod", `status.loops."a.b".x`, api.People},
		{"Machine", "status.prefix", machine.LoopRoutes},
		{"Pod", "spec.parent.slot", api.OwnerParent},
		{"Deployment", "spec.containers.app.image", api.People},
		{"Deployment", "status.slots.0.ready", deployment.LoopDeployment},
		{"Nonsense", "status.prefix", api.People},
	} {
		if got := builtin.OwnerOf(tt.kind, tt.path); got != tt.want {
			t.Errorf("builtin.OwnerOf(%s, %s) = %q, want %q", tt.kind, tt.path, got, tt.want)
		}
	}
}

func TestStepOwners(t *testing.T) {
	for _, tt := range []struct{ kind, step, want string }{
		{"Pod", "schedule", pod.LoopScheduler},
		{"Pod", "admit", pod.LoopAdmission},
		{"Pod", "image", pod.LoopImage},
		{"Pod", "storage", pod.LoopVolume},
		{"Pod", "ready", pod.LoopReadiness},
		{"Pod", "inventory", api.People},
		{"Pod", "audit:check", "audit"},
		{"Pod", "Audit:check", api.People},
		{"Nonsense", "audit:check", "audit"},
		{"Machine", "inventory", machine.LoopInventory},
		{"Nonsense", "schedule", api.People},
	} {
		if got := builtin.StepOwner(tt.kind, tt.step); got != tt.want {
			t.Errorf("builtin.StepOwner(%s, %s) = %q, want %q", tt.kind, tt.step, got, tt.want)
		}
	}
}

// TestSpecOwners shows that the spec of a child belongs to its parent's loop, and to no other loop.
func TestSpecOwners(t *testing.T) {
	for _, tt := range []struct{ kind, creator, want string }{
		{"Pod", "user:alice", api.People},
		{"Pod", "loop:deployment", deployment.LoopDeployment},
		{"Pod", "loop:scheduler", api.People},
		{"Machine", "loop:inventory", api.People},
		{"Deployment", "loop:deployment", api.People},
	} {
		if got := builtin.SpecOwner(tt.kind, tt.creator); got != tt.want {
			t.Errorf("builtin.SpecOwner(%s, %s) = %q, want %q", tt.kind, tt.creator, got, tt.want)
		}
	}
}

// builtin is the catalog that the tests use.
var builtin = kinds.Catalog()

// TestTables checks the properties of each table that the package relies on.
func TestTables(t *testing.T) {
	if !slices.IsSortedFunc(builtin.Kinds(), func(a, b api.Table) int { return strings.Compare(a.Name, b.Name) }) {
		t.Error("Kinds is not sorted")
	}
	for _, k := range builtin.Kinds() {
		seen := map[string]bool{}
		for _, f := range k.Fields {
			if seen[f.Path] {
				t.Errorf("%s: %s is there twice", k.Name, f.Path)
			}
			seen[f.Path] = true
			checkRow(t, k, f)
		}
		for _, g := range k.Groups {
			if !slices.ContainsFunc(k.Fields, func(f api.Field) bool { return f.Path == g.Path || api.Below(f.Path, g.Path) }) {
				t.Errorf("%s: group %s has no field", k.Name, g.Path)
			}
		}
		checkNodes(t, k, builtin.Root(k.Name))
	}
}

func checkRow(t *testing.T, k api.Table, f api.Field) {
	t.Helper()
	status := strings.HasPrefix(f.Path, "status.") || strings.HasPrefix(f.Path, "spec.parent.")
	if status != (f.Owner != api.People) {
		t.Errorf("%s: %s has owner %q: status belongs to loops, everything else to people", k.Name, f.Path, f.Owner)
	}
	if !strings.HasSuffix(f.Doc, ".") {
		t.Errorf("%s: the documentation of %s is not a sentence", k.Name, f.Path)
	}
	if f.Default == "" {
		return
	}
	if got, err := api.Canonical(f.Default); err != nil || got != f.Default {
		t.Errorf("%s: the default of %s is not canonical: %s, %v", k.Name, f.Path, f.Default, err)
	}
}

func checkNodes(t *testing.T, k api.Table, n *api.Node) {
	t.Helper()
	for _, c := range n.Children {
		if c.Name == "*" && (len(n.Children) != 1 || c.Group.Key.Name == "") {
			t.Errorf("%s: %s needs a key rule and no named siblings", k.Name, c.Path)
		}
		if c.Field != nil && len(c.Children) > 0 {
			t.Errorf("%s: %s is a field and has fields below it", k.Name, c.Path)
		}
		if c.Field == nil && c.Name != "*" && c.Group.Doc == "" && !strings.Contains(c.Path, "*.resources") {
			t.Errorf("%s: %s has no documentation", k.Name, c.Path)
		}
		checkNodes(t, k, c)
	}
}

func TestEffective(t *testing.T) {
	in := api.Fields{
		"spec.containers.app.image":             api.Str("a"),
		"spec.containers.app.mounts.data.path":  api.Str("/data"),
		"spec.containers.side.mounts.data.path": api.Str("/data"),
		"spec.containers.side.image":            api.Str("b"),
		"spec.volumes.data.type":                api.Str("directory"),
		"spec.stop.grace":                       api.Duration(3e9),
	}
	before := in.Clone()
	out := builtin.Effective("Pod", in)
	for path, want := range map[string]string{
		"spec.containers.app.mounts.data.readonly":  "false",
		"spec.containers.side.mounts.data.readonly": "false",
		"spec.onLoss":       `"wait"`,
		"spec.stop.grace":   `"3s"`,
		"lifecycle.target":  `"ready"`,
		"lifecycle.restart": "0",
	} {
		if out[path] != want {
			t.Errorf("%s = %s, want %s", path, out[path], want)
		}
	}
	if len(api.Diff(before, in)) != 0 {
		t.Error("Effective changed its argument")
	}
	if got := builtin.Effective("Pod", api.Fields{}).String("spec.onLoss"); got != pod.LossReplace {
		t.Errorf("without volumes: partition %q", got)
	}
}
