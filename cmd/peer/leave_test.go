package main

import (
	"io"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// A machine with volumes of pods leaves only with --now.
func TestLeaveSparesVolumes(t *testing.T) {
	removed := false
	f := &fake{
		machines: func() (*apiv1.MachinesResponse, error) {
			return &apiv1.MachinesResponse{Machines: []*apiv1.MachineInfo{{Name: "m1", Self: true, IdleVolumes: []string{"deployment/old"}}, {Name: "m2"}}}, nil
		},
		get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
			return &apiv1.GetResponse{Objects: []*apiv1.Object{{
				Key:    &apiv1.Key{Kind: "Pod", Namespace: "default", Name: "db"},
				Status: map[string]string{"status.machine": api.Str("m1"), "status.volumes.data": api.Str("/volumes/data")},
			}}}, nil
		},
		remove: func(*apiv1.RemoveMachineRequest) (*apiv1.RemoveMachineResponse, error) {
			removed = true
			return &apiv1.RemoveMachineResponse{}, nil
		},
	}
	socket := f.serve(t)
	cmd := leaveCommand()
	cmd.SetContext(t.Context())
	cmd.SetOut(io.Discard)
	if err := leave(cmd, socket, false); err == nil || !strings.Contains(err.Error(), "deployment/old, pod/db") || !strings.Contains(err.Error(), "--now") {
		t.Errorf("it says %v", err)
	}
	if removed {
		t.Error("the machine has left")
	}
	if err := leave(cmd, socket, true); err != nil || !removed {
		t.Errorf("with --now: left %t, %v", removed, err)
	}
}
