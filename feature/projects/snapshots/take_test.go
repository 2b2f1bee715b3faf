package snapshots

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestSnapshotsOfOneMachineMustFitTogether(t *testing.T) {
	on := func(machine string) *apiv1.VolumeSnapshot {
		return &apiv1.VolumeSnapshot{Machine: machine, Needs: 30 << 20, Spare: 40 << 20}
	}
	list := []*apiv1.VolumeSnapshot{on("m1"), on("m2"), on("m1")}
	checkRoom(list)
	if !strings.Contains(list[0].GetProblem(), "can spare 40Mi") || list[1].GetProblem() != "" || list[2].GetProblem() == "" {
		t.Errorf("got %v", list)
	}
}
