package pod

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

var fieldRestore, fieldHalted = volume.RestoreFields(LoopContainer)

// halt stops the containers for a restore. It always returns an error, which confirms the restore if they have stopped.
func halt(ctx context.Context, h stephost.Host, in lifecycle.Inputs) error {
	if err := stop(ctx, h, in); err != nil {
		return err
	}

	id, message := volume.Halts(in.Fields)
	out := lifecycle.Outputs{"status.running": "false", fieldHalted.Path: api.Str(id)}
	return &lifecycle.Error{Code: volume.HaltCode(id), Wait: true, Message: message, Outputs: out}
}
