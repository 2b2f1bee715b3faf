package sources

import (
	"context"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
)

// settingsPause is the time between two looks at the settings. A burst of turns leads to one.
const settingsPause = 250 * time.Millisecond

// Setting is a part of the peer that obeys some objects.
type Setting struct {
	Keys []api.Key
	// Changed gets the fields of each object, at the start and after each change. Those of a missing object are empty.
	Changed func(ctx context.Context, now []api.Fields, first bool)
}

// SettingsWatcher is the task that watches the objects of all settings, so that an unused one costs no query of its own.
type SettingsWatcher struct {
	Core *peer.Driver
	List []Setting
}

// Run runs until the context ends.
func (s SettingsWatcher) Run(ctx context.Context) error {
	before := make([][]api.Fields, len(s.List))
	for {
		turned := s.Core.TurnedHere()

		now := make([][]api.Fields, len(s.List))
		err := s.Core.Query(ctx, func(c *peer.Core) {
			for i, one := range s.List {
				for _, key := range one.Keys {
					now[i] = append(now[i], LiveFields(c, key))
				}
			}
		})
		for i, one := range s.List {
			if err == nil && !slices.EqualFunc(before[i], now[i], maps.Equal) {
				one.Changed(ctx, now[i], before[i] == nil)
				before[i] = now[i]
			}
		}

		if !syncs.Await(ctx, turned) || !syncs.After(ctx, settingsPause) {
			return nil
		}
	}
}

// LiveFields returns the fields of an object. They are empty if it is missing or deleted.
func LiveFields(c *peer.Core, key api.Key) api.Fields {
	seen, ok := c.See(key)
	if !ok || seen.Object.Deleted {
		return api.Fields{}
	}

	return seen.Object.Fields
}
