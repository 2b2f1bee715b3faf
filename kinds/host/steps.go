package host

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Host is the machine that acting steps work on. All methods may be called concurrently for
// different pods. A part that the machine can't support says why in its errors.
type Host interface {
	Images() Images
	Containers() Containers
	Network() Network
	Volumes() Volumes
	Shares() Shares
	Leases() Leases
	Tunnels() Tunnels
	Facts() Facts
	CustomLoops() LoopCaller

	AlertSender
	Certifier
	ContainerRecords
	DataProvider
	ImageGiver
	Inspector
	RecordKeeper
	Syncer
	Waker
}

// ContainerRecords are a machine's notes on its containers.
type ContainerRecords interface {
	ImageNotes
	ImageVolumes
	Lookup
}

// ImageGiver is a host that keeps images which others may lack.
type ImageGiver interface {
	// TransferImages makes sure that one of some machines has each image of this one that a workload or a recent revision needs.
	TransferImages(ctx context.Context, machines []string) error
}

// AlertSender looks for problems and delivers messages.
type AlertSender interface {
	// SendAlerts runs one round of an alert, and returns the outputs of its step.
	SendAlerts(context.Context, lifecycle.Inputs) (lifecycle.Outputs, error)
}

// Waker is a host on which pods can sleep.
type Waker interface {
	// WakeDependencies waits until the pods that a pod requires are awake.
	WakeDependencies(ctx context.Context, pod api.Key)
}

// Do converts a step's action into one for the engine, which does not know the type of its host.
func Do(
	do func(context.Context, Host, lifecycle.Inputs) (lifecycle.Outputs, error),
) func(context.Context, lifecycle.Host, lifecycle.Inputs) (lifecycle.Outputs, error) {
	return func(ctx context.Context, h lifecycle.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
		return do(ctx, h.(Host), in)
	}
}

// Undo is like [Do], for a step's undo.
func Undo(undo func(context.Context, Host, lifecycle.Inputs) error) func(context.Context, lifecycle.Host, lifecycle.Inputs) error {
	return func(ctx context.Context, h lifecycle.Host, in lifecycle.Inputs) error { return undo(ctx, h.(Host), in) }
}
