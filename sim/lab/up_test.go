package lab

import "testing"

func TestADrainedMachineHasStarted(t *testing.T) {
	for phase, want := range map[string]bool{"ready": true, "draining": true, "drained": true, "silent": false, "": false} {
		if got := works(phase); got != want {
			t.Errorf("works(%q) = %v, want %v", phase, got, want)
		}
	}
}
