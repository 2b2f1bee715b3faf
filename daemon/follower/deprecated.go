package follower

import (
	"starling.dev/starling/netstack/linux"
)

// PoolFindings reports the addresses of pools that this machine can't answer for.
//
// Deprecated: use [Follower.Holder], whose addresses lead to the services concerned.
func (f *Follower) PoolFindings() []linux.Finding { return f.balancer.holder.Findings() }
