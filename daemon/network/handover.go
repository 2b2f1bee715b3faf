package network

import (
	"net/netip"
	"time"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/services"
)

const (
	// handoverLimit bounds how long a machine keeps an address for its transfers.
	handoverLimit = 2 * time.Minute
	// handoverLook is the time between two looks at the connections. One that lasts from a look to the next is a transfer.
	handoverLook = time.Second
	// handoverIdle is the silence after which a connection is no transfer any more.
	handoverIdle = 30 * time.Second
	// expiryNoise is how much the expiry of a silent connection seems to change, since the kernel reports whole seconds.
	expiryNoise = 2 * time.Second
)

// handover delays the planned move of a pool's address to another machine. Only this machine's kernel knows where the connections
// to the address lead, so the move resets them.
type handover struct {
	began, looked time.Time
	open          map[services.Connection]activity // at the last look
}

type activity struct {
	expires time.Time // changes with each packet
	seen    time.Time // of the last such change
}

// goesOn reports whether the machine keeps the address. list is [services.Table.Established].
func (h *handover) goesOn(a netip.Addr, now time.Time, list func() map[services.Connection]time.Duration) bool {
	isFirst := h.began.IsZero()
	if isFirst {
		h.began = now
	} else if now.Sub(h.looked) < handoverLook {
		return true
	}
	if a.Is4() {
		a = netstack.StandIn(a)
	}

	open, transfers := map[services.Connection]activity{}, false
	for c, left := range list() {
		if c.To.Addr() != a {
			continue
		}

		last, known := h.open[c]
		if expires := now.Add(left); expires.Sub(last.expires).Abs() > expiryNoise {
			last = activity{expires: expires, seen: now}
		}
		open[c] = last
		transfers = transfers || ((known || isFirst) && now.Sub(last.seen) < handoverIdle)
	}

	h.open, h.looked = open, now
	return transfers && now.Sub(h.began) < handoverLimit
}
