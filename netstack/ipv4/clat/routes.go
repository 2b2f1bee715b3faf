package clat

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// Only the addresses that are in use have routes, so that the range hides no network from the machine.

// routeLinger is how long unused routes may stay. The kernel forgets a masqueraded connection whose packet takes another link, so
// the routes of an earlier process must stay until this one knows its pods and targets.
const routeLinger = 10 * time.Minute

func routeTo(a netip.Addr) netstack.Route {
	return netstack.Route{Prefix: netip.PrefixFrom(a, a.BitLen()), Link: machineLink}
}

// routes returns the plan with all routes of the machine's link. The caller holds mu.
func (d *Device) routes() netstack.Plan {
	routes := []netstack.Route{{Prefix: d.cfg.Prefix, Link: machineLink}, routeTo(translator)}
	for _, p := range d.pods {
		routes = append(routes, routeTo(p.native), routeTo(p.behind))
	}
	for _, a := range d.leads {
		routes = append(routes, routeTo(a))
	}
	return netstack.Plan{Links: []netstack.Link{{Name: machineLink}}, Routes: routes}
}

// addRoutes adds the missing routes, if the Device runs. The caller holds mu.
func (d *Device) addRoutes() error {
	if d.group == nil {
		return nil
	}
	syncs.Signal(d.rerouted)
	if err := linux.In(d.cfg.Machine, func() error { return linux.SetLink(d.routes()) }); err != nil {
		return fmt.Errorf("route the NAT64's addresses: %w", err)
	}
	return nil
}

// pruneRoutes removes unused routes some time after each change, until the context ends.
func (d *Device) pruneRoutes(ctx context.Context) error {
	for syncs.Await(ctx, d.rerouted) && syncs.After(ctx, routeLinger) {
		if err := d.removeUnusedRoutes(); err != nil {
			d.cfg.Log.Warn("remove the NAT64's unused routes", "error", err)
		}
	}
	return nil
}

func (d *Device) removeUnusedRoutes() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return linux.In(d.cfg.Machine, func() error { return linux.PruneRoutes(d.routes()) })
}
