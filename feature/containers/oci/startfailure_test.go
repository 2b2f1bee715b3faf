package oci

import (
	"errors"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// A deployment does not blame its revision for a fault of the runtime.
func TestOnlyASharedShimThatEndsDuringAStartIsAFaultOfTheRuntime(t *testing.T) {
	for shim, want := range map[string]string{"shared": api.RuntimeUnavailable, "": api.StepFailed} {
		err := startFailure(record{Shim: shim}, errors.New("failed to create shim task: ttrpc: closed: unknown"))
		if step, ok := errors.AsType[*lifecycle.Error](err); !ok || step.Code != want {
			t.Errorf("shim %q: got %#v", shim, step)
		}
	}
}
