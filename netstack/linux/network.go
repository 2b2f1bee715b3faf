package linux

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/ipv4/fastpath"
)

// Network manages one machine's part of the cluster's network.
type Network struct {
	cfg    Config
	log    *slog.Logger
	host   *space // the machine's namespace
	seed   maphash.Seed
	writes atomic.Int64
	// requests tells whether writes may have been ordered by a caller.
	requests requests

	aliases fastpath.Aliases
	adopted atomic.Bool // the links of an earlier run have the programs of this one

	// podLocks serialise Attach, Detach and repair of one pod. The hash of the pod's ID selects the
	// lock. Lock order: podLocks before mu.
	podLocks [128]sync.Mutex

	// mu guards the fields below. It is held while the machine's plan is applied and while an IPv4
	// address is chosen, but not while a pod's network is set up.
	mu sync.Mutex
	// plan is the argument of the last call of Routes. While it is nil, the routes of an earlier
	// run are kept.
	plan *netstack.RoutePlan
	mtu  int // the uplinks' smallest MTU; 0 until the machine's plan is applied
	// links are the uplinks at that time.
	links []string
	// ipv4 holds the pods' IPv4 addresses. It is nil until they are read from the kernel.
	ipv4 map[string]netip.Addr
	// pods are the pods that this process attached. Repair needs them.
	pods map[string]netstack.PodNetwork
	// due holds how often each new address must still be advertised, in mode lan.
	due map[netip.Addr]int
	// lacking holds the pods with an interface whose link on the machine is missing.
	lacking map[string]bool
}

// ErrNoIPv6 means that the kernel was booted with ipv6.disable=1.
var ErrNoIPv6 = errors.New("this kernel has no IPv6, which pods and machines need to reach each other: boot it without ipv6.disable=1")

// New opens the machine's network. It changes nothing. The caller must call Close, which changes
// nothing either.
func New(cfg Config) (*Network, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("configure the network: %w", err)
	}
	fd, err := OpenNamespace(cfg.Machine)
	if err != nil {
		return nil, fmt.Errorf("open the machine's network: %w", err)
	}
	n := &Network{
		cfg: cfg, log: cfg.Log, seed: maphash.MakeSeed(),
		pods: map[string]netstack.PodNetwork{}, due: map[netip.Addr]int{}, lacking: map[string]bool{},
	}
	if n.host, err = newSpace(fd, &n.writes); err != nil {
		return nil, fmt.Errorf("open the machine's network: %w", err)
	}
	if !n.host.hasIPv6() {
		return nil, errors.Join(ErrNoIPv6, n.Close())
	}
	return n, nil
}

// Close closes the sockets. Pods' networks and routes stay.
func (n *Network) Close() error {
	n.host.close()
	return n.aliases.Close()
}

// NamespacePath returns the path of a pod's network namespace, which may not exist.
func (n *Network) NamespacePath(podID string) string {
	return filepath.Join(n.cfg.Namespaces, netstack.SpaceName(n.cfg.Scope, podID))
}

// Attach implements host.Network.
func (n *Network) Attach(ctx context.Context, pod netstack.PodNetwork) (string, error) {
	if err := checkPod(pod); err != nil {
		return "", fmt.Errorf("attach pod %s: %w", pod.Name, err)
	}
	defer n.requests.begin()()
	defer n.lockPod(pod.ID)()
	var path string
	err := n.noteLinks(ctx, pod, false, func() (err error) { path, err = n.attach(ctx, pod); return err })
	if err != nil {
		return "", fmt.Errorf("attach pod %s (%s): %w", pod.Name, pod.Address, err)
	}
	return path, nil
}

func (n *Network) attach(ctx context.Context, pod netstack.PodNetwork) (path string, err error) {
	path = n.NamespacePath(pod.ID)
	before := n.addressOf(pod.ID)
	found, missing := n.findLinks(pod.Interfaces)
	plan, err := n.preparePod(ctx, pod, found)
	if err != nil {
		return "", err
	}
	if before.IsValid() && before != pod.Address { // the LAN was renumbered
		if err := n.withdraw(nil, before); err != nil {
			return "", err
		}
	}
	if err := n.applyPod(ctx, path, pod, plan); err != nil {
		return "", err
	}
	return path, errors.Join(missing, n.announce(plan.Outside.Proxies))
}

func (n *Network) addressOf(podID string) netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pods[podID].Address
}

// lockPod locks a pod and returns the function that unlocks it.
func (n *Network) lockPod(id string) (unlock func()) {
	mu := &n.podLocks[maphash.String(n.seed, id)%uint64(len(n.podLocks))]
	mu.Lock()
	return mu.Unlock
}

