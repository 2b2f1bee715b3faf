package pod

import (
	"testing"

	"starling.dev/starling/api"
)

func TestOnlyAccessToTheWholeClusterWeakensIsolation(t *testing.T) {
	for role, want := range map[string]int{AccessViewer: 0, AccessOperator: 0, AccessClusterViewer: 1, AccessClusterAdmin: 1} {
		if got := Weakened(api.Fields{FieldAccess: api.Str(role)}); len(got) != want {
			t.Errorf("%s: got %q", role, got)
		}
	}
}

func TestCommonAccessIsNoMoreThanEither(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{"", AccessClusterAdmin, ""},
		{"", AccessViewer, ""},
		{AccessOperator, AccessOperator, AccessOperator},
		{AccessViewer, AccessOperator, AccessViewer},
		{AccessViewer, AccessClusterViewer, AccessViewer},
		{AccessOperator, AccessClusterViewer, AccessViewer},
		{AccessOperator, AccessClusterAdmin, AccessOperator},
		{AccessClusterViewer, AccessClusterAdmin, AccessClusterViewer},
	} {
		if one, other := CommonAccess(c.a, c.b), CommonAccess(c.b, c.a); one != c.want || other != c.want {
			t.Errorf("%q and %q have %q and %q in common, want %q", c.a, c.b, one, other, c.want)
		}
	}
}

func TestAMountCannotCoverTheSocket(t *testing.T) {
	for path, want := range map[string]int{"/run/starling": 1, "/run/starling/peer.sock": 1, "/run": 0, "/run/starlings": 0} {
		problems := 0
		count := func(string, string, ...any) { problems++ }
		f := api.Fields{"spec.containers.a.mounts.m.path": api.Str(path)}
		accessRules(f, count) // without access, any path will do

		f[FieldAccess] = api.Str(AccessViewer)
		accessRules(f, count)
		if problems != want {
			t.Errorf("%s has %d problems, want %d", path, problems, want)
		}
	}
}
