package rig

import (
	"context"
	"net/netip"
	"time"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/host/hosttest"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/netstack"
)

// idleHost completes all actions at once, so that only the peer's own work is measured.
type idleHost struct {
	hosttest.Bare
	facts   host.MachineFacts
	volumes host.Volumes // may be nil
	loops   host.LoopCaller
}

func newHost(address string) *idleHost {
	return &idleHost{facts: host.MachineFacts{
		CPU: 1 << 40, Memory: 1 << 60, OS: "bench", Kernel: "1", Architecture: "amd64", Version: "bench", Level: 1, Address: address,
	}}
}

func (h *idleHost) Images() host.Images         { return images{} }
func (h *idleHost) Containers() host.Containers { return containers{} }
func (h *idleHost) Network() host.Network       { return network{} }
func (h *idleHost) Facts() host.Facts           { return h }

func (h *idleHost) CustomLoops() host.LoopCaller { return h.loops }

func (h *idleHost) Volumes() host.Volumes {
	if h.volumes == nil {
		return &volumetest.Disk{}
	}
	return h.volumes
}

func (h *idleHost) Probe(context.Context) (host.MachineFacts, error) { return h.facts, nil }
func (h *idleHost) Runtime(context.Context) (host.RuntimeFacts, error) {
	return host.RuntimeFacts{Version: "bench 1"}, nil
}
func (h *idleHost) OwnPrefix() netip.Prefix { return netip.MustParsePrefix("fd00:0:0:1::/96") }

type images struct{}

func (i images) Refresh(ctx context.Context, ref string) (digest, stale string, err error) {
	digest, err = i.Ensure(ctx, ref)
	return digest, "", err
}

func (images) Ensure(context.Context, string) (string, error) {
	return "sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08", nil
}

type containers struct{}

func (containers) Ensure(_ context.Context, _ host.PodSandbox, specs []host.ContainerSpec) ([]host.ContainerStatus, error) {
	all := make([]host.ContainerStatus, 0, len(specs))
	for _, s := range specs {
		all = append(all, host.ContainerStatus{Name: s.Name, ID: s.Name, PID: 4242, Digest: s.Digest, StartedAt: time.Now()})
	}
	return all, nil
}

func (containers) Remove(context.Context, string) error { return nil }

type network struct{}

func (network) Attach(_ context.Context, p netstack.PodNetwork) (string, error) {
	return "/run/netns/" + p.ID, nil
}
func (network) Detach(context.Context, string) error             { return nil }
func (network) Routes(context.Context, netstack.RoutePlan) error { return nil }
