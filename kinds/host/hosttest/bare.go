// Package hosttest has the base of the fake machines of tests, simulations and benchmarks.
package hosttest

import (
	"context"
	"errors"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// ErrLacking is the error of a part that a fake machine lacks.
var ErrLacking = errors.New("the fake machine lacks this part")

// Bare has the methods of [host.Host] beyond images, containers, the network, volumes and facts. It keeps nothing, and refuses what
// would have to last. A fake embeds it, and replaces the parts that it models.
type Bare struct{}

func (Bare) Data() host.Data              { return noData{} }
func (Bare) Leases() host.Leases          { return noLeases{} }
func (Bare) Shares() host.Shares          { return noShares{} }
func (Bare) Tunnels() host.Tunnels        { return noDevice{} }
func (Bare) CustomLoops() host.LoopCaller { return noLoops{} }

func (Bare) Values(context.Context, api.Key, map[string]string) (map[string]string, error) {
	return nil, nil
}
func (Bare) Signal(context.Context, string, string, string) error    { return nil }
func (Bare) Passes(context.Context, string, string, string) bool     { return true }
func (Bare) Declared(context.Context, string) (host.Declared, error) { return host.Declared{}, nil }
func (Bare) WakeDependencies(context.Context, api.Key)               {}
func (Bare) TransferImages(context.Context, []string) error          { return nil }
func (Bare) NoteImage(_, _, _, _ string)                             {}
func (Bare) NotedImage(_, _, _ string) string                        { return "" }
func (Bare) HasContainer(context.Context, string, string) bool       { return false }
func (Bare) HasImageVolumes(string) bool                             { return false }
func (Bare) KeepImageVolumes(context.Context, string, string) error  { return nil }
func (Bare) RemoveImageVolumes(string) error                         { return nil }

func (Bare) Certify(context.Context, host.Certificate) (time.Time, error) {
	return time.Time{}, ErrLacking
}

func (Bare) KeepRecords(context.Context, host.Records) (host.KeptRecords, error) {
	return host.KeptRecords{}, ErrLacking
}

func (Bare) SendAlerts(context.Context, lifecycle.Inputs) (lifecycle.Outputs, error) {
	return nil, ErrLacking
}

func (Bare) Sync(context.Context, host.Volume, []string) (host.SyncState, error) {
	return host.SyncState{}, ErrLacking
}

func (Bare) Prefetch(context.Context, host.Volume, string, []string) error { return ErrLacking }

type noDevice struct{}

func (noDevice) Ensure(context.Context, *bool, bool) (netstack.TunnelEnd, error) {
	return netstack.TunnelEnd{}, nil
}

type noData struct{}

func (noData) Write(host.DataID, host.Content) error { return nil }
func (noData) MountDir(host.DataID, string) string   { return "" }
func (noData) EnvFile(host.DataID) string            { return "" }
func (noData) Prune(string, []host.DataID) error     { return nil }

// noLeases guards no pod. It gives a volume its home, and a pod its ticket, without a fencing number.
type noLeases struct{}

func (noLeases) Hold(context.Context, string) (host.Lease, error)  { return host.Lease{}, ErrLacking }
func (noLeases) Await(context.Context, string) (host.Lease, error) { return host.Lease{}, nil }
func (noLeases) Tell(host.Lease)                                   {}
func (noLeases) Drop(string) error                                 { return nil }

type noShares struct{}

func (noShares) Mount(context.Context, string, host.Share) error       { return ErrLacking }
func (noShares) Dir(string, string) (string, error)                    { return "", ErrLacking }
func (noShares) Prune(string, []string) error                          { return nil }
func (noShares) Unblock(string, []string, time.Duration) (stop func()) { return func() {} }

// noLoops makes the step of a custom loop wait, as if its program were not attached.
type noLoops struct{}

func (noLoops) Call(_ context.Context, c host.LoopCall) (lifecycle.Outputs, error) {
	return nil, &lifecycle.Error{Code: api.LoopDetached, Wait: true, Message: host.Detached(c.Loop, c.Inputs.Machine)}
}
