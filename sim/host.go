package sim

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/host/hosttest"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/sim/specs"
)

// simHost is the real state of a machine. The checker reads it instead of trusting what peers
// report.
type simHost struct {
	hosttest.Bare // the parts that the simulation leaves out

	m       *machine
	cpu     int64
	memory  int64
	images  map[string]bool
	pods    map[string]*instance
	nets    map[string]netstack.PodNetwork // by pod ID
	routes  netstack.RoutePlan
	pids    uint32
	volumes volumetest.Disk
	sync    *syncStore // extends volumes; nil without [Config.Sync]
	// leases are those that the peer has reported since its start, by pod. Guards outlive the peer,
	// and end with the machine.
	leases map[string]host.Lease
	guards map[string]*guard
	// made holds the steps that may have left something here.
	made map[made]bool
	// notes holds the resolution and the digest of each container's image, by pod ID and name.
	notes map[string]map[string][2]string
	// exited has the IDs of all containers that ever ended by themselves, for the checker.
	exited []string
	// detached is true while the programs of custom loops do not run here.
	detached bool
	// shutdown is the stage of an orderly shutdown. heardDown is true from the end of one that the voters have heard of, until the boot.
	shutdown  host.Shutdown
	heardDown bool
	// imageVolumes has the pods with directories for the VOLUMEs of their images, and the volume's directory that keeps them, or "".
	imageVolumes map[string]string
}

// made identifies what a step makes for an object.
type made struct{ id, step string }

func madeBy(a turn.Action) made { return made{a.Inputs.ID, a.Step.Name} }

// instance is a pod that runs here.
type instance struct {
	id, name   string
	containers map[string]*container
}

type container struct {
	spec     host.ContainerSpec
	rerun    string
	alias    string
	status   host.ContainerStatus
	restarts uint32
	exit     host.Exit // its last one
	probes   int       // counts how often its probes have begun
	// isFrozen is true while its guard keeps it from running. Once superseded is set, it must never run again.
	isFrozen   bool
	superseded *supersession
}

func newHost(m *machine) *simHost {
	r := m.w.random.host
	cpu, memory := 500*(3+r.Int64N(6)), (512<<20)*(2+r.Int64N(7))
	if m.w.weather.tight {
		cpu, memory = 900, 1<<30
	}
	return &simHost{
		m: m, cpu: cpu, memory: memory,
		images: map[string]bool{}, pods: map[string]*instance{}, nets: map[string]netstack.PodNetwork{},
		leases: map[string]host.Lease{}, guards: map[string]*guard{},
		made: map[made]bool{}, notes: map[string]map[string][2]string{}, volumes: m.newVolumes(), imageVolumes: map[string]string{},
	}
}

// powerOff ends everything that runs. Images and volumes stay, since they are on disk.
func (h *simHost) powerOff() {
	h.pods, h.nets, h.routes = map[string]*instance{}, map[string]netstack.PodNetwork{}, netstack.RoutePlan{}
	h.guards = map[string]*guard{}
	clear(h.made)
	clear(h.notes)
	if h.sync != nil {
		h.sync.disk.cutPower()
	}
}

// used returns the resources that were given to all pods on the machine.
func (h *simHost) used() (cpu, memory int64) {
	for _, in := range h.pods {
		c, m := in.given()
		cpu, memory = cpu+c, memory+m
	}
	return cpu, memory
}

// given returns the resources that were given to the pod's containers.
func (in *instance) given() (cpu, memory int64) {
	for _, c := range in.containers {
		cpu, memory = cpu+c.spec.CPU, memory+c.spec.Memory
	}
	return cpu, memory
}

var _ host.Host = (*simHost)(nil)

// The parts of host.Host.

func (h *simHost) Images() host.Images         { return hostImages{h} }
func (h *simHost) Containers() host.Containers { return hostContainers{h} }
func (h *simHost) Network() host.Network       { return hostNetwork{h} }
func (h *simHost) Facts() host.Facts           { return hostFacts{h} }

func (h *simHost) Volumes() host.Volumes {
	if h.sync != nil {
		return h.sync
	}
	return &h.volumes
}

type hostImages struct{ h *simHost }

func (i hostImages) Refresh(ctx context.Context, ref string) (digest, stale string, err error) {
	digest, err = i.Ensure(ctx, ref)
	return digest, "", err
}

func (i hostImages) Ensure(_ context.Context, ref string) (string, error) {
	ref, digest, _ := strings.Cut(ref, "@")
	if ref == specs.ImageMissing {
		return "", &lifecycle.Error{Code: api.ImageNotFound, Message: fmt.Sprintf("image %s is not on %s, and no registry has it", ref, i.h.m.name)}
	}
	if err := i.h.obtain(supplyImage, ref); err != nil {
		return "", err
	}
	i.h.images[ref] = true
	return cmp.Or(digest, i.h.m.w.digestOf(ref)), nil
}

