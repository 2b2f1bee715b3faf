package machine

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/gossip"
)

// Watcher keeps the machine's facts current, and runs the inventory step again when one changes.
type Watcher struct {
	Advertise  netip.Addr // see daemon.Config
	Self       func() api.Key
	Facts      *Facts
	Core       *peer.Driver
	Network    *linux.Network
	Membership *gossip.Membership
	Log        *slog.Logger
}

// setAddress stores the machine's address. If it changed, the inventory step runs again.
func (w *Watcher) setAddress(ctx context.Context, a netip.Addr) {
	if !a.IsValid() {
		return
	}
	a = a.Unmap().WithZone("")
	old := w.Facts.Address.Swap(&a)
	if old == nil || *old == a {
		return
	}
	w.Log.Info("this machine's address changed", "from", *old, "to", a)
	w.Core.Post(ctx, engine.Again{Key: w.Self(), Step: "inventory"})
}

// CheckLAN runs the inventory step again if the LAN's prefix differs from the one in the last inventory.
func (w *Watcher) CheckLAN(ctx context.Context) {
	if w.Facts.LAN == nil {
		return
	}
	known := w.Facts.lanKnown.Load()
	if now, err := w.Facts.LAN(); err == nil && known != nil && *known != now {
		w.Log.Info("this machine's LAN has another prefix", "from", *known, "to", now)
		w.Core.Post(ctx, engine.Again{Key: w.Self(), Step: "inventory"})
	}
}

// checkEntrance runs the inventory step again if the entrance differs from the one in the last inventory.
func (w *Watcher) checkEntrance(ctx context.Context) {
	known := w.Facts.entranceKnown.Load()
	if known != nil && !reflect.DeepEqual(*known, w.Facts.Entrance()) {
		w.Core.Post(ctx, engine.Again{Key: w.Self(), Step: "inventory"})
	}
}

// SetListening stores which programs listen on ports that pods want. If the answer changed, the inventory step
// runs again.
func (w *Watcher) SetListening(ctx context.Context, by map[uint16]string) {
	if old := w.Facts.listening.Swap(&by); old != nil && maps.Equal(*old, by) || old == nil && len(by) == 0 {
		return
	}
	w.Core.Post(ctx, engine.Again{Key: w.Self(), Step: "inventory"})
}

// SetPoolAddresses stores the addresses of pools that this machine answers for. If they have changed, the inventory step runs again.
func (w *Watcher) SetPoolAddresses(ctx context.Context, list []netip.Addr) {
	list = slices.SortedFunc(slices.Values(list), netip.Addr.Compare)
	old := w.Facts.poolAddresses.Swap(&list)
	if (old == nil && len(list) == 0) || (old != nil && slices.Equal(*old, list)) {
		return
	}
	w.Core.Post(ctx, engine.Again{Key: w.Self(), Step: "inventory"})
}

// WatchAddresses makes gossip check this machine's address as soon as the kernel reports a change. Otherwise
// the others could find the machine silent before gossip checks by itself.
func (w *Watcher) WatchAddresses(ctx context.Context) error {
	return w.Network.WatchAddresses(ctx, w.Membership.Readdress)
}

// FollowAddress adopts the address that gossip has chosen. Gossip knows which machines this one talks to.
func (w *Watcher) FollowAddress(ctx context.Context) error {
	if !syncs.Await(ctx, w.Membership.Ready()) {
		return nil
	}
	for {
		if !w.Advertise.IsValid() {
			w.setAddress(ctx, w.Membership.Addr().Addr())
		}
		w.checkEntrance(ctx)
		if !syncs.Tick(ctx, addressRecheck) {
			return nil
		}
	}
}

// addressRecheck is how often FollowAddress asks gossip for the address.
const addressRecheck = 2 * time.Second
