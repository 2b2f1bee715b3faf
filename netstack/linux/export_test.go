package linux

import "context"

// Writes returns the number of changes made in the kernel so far. It does not grow if everything is
// in place.
func (n *Network) Writes() int64 { return n.writes.Load() }

// Repair runs one repair, as after a notification of the kernel.
func (n *Network) Repair(ctx context.Context) { n.repair(ctx, newTouched()) }
