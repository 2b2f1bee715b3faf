package daemon

import (
	"context"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// settingsPause is the time between two looks at the settings. A burst of turns leads to one.
const settingsPause = 250 * time.Millisecond

// setting is a part of the peer that obeys some objects.
type setting struct {
	keys []api.Key
	// changed gets the fields of each object, at the start and after each change. Those of a missing object are empty.
	changed func(ctx context.Context, now []api.Fields, first bool)
}

// settings is the task that watches the objects of all settings, so that an unused one costs no query of its own.
type settings struct {
	core *peer.Driver
	list []setting
}

// Run runs until the context ends.
func (s settings) Run(ctx context.Context) error {
	before := make([][]api.Fields, len(s.list))
	for {
		turned := s.core.Turned()

		now := make([][]api.Fields, len(s.list))
		err := s.core.Query(ctx, func(c *peer.Core) {
			for i, one := range s.list {
				for _, key := range one.keys {
					now[i] = append(now[i], liveFields(c, key))
				}
			}
		})
		for i, one := range s.list {
			if err == nil && !slices.EqualFunc(before[i], now[i], maps.Equal) {
				one.changed(ctx, now[i], before[i] == nil)
				before[i] = now[i]
			}
		}

		if !wake.On(ctx, turned) || !wake.After(ctx, settingsPause) {
			return nil
		}
	}
}

// settingFaults warns of an edit that gives a setting a faulty value.
func settingFaults(r lifecycle.Edited) []string {
	return slices.Concat(registryFaults(r), shippingFaults(r))
}
