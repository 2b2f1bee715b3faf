package stephost

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/lifecycle"
)

// Host is a [host.Host] with all optional parts.
type Host interface {
	host.Host

	// A released host has these as its own methods.
	host.Certifier
	host.DataProvider
	host.Inspector
	host.Leaser
	host.Sharer
	host.Tunneler
	AlertSender
	LoopRunner
	RecordKeeper
	Waker

	// A released host has these on its images, containers and volumes.
	host.Refresher
	ContainerRecords
	host.Syncer

	// Has reports whether the host has a part, and not just its fallback.
	Has(Part) bool
}

// ContainerRecords holds the optional parts of [host.Containers].
type ContainerRecords interface {
	host.ImageNotes
	host.ImageVolumes
	host.Lookup
}

// AlertSender looks for problems and delivers messages. It equals the Sender of package alert, which imports this package.
type AlertSender interface {
	SendAlerts(context.Context, lifecycle.Inputs) (lifecycle.Outputs, error)
}

// LoopRunner is a host to which the programs of custom loops can attach.
type LoopRunner interface{ CustomLoops() host.LoopCaller }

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
		return do(ctx, Adapt(h), in)
	}
}

// Undo is like [Do], for a step's undo.
func Undo(undo func(context.Context, Host, lifecycle.Inputs) error) func(context.Context, lifecycle.Host, lifecycle.Inputs) error {
	return func(ctx context.Context, h lifecycle.Host, in lifecycle.Inputs) error { return undo(ctx, Adapt(h), in) }
}