type hostContainers struct{ h *simHost }

// Ensure implements [host.Containers].
func (c hostContainers) Ensure(_ context.Context, pod host.PodSandbox, specs []host.ContainerSpec) ([]host.ContainerStatus, error) {
	h := c.h
	if _, attached := h.nets[pod.ID]; !attached {
		return nil, fmt.Errorf("start containers of %s: its network namespace is gone", pod.Name)
	}
	in := h.pods[pod.ID]
	if in == nil {
		in = &instance{id: pod.ID, name: pod.Name, containers: map[string]*container{}}
		h.pods[pod.ID] = in
	}
	wanted := map[string]bool{}
	var out []host.ContainerStatus
	for _, s := range specs {
		wanted[s.Name] = true
		h.makeImageVolumes(pod.ID, s)
		out = append(out, h.ensure(in, pod, s))
		if h.m.w.weather.trials {
			h.probe(in, in.containers[s.Name])
		}
	}
	maps.DeleteFunc(in.containers, func(name string, _ *container) bool { return !wanted[name] })
	h.m.w.check.hosted(h)
	h.m.w.check.alone(h, in)
	h.write()
	return out, nil
}

func (h *simHost) ensure(in *instance, pod host.PodSandbox, s host.ContainerSpec) host.ContainerStatus {
	old := in.containers[s.Name]
	s.HasRun = false // it is no part of the container, and only hooks depend on it
	same := old != nil && old.rerun == pod.Rerun && old.alias == pod.Alias && fmt.Sprint(old.spec) == fmt.Sprint(s)
	switch {
	case same && !old.status.Exited:
		return old.status
	case same && s.Restart == host.RestartOnInterruption: // a machine that goes down forgets its containers
		return old.status
	case same && (s.Restart == host.RestartNever || s.Restart == host.RestartOnFailure && old.status.ExitCode == 0):
		return old.status
	case same:
		worked := pod.Worked(old.exit)
		if !worked {
			old.restarts++
		}
		h.run(in, old)

		status := old.status
		status.Recycled = worked
		return status
	}
	if old != nil && !old.status.Exited {
		h.m.w.check.replaced(h.m, in, old)
	}
	next := &container{spec: s, rerun: pod.Rerun, alias: pod.Alias}
	in.containers[s.Name] = next
	h.run(in, next)
	return next.status
}

// run starts a container, which may exit soon.
func (h *simHost) run(in *instance, c *container) {
	h.pids++
	w := h.m.w
	c.status = host.ContainerStatus{
		Name: c.spec.Name, ID: fmt.Sprintf("%s-%s-%d", in.id, c.spec.Name, h.pids), PID: h.pids,
		Digest: c.spec.Digest, StartedAt: h.m.clock(), Restarts: c.restarts,
	}
	w.say("%s runs %s/%s", h.m.name, in.name, c.spec.Name)
	switch {
	case h.crashes(c):
		h.exitLater(in, c, w.random.host.Between(50*time.Millisecond, time.Second))
	case w.faulty && w.weather.exit > 0:
		h.exitLater(in, c, w.random.host.About(w.weather.exit))
	}
}

// crashes reports whether a container exits soon after each start.
func (h *simHost) crashes(c *container) bool {
	return c.spec.Image == specs.ImageCrash || c.spec.Image == h.m.w.hooks.brokenImage
}

func (h *simHost) exitLater(in *instance, c *container, life time.Duration) {
	pid := c.status.PID
	h.m.w.after(life, func() {
		switch {
		case c.status.PID != pid || h.pods[in.id] != in || in.containers[c.spec.Name] != c:
		case c.isFrozen:
			h.exitLater(in, c, time.Second)
		case h.m.w.faulty || h.crashes(c):
			h.exit(in, c, 1)
		}
	})
}

// kill ends all containers of a pod, frozen or not.
func (h *simHost) kill(in *instance) {
	for _, name := range sortedIDs(in.containers) {
		h.exit(in, in.containers[name], 137)
	}
}

