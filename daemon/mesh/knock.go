package mesh

import (
	"context"
	"time"

	"starling.dev/starling/feature/diagnose"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// knockPatience bounds one question to a machine's kernel. It covers the search for a carrier, which follows a refusal.
const knockPatience = 2 * time.Second

// KnockOnHomes tells the core which silent homes of volumes still run. It sleeps while all machines are alive.
func (g *Mesh) KnockOnHomes(ctx context.Context) error {
	knocker := diagnose.Knocker{Dial: g.Transport.DialAPI, Ping: g.Ping, Elsewhere: g.Elsewhere}
	for {
		homes, allAlive := g.awaitedHomes(ctx)
		syncs.Map(homes, syncs.All, func(m peer.MemberInfo) bool {
			runs := len(knocker.Knock(ctx, []peer.MemberInfo{m}, knockPatience)) > 0
			if runs {
				g.post(engine.KernelAnswered{Machine: m.ID})
			}
			return runs
		})

		var again <-chan time.Time
		if !allAlive {
			again = time.After(volume.KnockEvery)
		}
		select {
		case <-again:
		case <-g.fellSilent:
		case <-ctx.Done():
			return nil
		}
	}
}

// awaitedHomes returns the silent machines whose volumes may wait for their peers.
func (g *Mesh) awaitedHomes(ctx context.Context) (homes []peer.MemberInfo, allAlive bool) {
	allAlive = true
	err := g.cfg.Core.Query(ctx, func(c *peer.Core) {
		for _, m := range c.Members() {
			allAlive = allAlive && m.Alive
			if !m.Alive && c.AwaitsPeer(m.Name) {
				homes = append(homes, m)
			}
		}
	})
	if err != nil { // the caller asks again
		return nil, false
	}
	return homes, allAlive
}
