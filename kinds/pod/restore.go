package pod

import (
	"context"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

var fieldRestore, fieldHalted = volume.RestoreFields(LoopContainer)

// halt stops the containers for a restore. It always returns an error, which confirms the restore if they have stopped.
func halt(ctx context.Context, h host.Host, in lifecycle.Inputs, restore workload.Restore) error {
	if err := stop(ctx, h, in); err != nil {
		return err
	}

	id, message := restore.Describe()
	out := codec.Encode(containerOutputs{Halted: id})
	return &lifecycle.Error{Code: volume.HaltCode(id), Wait: true, Message: message, Outputs: out}
}
