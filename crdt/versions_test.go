package crdt

import (
	"maps"
	"reflect"

	"pgregory.net/rapid"
)

// checkVersions compares the single pass over a history with a fold for each entry.
func checkVersions(rt *rapid.T, o *Object) {
	revs := []Rev{}
	for r, v := range o.Versions() {
		revs = append(revs, r)
		if want, _ := o.SpecAt(r.Change); !maps.Equal(v.Spec(), want) {
			rt.Fatalf("the spec at %s is %v, want %v", r.Change, v.Spec(), want)
		}
		if want := o.RevName(r.Change); r.IsRev && v.Name != want {
			rt.Fatalf("revision %s is named %s", want, v.Name)
		}

		before, _ := o.SpecAt(r.Parents...)
		for _, op := range r.Ops {
			if got := v.Before(op.Path); got != before[op.Path] {
				rt.Fatalf("before %s, %s was %q, want %q", r.Change, op.Path, got, before[op.Path])
			}
		}
	}
	if !reflect.DeepEqual(revs, o.Revs()) {
		rt.Fatalf("the history is %v, want %v", revs, o.Revs())
	}
}
