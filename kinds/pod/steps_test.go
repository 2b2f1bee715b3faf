package pod

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/digests"
)

func TestTheActingStepsAgreeWithTheTable(t *testing.T) {
	// These fields are for the kinds alone, so the table does not list them.
	unlisted := []string{
		alias.Field, fieldApplied, fieldExposed, fieldOutOfMemory, fieldStalled, FieldRecycled,
		connectedRanges, fieldHasImageVolumes, fieldStale, digests.Path(LoopImage), "status.loops.container.completed",
	}
	err := errors.Join(
		codec.Check[containerReads](table, unlisted...), codec.Check[containerOutputs](table, unlisted...),
		codec.Check[imageReads](table), codec.Check[imageOutputs](table, unlisted...),
		codec.Check[networkReads](table, unlisted...), codec.Check[networkOutputs](table, unlisted...),
		codec.Check[storageReads](table), codec.Check[imageVolumesReads](table), codec.Check[shareReads](table),
		codec.Check[dataReads](table), codec.Check[dataOutputs](table), codec.Check[objectsOutputs](table),

		codec.CheckOwned[containerOutputs](table, LoopContainer), codec.CheckOwned[imageOutputs](table, LoopImage),
		codec.CheckOwned[networkOutputs](table, LoopNetwork), codec.CheckOwned[storageOutputs](table, LoopVolume),
		codec.CheckOwned[shareOutputs](table, StepShares), codec.CheckOwned[dataOutputs](table, LoopData),
		codec.CheckOwned[objectsOutputs](table, LoopObjects),
	)
	if err != nil {
		t.Error(err)
	}

	declared := slices.Concat(container().Steps[0].Outputs, image().Steps[0].Outputs, networking().Steps[0].Outputs,
		codec.Paths[networkReads]())
	for _, path := range unlisted {
		if !slices.Contains(declared, path) {
			t.Errorf("no struct has the path %s", path)
		}
	}
}

func TestASidecarAlwaysRestartsAndAnInitContainerOnlyAfterAFailure(t *testing.T) {
	for _, tt := range []struct{ role, ofPod, want string }{
		{"", host.RestartNever, host.RestartNever},
		{"", host.RestartAlways, host.RestartAlways},
		{host.RoleSidecar, host.RestartNever, host.RestartAlways},
		{host.RoleInit, host.RestartAlways, host.RestartOnFailure},
		{host.RoleInit, host.RestartNever, host.RestartNever},
	} {
		if got := restartPolicy(tt.role, tt.ofPod); got != tt.want {
			t.Errorf("the role %q in a pod with %s has the policy %s, want %s", tt.role, tt.ofPod, got, tt.want)
		}
	}
}

func TestTheImagesPortIsItsLowestForTCP(t *testing.T) {
	for exposed, want := range map[string]int64{"": 0, "53/udp": 0, "443/tcp 80/tcp 8080": 80, "53/udp 0/tcp 70000/tcp 8080": 8080} {
		if got := lowestTCPPort(strings.Fields(exposed)); got != want {
			t.Errorf("the port of %q is %d, want %d", exposed, got, want)
		}
	}
}

func TestOnlyAContainerThatKeepsRunningIsSignaled(t *testing.T) {
	before := dataVersions{Fixed: "a", Live: "1"}
	for name, tt := range map[string]struct {
		onChange   string
		last, next dataVersions
		want       bool
	}{
		"new files":       {"SIGHUP", before, dataVersions{Fixed: "a", Live: "2"}, true},
		"the same files":  {"SIGHUP", before, before, false},
		"it restarts":     {"SIGHUP", before, dataVersions{Fixed: "b", Live: "2"}, false},
		"its first start": {"SIGHUP", dataVersions{}, before, false},
		"no signal":       {ChangeNone, before, dataVersions{Fixed: "a", Live: "2"}, false},
	} {
		if got := needsSignal(tt.onChange, tt.last, tt.next); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestAPodWaitsUntilItsVolumesAreOnItsMachineAndFree(t *testing.T) {
	pod, here := api.Key{Kind: "Pod", Namespace: api.DefaultNamespace, Name: "db"}, codec.Some("m1")
	for name, tt := range map[string]struct {
		state             volumeState
		stopping, message string
	}{
		"free":      {volumeState{HeldBy: here}, "", ""},
		"not held":  {volumeState{}, "db", "volume/data is not on m1 yet"},
		"elsewhere": {volumeState{HeldBy: codec.Some("m2"), Predecessor: "old"}, "db", "volume/data is not on m1 yet"},
		"in use":    {volumeState{HeldBy: here, Predecessor: "old"}, "old", "pod/old still uses volume/data, and has to stop first"},
	} {
		r := storageReads{Machine: "m1"}
		r.Volumes = map[string]volumeState{"cache": {HeldBy: here}, "data": tt.state}
		if stopping, message := volumeWait(pod, r); stopping.Name != tt.stopping || message != tt.message {
			t.Errorf("%s: it waits for %q with %q, want %q with %q", name, stopping.Name, message, tt.stopping, tt.message)
		}
	}
}
