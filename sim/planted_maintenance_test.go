//go:build planted

package sim

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// allAtOnce gives each displaced pod its turn.
func allAtOnce(m *machine, c *peer.Config, _ *peer.Recovery) {
	kind := deployment.Kind()
	decide := kind.Loops[0].Steps[0].Manage
	kind.Loops[0].Steps[0].Manage = func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, []lifecycle.Child, error) {
		out, children, err := decide(v, in)
		for _, slot := range in.Fields.Keys("children") {
			if displacement, ok := in.Fields["children."+slot+".displacement"]; ok {
				out[api.Child(fieldTurns, slot)] = displacement
			}
		}
		moveChecker{m.w}.turns(v.Now(), in, out, children)
		return out, children, err
	}
	plant(m, c, kind)
}

// skipsLastCopy is a host that reports the last copy of a shutdown as sent, and does not send it.
type skipsLastCopy struct{ *simHost }

func (h skipsLastCopy) Volumes() host.Volumes {
	if h.shutdown.Stopped {
		return unsent{h.simHost.Volumes()}
	}
	return h.simHost.Volumes()
}

type unsent struct{ host.Volumes }

func (unsent) Send(_ context.Context, v host.Volume, _ host.Send) (host.Claim, error) {
	return v.Claim, nil
}

func skipLastCopy(m *machine, s *lifecycle.Step) {
	if do := s.Do; s.Name == volume.StepCopy {
		s.Do = func(ctx context.Context, _ lifecycle.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
			return do(ctx, skipsLastCopy{m.host}, in)
		}
	}
}
