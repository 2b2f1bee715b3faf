package linux

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/vishvananda/netlink"

	"starling.dev/starling/netstack"
)

// Sweep removes the networks of pods for which keep returns false, which an earlier run left, and
// returns the IDs of those pods. A starting peer calls it. keep must return true for pods that are
// being attached at the same time.
func (n *Network) Sweep(ctx context.Context, keep func(podID string) bool) ([]string, error) {
	defer n.requests.begin()()
	kept := map[string]bool{}
	gone := map[string]bool{}
	sort := func(id string) {
		if keep(id) {
			kept[netstack.HostLink(n.cfg.Scope, id)] = true
		} else {
			gone[id] = true
		}
	}
	names, err := namespacesOf(n.cfg.Namespaces, n.cfg.Scope)
	if err != nil {
		return nil, err
	}
	for id := range names {
		sort(id)
	}
	links, err := n.host.links()
	if err != nil {
		return nil, err
	}
	for _, l := range links {
		if id, ok := netstack.PodOfName(n.cfg.Scope, l.Alias); ok {
			sort(id)
		}
	}
	errs := []error{n.sweepHalfMade(links, kept)}
	var removed []string
	for id := range gone {
		if err := ctx.Err(); err != nil {
			return removed, err
		}
		if err := n.Detach(ctx, id); err != nil {
			errs = append(errs, fmt.Errorf("sweep: %w", err))
			continue
		}
		removed = append(removed, id)
	}
	return removed, errors.Join(errs...)
}

// sweepHalfMade removes our links without an alias. They remain if the peer is killed while it
// creates a link.
func (n *Network) sweepHalfMade(links map[int]*netlink.LinkAttrs, kept map[string]bool) error {
	var errs []error
	for i, l := range links {
		if netstack.IsHostLink(l.Name) && l.Alias == "" && !kept[l.Name] {
			errs = append(errs, n.host.deleteLink(&netlink.GenericLink{LinkAttrs: netlink.LinkAttrs{Index: i, Name: l.Name}}))
		}
	}
	return errors.Join(errs...)
}

// Purge removes all our objects from the machine, for a machine that leaves the cluster.
func (n *Network) Purge(ctx context.Context) error {
	if _, err := n.Sweep(ctx, func(string) bool { return false }); err != nil {
		return fmt.Errorf("purge the network: %w", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	state, err := n.observe()
	if err != nil {
		return fmt.Errorf("purge the network: %w", err)
	}
	n.plan, n.mtu = nil, 0
	err = errors.Join(
		n.host.syncRoutes(state.routes, nil, state.byName),
		n.host.syncAddresses(state.addresses, nil, n.oursOnMachine, state.byName),
		n.host.table().Purge(),
		n.restoreForwarding(),
	)
	if err != nil {
		return fmt.Errorf("purge the network: %w", err)
	}
	return nil
}

// ResetNetworkd removes the file that SetUpNetworkd wrote. A running systemd-networkd notices when
// it restarts.
func ResetNetworkd(root string) error {
	name := filepath.Join(root, networkdFile)
	if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("reset systemd-networkd: %w", err)
	}
	_ = os.Remove(filepath.Dir(name)) // fails if the directory has other files
	return nil
}

// namespacesOf returns the paths of a scope's pod namespaces by pod ID.
func namespacesOf(dir, scope string) (map[string]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list network namespaces: %w", err)
	}
	found := map[string]string{}
	for _, e := range entries {
		if id, ok := netstack.PodOfName(scope, e.Name()); ok {
			found[id] = filepath.Join(dir, e.Name())
		}
	}
	return found, nil
}
