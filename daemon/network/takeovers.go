package network

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/lifecycle"
)

// takeovers returns the subscription that closes the host ports of a project while it is taken over from Docker.
func (h *hostPorts) takeovers() *subscription {
	h.closed = map[api.Key]bool{}
	update := func(k api.Key, o *lifecycle.Object) {
		switch closes := o != nil && config.ClosesPorts(o); {
		case closes == h.closed[k]:
			return
		case closes:
			h.closed[k] = true
		default:
			delete(h.closed, k)
		}
		h.stale = true
	}
	return &subscription{kind: "Config", update: update, known: func() []api.Key { return slices.Collect(maps.Keys(h.closed)) }}
}

// isOpen reports whether host ports may lead to a pod.
func (h *hostPorts) isOpen(pod api.Key) bool {
	return !h.closed[config.Key(pod.Namespace, config.Takeover)]
}