func checkPod(pod netstack.PodNetwork) error {
	if err := netstack.CheckName("pod ID", pod.ID); err != nil {
		return err
	}
	if !pod.Address.Is6() || pod.Address.Is4In6() {
		return fmt.Errorf("address %q: a pod needs an IPv6 address", pod.Address)
	}
	switch pod.IPv4 {
	case "", "none", "masquerade", "clat":
		return nil
	}
	return fmt.Errorf("ipv4 %q: use masquerade, clat or none", pod.IPv4)
}

// preparePod applies the machine's plan if necessary, chooses the pod's IPv4 address, and returns
// the pod's plan.
func (n *Network) preparePod(ctx context.Context, pod netstack.PodNetwork, further []netstack.Interface) (netstack.PodState, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mtu == 0 {
		if err := n.applyMachineLocked(ctx); err != nil {
			return netstack.PodState{}, err
		}
	}
	p := netstack.Pod{ID: pod.ID, Scope: n.cfg.Scope, Address: pod.Address, MTU: n.mtu, Interfaces: further}
	if n.cfg.Mode == Lan {
		p.ProxyOn = n.links
	}
	var err error
	if pod.IPv4 == "masquerade" {
		if p.IPv4, err = n.chooseIPv4Locked(pod.ID, pod.Alias); err != nil {
			return netstack.PodState{}, err
		}
		p.Second = netstack.SecondAddress(n.cfg.Own.Addr(), pod.Alias)
	} else if err = n.releaseIPv4Locked(pod.ID); err != nil {
		return netstack.PodState{}, err
	}
	n.pods[pod.ID] = pod
	return netstack.PodPlan(p), nil
}

// applyPod makes the kernel match the pod's plan. The pod's end is complete before the machine's
// end comes up.
func (n *Network) applyPod(ctx context.Context, path string, want netstack.PodNetwork, plan netstack.PodState) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	fd, made, err := MakeNamespace(path)
	if err != nil {
		return err
	}
	if made {
		n.writes.Add(1)
	}
	pod, err := newSpace(fd, &n.writes)
	if err != nil {
		return err
	}
	defer pod.close()
	ours, theirs, fresh, err := n.host.ensurePair(pod, plan.Outside.Links[0], plan.Inside.Links[1])
	if err != nil {
		return err
	}
	inside, outside := ends{pod, plan.Inside, theirs, fresh}, ends{n.host, plan.Outside, ours, fresh}
	if err := applyInside(inside, outside); err != nil {
		return fmt.Errorf("inside the pod: %w", err)
	}
	if err := n.translate(ours, want.Alias, fresh); err != nil {
		return err
	}
	if err := outside.apply(); err != nil {
		return err
	}
	if err := pod.settle(ctx, netstack.PodLink, plan.Inside.Addresses[0].Prefix.Addr()); err != nil {
		return err
	}
	if fresh && len(want.Interfaces) == 0 {
		return nil
	}
	return n.applyInterfaces(ctx, pod, want.ID, want.Interfaces, plan.Interfaces)
}

// Detach implements host.Network.
func (n *Network) Detach(ctx context.Context, podID string) error {
	if err := netstack.CheckName("pod ID", podID); err != nil {
		return fmt.Errorf("detach pod: %w", err)
	}
	defer n.requests.begin()()
	defer n.lockPod(podID)()
	if err := n.removePod(podID); err != nil {
		return fmt.Errorf("detach pod %s: %w", podID, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.plan == nil || !hasMovedPods(*n.plan) {
		return nil
	}
	// Another machine may use the address by now. Its route was blocked by the pod's own.
	return n.applyMachineLocked(ctx)
}

func (n *Network) removePod(podID string) error {
	n.mu.Lock()
	pod, attached := n.pods[podID]
	delete(n.lacking, podID)
	delete(n.pods, podID) // first, so that no repair restores the pod
	n.mu.Unlock()
	link, err := n.host.link(netstack.HostLink(n.cfg.Scope, podID))
	if err != nil {
		return err
	}
	if err := errors.Join(n.withdraw(link, pod.Address), n.host.deleteLink(link), n.removePorts(podID, pod, attached)); err != nil {
		return err
	}
	path := n.NamespacePath(podID)
	if fd, err := OpenNamespace(path); err == nil {
		unix.Close(fd)
		n.writes.Add(1)
	}
	if err := RemoveNamespace(path); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.releaseIPv4Locked(podID)
}

func hasMovedPods(plan netstack.RoutePlan) bool {
	return slices.ContainsFunc(plan.Routes, func(r netstack.MachineRoute) bool { return r.Prefix.IsSingleIP() })
}

// Routes implements host.Network. Its error names the machines that no link leads to. The others
// get their routes.
func (n *Network) Routes(ctx context.Context, plan netstack.RoutePlan) error {
	defer n.requests.begin()()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.plan = &plan
	return n.applyMachineLocked(ctx)
}
