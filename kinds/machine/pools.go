package machine

import (
	"net/netip"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// fieldPoolAddresses lists the addresses of pools that a machine answers for. Its drain waits until it has handed them over.
const fieldPoolAddresses = "status.loops.inventory.poolAddresses"

// reportAddresses adds a list to the outputs of the inventory, unless it is empty.
func reportAddresses(out lifecycle.Outputs, field string, addresses []netip.Addr) {
	var list []string
	for _, a := range addresses {
		list = append(list, a.String())
	}
	if len(list) > 0 {
		out[field] = api.List(list...)
	}
}

// PoolAddresses returns the addresses of pools for which a machine says that it answers.
func PoolAddresses(o *lifecycle.Object) (addresses []netip.Addr) {
	for _, text := range o.Results["inventory"].Outputs.Strings(fieldPoolAddresses) {
		if a, err := netip.ParseAddr(text); err == nil {
			addresses = append(addresses, a)
		}
	}
	return addresses
}
