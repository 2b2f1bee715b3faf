package oneoff

import (
	"context"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// sweeper is the author of the deletions of abandoned pods.
const sweeper = api.ProgramAuthor + "one-off"

const (
	sweepPause = 5 * time.Second
	// holderGrace is how long a holder may be silent. Its connections to other machines break sooner.
	holderGrace = 30 * time.Second
)

// Run deletes the pods that their holders have abandoned, until the context ends. turned returns a channel that is closed after the
// core's next turn. Several managers may delete the same pod.
func (p *Pods) Run(ctx context.Context, turned func() <-chan struct{}) error {
	for syncs.After(ctx, sweepPause) {
		next := turned()
		if found := p.sweep(ctx); !found && !syncs.Await(ctx, next) {
			break
		}
	}
	return nil
}

// sweep deletes the abandoned pods and secrets, and reports whether it has found any of a one-off command.
func (p *Pods) sweep(ctx context.Context) (found bool) {
	var doomed []api.Key
	_ = p.Read(ctx, func(c *peer.Core) *api.Error { // it fails only when the peer ends
		cluster, self := c.Cluster(nil), sources.View(c).GetMachine()
		if cluster.Member(self).Untrusted {
			return nil
		}

		mayBe := func(o lifecycle.Outline) bool { return o.Parent == "" && strings.Contains(o.Key.Name, pod.OneOffInfix) }
		for _, o := range slices.AppendSeq(slices.Collect(cluster.Find("Pod", mayBe)), cluster.Find("Secret", mayBe)) {
			if o.Deleted || !pod.IsOneOff(o.Fields) {
				continue
			}

			found = true
			holder := o.Fields.String(pod.FieldOneOff)
			_, held := p.held.Load(o.Key)
			if (holder == self && !held) || isLost(cluster.Member(holder), cluster.Now(), podset.Isolated(cluster)) {
				doomed = append(doomed, o.Key)
			}
		}
		return nil
	})

	for _, key := range doomed {
		p.delete(ctx, sweeper, key, "its command has lost its connection")
	}
	return found
}

// isLost reports whether a holder can't be expected to delete its pods. A machine that is isolated itself judges no silence.
func isLost(holder lifecycle.Member, now time.Time, isolated bool) bool {
	return holder.Removed || holder.Untrusted || (!holder.Alive && !isolated && now.Sub(holder.Since) >= holderGrace)
}
