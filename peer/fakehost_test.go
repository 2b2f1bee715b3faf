package peer

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/host/hosttest"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// fakeHost completes everything at once, and records it.
type fakeHost struct {
	hosttest.Bare
	noSync  string
	name    string
	pods    map[string]int // pod ID -> generation of its containers
	nets    map[string]bool
	starts  int
	routes  netstack.RoutePlan
	stuck   error // of removing containers
	failing error
	exit    *uint32 // containers exit at once with this code, and are not restarted
	foreign host.LoopCaller
	started func(host.PodSandbox) // optional
	clock   *time.Time            // optional
	pull    func() error          // optional; returns the failure of each pull
	disk    volumetest.Disk
	// stale counts the starts on data that lacks earlier writes. Each start writes once.
	stale int

	alertRounds int
	// firstStarts counts the starts of containers that have not run before.
	firstStarts int
}

func newFakeHost(name string) *fakeHost {
	return &fakeHost{name: name, pods: map[string]int{}, nets: map[string]bool{}}
}

func (h *fakeHost) Certify(context.Context, host.Certificate) (time.Time, error) {
	return time.Unix(1<<31, 0), nil
}

func (h *fakeHost) Images() host.Images         { return h }
func (h *fakeHost) Containers() host.Containers { return containers{h} }
func (h *fakeHost) Network() host.Network       { return h }
func (h *fakeHost) Volumes() host.Volumes       { return &h.disk }
func (h *fakeHost) Facts() host.Facts           { return h }

func (h *fakeHost) Refresh(ctx context.Context, ref string) (digest, stale string, err error) {
	digest, err = h.Ensure(ctx, ref)
	return digest, "", err
}

func (h *fakeHost) Ensure(_ context.Context, ref string) (string, error) {
	if h.pull != nil {
		return "", h.pull()
	}
	ref, _, _ = strings.Cut(ref, "@")
	switch ref {
	case "localhost/missing:1":
		return "", errors.New("image localhost/missing:1 is not on this machine")
	case "localhost/foreign:1":
		return "", &lifecycle.Error{Code: api.ImagePlatform, Message: "image localhost/foreign:1 is for other machines", Wait: true}
	}
	return "sha256:" + ref, nil
}

func (h *fakeHost) Attach(_ context.Context, p netstack.PodNetwork) (string, error) {
	h.nets[p.ID] = true
	return "/run/netns/" + p.ID, nil
}

func (h *fakeHost) Detach(_ context.Context, id string) error {
	delete(h.nets, id)
	return nil
}

func (h *fakeHost) Routes(_ context.Context, p netstack.RoutePlan) error {
	h.routes = p
	return nil
}

func (h *fakeHost) Probe(context.Context) (host.MachineFacts, error) {
	return host.MachineFacts{
		CPU: 2000, Memory: 4 << 30, OS: "test", Kernel: "1", Architecture: "amd64", Version: "test", Level: 1,
		Address: "192.0.2." + h.name[1:], NoSync: h.noSync,
	}, nil
}

func (h *fakeHost) Runtime(context.Context) (host.RuntimeFacts, error) {
	return host.RuntimeFacts{Version: "fake 1"}, nil
}
func (h *fakeHost) ClusterPrefix() netip.Prefix { return netip.MustParsePrefix("fd00::/48") }
func (h *fakeHost) OwnPrefix() netip.Prefix {
	return netip.MustParsePrefix("fd00:0:0:" + h.name[1:] + "::/96")
}

type containers struct{ h *fakeHost }

func (c containers) Ensure(_ context.Context, p host.PodSandbox, specs []host.ContainerSpec) ([]host.ContainerStatus, error) {
	if c.h.failing != nil {
		return nil, c.h.failing
	}
	c.h.starts++
	if c.h.started != nil {
		defer c.h.started(p)
	}
	c.h.pods[p.ID]++
	var out []host.ContainerStatus
	for _, s := range specs {
		for _, m := range s.Mounts {
			if !c.h.disk.Dirs[m.Source].Write() {
				c.h.stale++
			}
		}
		if !s.HasRun {
			c.h.firstStarts++
		}
		status := host.ContainerStatus{Name: s.Name, ID: s.Name, PID: uint32(c.h.pods[p.ID])}
		if c.h.clock != nil {
			status.StartedAt = *c.h.clock
		}
		if c.h.exit != nil {
			status.Exited, status.ExitCode = true, *c.h.exit
		}
		out = append(out, status)
	}
	return out, nil
}

func (c containers) Remove(_ context.Context, id string) error {
	if c.h.stuck != nil {
		return c.h.stuck
	}
	delete(c.h.pods, id)
	return nil
}

// KeepRecords succeeds, since the jitter of a failing step's retries would decide which steps run after an edit.
func (*fakeHost) KeepRecords(context.Context, host.Records) (host.KeptRecords, error) {
	return host.KeptRecords{}, nil
}
