//go:build planted

package sim

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

func volumeLoops(alter func(*machine, *lifecycle.Step)) func(*machine, *peer.Config, *peer.Recovery) {
	return func(m *machine, c *peer.Config, _ *peer.Recovery) {
		kind := volume.Kind(pod.Pods{})
		for _, l := range kind.Loops {
			for i := range l.Steps {
				alter(m, &l.Steps[i])
			}
		}
		plant(m, c, kind)
	}
}

// holdWith alters the reads of the step hold.
func holdWith(alter func(api.Fields)) func(*machine, *peer.Config, *peer.Recovery) {
	return volumeLoops(func(_ *machine, s *lifecycle.Step) {
		if do := s.Do; s.Name == volume.StepHold {
			s.Do = func(ctx context.Context, h lifecycle.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
				in.Fields = in.Fields.Clone()
				alter(in.Fields)
				return do(ctx, h, in)
			}
		}
	})
}
