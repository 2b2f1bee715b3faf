//go:build planted

package sim

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// decidingBy makes a deployment decide by other reads than it has.
func decidingBy(change func(api.Fields)) func(*machine, *peer.Config, *peer.Recovery) {
	return func(m *machine, c *peer.Config, _ *peer.Recovery) {
		kind := deployment.Kind()
		decide := kind.Loops[0].Steps[0].Manage
		kind.Loops[0].Steps[0].Manage = func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, []lifecycle.Child, error) {
			misread := in
			misread.Fields = in.Fields.Clone()
			change(misread.Fields)
			out, children, err := decide(v, misread)
			trialChecker{m.w}.decision(in, children)
			return out, children, err
		}
		plant(m, c, kind)
	}
}

// asIfByPercentage lifts the rule for unproven revisions, and leaves the pods that should run the newest one the same.
func asIfByPercentage(f api.Fields) { f[deployment.FieldPercent] = "99" }