// exit ends a container, and reports that to the peer like the daemon. A peer that is down finds
// out when it adopts the containers.
func (h *simHost) exit(in *instance, c *container, code uint32) {
	if c.status.Exited || in.containers[c.spec.Name] != c {
		return
	}
	c.status.Exited, c.status.ExitCode = true, code
	c.isFrozen, c.superseded = false, nil
	c.exit = host.Exit{
		PodID: in.id, Container: c.spec.Name, Code: code, OOM: c.status.OOM, Memory: c.spec.Memory, Started: c.status.StartedAt, At: h.m.clock(),
	}
	h.exited = append(h.exited, c.status.ID)
	h.m.w.sometimes("a container ends by itself")
	if h.m.core == nil {
		return
	}
	seen, ok := h.m.core.ByID(in.id)
	if !ok {
		return
	}

	e, fields := c.exit, seen.Fields.Clone()
	maps.Copy(fields, seen.Status())
	e.Worked = pod.Worked(fields, e)
	failed, why, message := pod.AfterExit(seen.Fields.String("spec.restart"), e)
	if !failed {
		h.m.post(engine.Again{Key: seen.Key, ID: in.id, Step: "container"})
		return
	}
	h.m.post(engine.Lost{Key: seen.Key, ID: in.id, Step: "container", At: e.At, Code: why, Message: message})
}

func (c hostContainers) Remove(_ context.Context, id string) error {
	if in := c.h.pods[id]; in != nil {
		c.h.m.w.say("%s stops %s", c.h.m.name, in.name)
		delete(c.h.pods, id)
	}
	delete(c.h.notes, id)
	return nil
}

// HasContainer implements [host.Lookup].
func (h *simHost) HasContainer(_ context.Context, podID, container string) bool {
	return h.pods[podID] != nil && h.pods[podID].containers[container] != nil
}

// NoteImage implements [host.ImageNotes].
func (h *simHost) NoteImage(podID, container, resolution, digest string) {
	if h.notes[podID] == nil {
		h.notes[podID] = map[string][2]string{}
	}
	h.notes[podID][container] = [2]string{resolution, digest}
}

// NotedImage implements [host.ImageNotes].
func (h *simHost) NotedImage(podID, container, resolution string) string {
	if note := h.notes[podID][container]; note[0] == resolution {
		return note[1]
	}
	return ""
}

type hostNetwork struct{ h *simHost }

func (n hostNetwork) Attach(_ context.Context, p netstack.PodNetwork) (string, error) {
	n.h.checkPorts(p)
	n.h.nets[p.ID] = p
	return "/run/netns/" + p.ID, nil
}

// checkPorts checks invariant 6 for host ports: each leads to only one pod.
func (h *simHost) checkPorts(p netstack.PodNetwork) {
	for _, id := range slices.Sorted(maps.Keys(h.nets)) {
		for _, have := range h.nets[id].HostPorts {
			taken := slices.ContainsFunc(p.HostPorts, func(want netstack.PodPort) bool { return want.Host == have.Host })
			if id != p.ID && taken {
				h.m.w.fail(6, "%s connects pod %s to host port %d, which leads to pod %s", h.m.name, p.ID, have.Host, id)
			}
		}
	}
	if len(p.HostPorts) > 0 {
		h.m.w.sometimes("a pod has a host port")
	}
}

func (n hostNetwork) Detach(_ context.Context, id string) error {
	if _, runs := n.h.pods[id]; runs {
		n.h.m.w.fail(6, "%s takes the network from pod %s, whose containers run", n.h.m.name, id)
	}
	delete(n.h.nets, id)
	return nil
}

func (n hostNetwork) Routes(_ context.Context, p netstack.RoutePlan) error {
	n.h.routes = p
	return nil
}

type hostFacts struct{ h *simHost }

func (f hostFacts) Probe(context.Context) (host.MachineFacts, error) {
	return host.MachineFacts{
		CPU: f.h.cpu, Memory: f.h.memory, OS: "simulated", Kernel: "1", Architecture: "amd64", Version: "sim", Level: 1, Shutdown: f.h.shutdown,
		Address: netip.AddrFrom4([4]byte{192, 0, 2, byte(f.h.m.index + 1)}).String(),
		Devices: f.h.m.w.hooks.devices[f.h.m.name],
	}, nil
}

func (f hostFacts) Runtime(context.Context) (host.RuntimeFacts, error) {
	return host.RuntimeFacts{Version: "simulated 1"}, nil
}

func (f hostFacts) ClusterPrefix() netip.Prefix {
	id := f.h.m.w.genesis.ID()
	return netstack.ClusterPrefix(id[:])
}

func (f hostFacts) OwnPrefix() netip.Prefix {
	return netstack.MachinePrefix(f.ClusterPrefix(), f.h.m.id[:])
}

// sortedIDs returns the keys of a map in order. The random order of maps must not affect any event.
func sortedIDs[K interface{ ~string | ~uint64 }, V any](m map[K]V) []K {
	return slices.Sorted(maps.Keys(m))
}
