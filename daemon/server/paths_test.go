package server_test

import (
	"maps"
	"slices"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestAListHasOnlyTheRequestedPaths(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Config shop/c", "values: {a: x, ab: y}, files: {f: z}"))
	fields := func(name string, paths ...string) []string {
		got, err := m.admin.Get(t.Context(), &apiv1.GetRequest{Kind: "Config", Namespace: "shop", Name: name, Paths: paths})
		if err != nil {
			t.Fatal(err)
		}
		return slices.Sorted(maps.Keys(got.GetObjects()[0].GetFields()))
	}

	if got := fields("", "spec.values.a", "spec.files"); !slices.Equal(got, []string{"spec.files.f", "spec.values.a"}) {
		t.Errorf("the list has %v", got)
	}
	if all, one := fields(""), fields("c", "spec.files"); len(all) != 3 || len(one) != 3 {
		t.Errorf("a whole list has %v, and one object %v", all, one)
	}
	if _, err := m.admin.Get(t.Context(), &apiv1.GetRequest{Paths: make([]string, 33)}); err == nil {
		t.Error("too many paths were accepted")
	}
}
