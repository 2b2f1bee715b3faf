package stephost

import (
	"context"
	"errors"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/lifecycle"
)

// Part names a part whose absence changes a step's course, and not just the answer to one call. Steps ask [Host.Has] for
// these, and for no others.
type Part int

const (
	// Certificates is [host.Certifier]. Without it, a site's step fails with [ErrNoCertificates], which is no failed order.
	Certificates Part = iota
	// Data is [host.DataProvider]. Without it, containers start without their configs and secrets, and a share with
	// credentials fails with [ErrNoShares].
	Data
	// Leases is [host.Leaser]. Without it, a pod that needs a lease fails with [ErrNoLeases], and one that needs a ticket
	// starts without.
	Leases
	// Shares is [host.Sharer]. Without it, a pod with a share fails with [ErrNoShares], before any credentials are read.
	Shares
	// Sync is [host.Syncer]. Without it, a synchronous volume fails with [ErrNoSync], and reports nothing about its copy.
	Sync
)

// The errors of steps that need a part which the host lacks.
var (
	ErrNoCertificates = errors.New("this machine can't order certificates")
	ErrNoLeases       = errors.New("this machine can't guard a lease")
	ErrNoShares       = errors.New("this machine can't mount shares")
	ErrNoSync         = errors.New("this machine can't keep synchronous volumes")
)

// NoCertificates refuses each order.
type NoCertificates struct{}

// Certify implements [host.Certifier].
func (NoCertificates) Certify(context.Context, host.Certificate) (time.Time, error) {
	return time.Time{}, ErrNoCertificates
}

// NoAlerts fails the step of an alert, so that nobody relies on it.
type NoAlerts struct{}

// SendAlerts implements [AlertSender].
func (NoAlerts) SendAlerts(context.Context, lifecycle.Inputs) (lifecycle.Outputs, error) {
	return nil, errors.New("this machine can't send alerts")
}

// NoInspector knows nothing about containers beyond their status.
type NoInspector struct{}

// Passes returns true, so that no container waits for a sidecar's probes for ever.
func (NoInspector) Passes(context.Context, string, string, string) bool { return true }

// Declared returns no declarations, so a pod reports neither ports nor unmounted volumes of its images.
func (NoInspector) Declared(context.Context, string) (host.Declared, error) {
	return host.Declared{}, nil
}

// NoSleep is for a host whose pods never sleep.
type NoSleep struct{}

// WakeDependencies returns at once, since they are awake.
func (NoSleep) WakeDependencies(context.Context, api.Key) {}

// NoTunnels has no WireGuard device, even if the machine's spec asks for one.
type NoTunnels struct{}

// Tunnels implements [host.Tunneler].
func (NoTunnels) Tunnels() host.Tunnels { return noDevice{} }

type noDevice struct{}

func (noDevice) Ensure(context.Context, *bool, bool) (host.TunnelEnd, error) {
	return host.TunnelEnd{}, nil
}

// noData has no values and keeps no files, so it has none to prune.
type noData struct{}

func (noData) Values(context.Context, api.Key, map[string]string) (map[string]string, error) {
	return nil, nil
}

func (noData) Signal(context.Context, string, string, string) error { return nil }
func (noData) Data() host.Data                                      { return noData{} }
func (noData) Write(host.DataID, host.Content) error                { return nil }
func (noData) MountDir(host.DataID, string) string                  { return "" }
func (noData) EnvFile(host.DataID) string                           { return "" }
func (noData) Prune(string, []host.DataID) error                    { return nil }

// noLeases guards no pod, and ignores the leases that the core reports. A volume gets its home without a fencing number.
type noLeases struct{}

func (noLeases) Leases() host.Leases                               { return noLeases{} }
func (noLeases) Hold(context.Context, string) (host.Lease, error)  { return host.Lease{}, ErrNoLeases }
func (noLeases) Await(context.Context, string) (host.Lease, error) { return host.Lease{}, nil }
func (noLeases) Tell(host.Lease)                                   {}
func (noLeases) Drop(string) error                                 { return nil }

// noShares mounts nothing, so it has nothing to unmount or unblock.
type noShares struct{}

func (noShares) Shares() host.Shares                                   { return noShares{} }
func (noShares) Mount(context.Context, string, host.Share) error       { return ErrNoShares }
func (noShares) Dir(string, string) (string, error)                    { return "", ErrNoShares }
func (noShares) Prune(string, []string) error                          { return nil }
func (noShares) Unblock(string, []string, time.Duration) (stop func()) { return func() {} }

// noLoops makes the step of a custom loop wait, as if its program were not attached.
type noLoops struct{}

func (noLoops) CustomLoops() host.LoopCaller { return noLoops{} }

func (noLoops) Call(_ context.Context, c host.LoopCall) (lifecycle.Outputs, error) {
	return nil, &lifecycle.Error{Code: api.LoopDetached, Wait: true, Message: host.Detached(c.Loop, c.Inputs.Machine)}
}

// noRefresh renews an image, and can't tell whether the result is stale.
type noRefresh struct{ images host.Images }

func (n noRefresh) Refresh(ctx context.Context, ref string) (digest, stale string, err error) {
	digest, err = n.images.Renew(ctx, ref)
	return digest, "", err
}

// noRecords keeps no notes and no directories, and finds no container. The log alone then says which digest a pod keeps.
type noRecords struct{}

func (noRecords) NoteImage(_, _, _, _ string)                            {}
func (noRecords) NotedImage(_, _, _ string) string                       { return "" }
func (noRecords) HasContainer(context.Context, string, string) bool      { return false }
func (noRecords) HasImageVolumes(string) bool                            { return false }
func (noRecords) KeepImageVolumes(context.Context, string, string) error { return nil }
func (noRecords) RemoveImageVolumes(string) error                        { return nil }

// noSync refuses synchronous volumes.
type noSync struct{}

func (noSync) Sync(context.Context, host.Volume, []string) (host.SyncState, error) {
	return host.SyncState{}, ErrNoSync
}

func (noSync) Prefetch(context.Context, host.Volume, string, []string) error { return ErrNoSync }
