package gossip

import (
	"context"
	"fmt"
	"math/rand/v2"

	"starling.dev/starling/internal/syncs"
)

// rekey changes the gossip key after each removal. Each machine first waits for a random
// time, so that usually only one of them makes a new key.
func (m *Membership) rekey(ctx context.Context) error {
	for syncs.Await(ctx, m.removal) {
		if !m.keys.outdated() && len(m.keys.ring.GetKeys()) == 1 {
			continue
		}
		if m.keys.outdated() && !syncs.After(ctx, rand.N(m.cfg.Timing.Rekey)) {
			return nil
		}
		if m.keys.outdated() {
			if err := m.keys.offer(newKey(m.cfg.Removals())); err != nil {
				return fmt.Errorf("change the gossip key: %w", err)
			}
			m.spreadKey(ctx)
		}
		if !syncs.After(ctx, 5*m.cfg.Timing.Rekey) {
			return nil
		}
		if err := m.keys.keep(1); err != nil {
			return fmt.Errorf("drop the old gossip key: %w", err)
		}
	}
	return nil
}

// spreadKey sends the key to some members. The others can't decrypt the next packets, fall
// back to a stream, and get the key there.
func (m *Membership) spreadKey(ctx context.Context) {
	list := m.Members()
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	for _, other := range list[:min(len(list), ViewSize)] {
		if other.Alive && ctx.Err() == nil {
			m.join(other.ID)
		}
	}
}
