//go:build system

package oci

import "testing"

func TestHasContainerUntilThePodIsRemoved(t *testing.T) {
	f := newFixture(t)
	has := func(name string) bool { return f.Containers().HasContainer(f.ctx, f.pod.ID, name) }

	f.ensure(app())
	if !has(app().Name) || has("other") {
		t.Errorf("it has the pod's container: %v; another one: %v", has(app().Name), has("other"))
	}

	if err := f.Containers().Remove(f.ctx, f.pod.ID); err != nil {
		t.Fatal(err)
	}
	if has(app().Name) {
		t.Error("the container has outlived its pod")
	}
}
