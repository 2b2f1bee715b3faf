package oci

import (
	"errors"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// A deployment does not blame its revision for this code.
func TestAShimThatEndsDuringAStartIsAFaultOfTheRuntime(t *testing.T) {
	err := startFailure(record{}, errors.New("failed to create shim task: ttrpc: closed: unknown"))
	if step, ok := errors.AsType[*lifecycle.Error](err); !ok || step.Code != api.RuntimeUnavailable {
		t.Errorf("got %#v", step)
	}
}
