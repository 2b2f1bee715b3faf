package home

import (
	"errors"
	"testing"

	"starling.dev/starling/peer/identity"
)

// Only when a removed machine's pods have ended does its error forbid another start.
func TestRetired(t *testing.T) {
	why, ok := Removal(RemovedError(identity.Machine{Name: "m4", Reason: "sold"}))
	if !ok {
		t.Fatal("the error of a removed machine is not told apart")
	}
	if _, vain := Removal(Retired(why, nil)); !vain {
		t.Error("a machine whose pods have ended would be started again")
	}
	failed := errors.New("containerd does not answer")
	err := Retired(why, failed)
	if _, vain := Removal(err); vain || !errors.Is(err, failed) {
		t.Errorf("a machine with pods would not be started again, or it is not said why: %v", err)
	}
}
