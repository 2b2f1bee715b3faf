package kindtest

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/host/hosttest"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/netstack"
)

// Host is a fake machine. It does at once what steps ask for, and runs containers in memory. A
// container that changes gets a new process.
type Host struct {
	hosttest.Bare
	Fails map[string]error // by operation: "image", "network", "containers", …
	Exits map[string]bool  // containers that have exited
	Specs []host.ContainerSpec
	Pod   host.PodSandbox
	Disk  volumetest.Disk
	Plan  netstack.RoutePlan
	Full  string // the message for a full disk, or empty
	// Rebuilt is part of the digest of every tag. Change it to simulate a rebuilt image.
	Rebuilt string
	// Mounted holds the IDs of the mounted shares.
	Mounted []string
	runs    map[string]string
	pids    map[string]uint32
}

// NewHost returns a host that runs nothing yet.
func NewHost() *Host {
	return &Host{Fails: map[string]error{}, Exits: map[string]bool{}, runs: map[string]string{}, pids: map[string]uint32{}}
}

// The parts of [host.Host].

func (h *Host) Images() host.Images         { return images{h} }
func (h *Host) Containers() host.Containers { return containers{h} }
func (h *Host) Network() host.Network       { return network{h} }
func (h *Host) Volumes() host.Volumes       { return &h.Disk }
func (h *Host) Facts() host.Facts           { return facts{h} }

type (
	images     struct{ h *Host }
	containers struct{ h *Host }
	network    struct{ h *Host }
	facts      struct{ h *Host }
)

func (i images) Ensure(_ context.Context, ref string) (string, error) {
	tag, digest, fixed := strings.Cut(ref, "@")
	if !fixed {
		digest = fmt.Sprintf("sha256:%s%s", tag, i.h.Rebuilt)
	}
	return digest, i.h.Fails["image"]
}

func (i images) Refresh(ctx context.Context, ref string) (digest, stale string, err error) {
	digest, err = i.Ensure(ctx, ref)
	return digest, "", err
}

func (c containers) Ensure(_ context.Context, pod host.PodSandbox, specs []host.ContainerSpec) ([]host.ContainerStatus, error) {
	h := c.h
	h.Specs, h.Pod = specs, pod
	if err := h.Fails["containers"]; err != nil {
		return nil, err
	}
	var list []host.ContainerStatus
	for _, s := range specs {
		if text := fmt.Sprintf("%+v %+v", s, pod); h.runs[s.Name] != text {
			h.runs[s.Name] = text
			h.pids[s.Name] += 10
		}
		list = append(list, host.ContainerStatus{Name: s.Name, ID: "c-" + s.Name, PID: h.pids[s.Name], Exited: h.Exits[s.Name], ExitCode: 3, StartedAt: Start})
	}
	return list, nil
}

func (c containers) Remove(context.Context, string) error { return c.h.Fails["remove"] }

func (n network) Attach(_ context.Context, pod netstack.PodNetwork) (string, error) {
	return "/run/netns/" + pod.ID, n.h.Fails["network"]
}

func (n network) Detach(context.Context, string) error { return n.h.Fails["network"] }

func (n network) Routes(_ context.Context, plan netstack.RoutePlan) error {
	n.h.Plan = plan
	return n.h.Fails["network"]
}

func (f facts) Probe(context.Context) (host.MachineFacts, error) {
	return host.MachineFacts{CPU: 4000, Memory: 8 << 30, OS: "Debian 12", Kernel: "6.1", Architecture: "amd64", Version: "1", Level: 1, Address: "192.0.2.1"}, f.h.Fails["facts"]
}

func (f facts) Runtime(context.Context) (host.RuntimeFacts, error) {
	return host.RuntimeFacts{Version: "containerd 1.6.20", Runtimes: []string{"runc"}, Full: f.h.Full}, f.h.Fails["facts"]
}

func (f facts) OwnPrefix() netip.Prefix { return netip.MustParsePrefix("fd00::a:0:0/96") }
