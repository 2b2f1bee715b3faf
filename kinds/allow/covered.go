package allow

import (
	"fmt"
	"net/netip"
	"slices"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// covered reports an Allow of the same namespace that permits all that this one does, and more. Allows add up, but people expect the
// strictest one to win.
func covered(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	if !s.Asked {
		return nil
	}

	own := Entry(o)
	for _, other := range s.In(table.Name, o.Key.Namespace) {
		if wide := Entry(other); covers(wide, own) && !covers(own, wide) {
			return []finding.Finding{finding.Hint(allowCovered,
				fmt.Sprintf("the limits of %s have no effect, since Allows add up, and %s %s", o.Key, other.Key, permission(other)),
				finding.Run("If that permits too much, narrow it, or remove it with %s.", "peer delete "+other.Key.String()))}
		}
	}
	return nil
}

// covers reports whether one Allow certainly permits every connection that another one does.
func covers(wide, narrow policy.Allow) bool {
	if (wide.Outside == nil) != (narrow.Outside == nil) || !coversSide(wide.From, narrow.From) || !coversPorts(wide.Ports, narrow.Ports) {
		return false
	}
	if wide.Outside == nil {
		return coversSide(wide.To, narrow.To)
	}

	// An empty list is the usual base for Allows that each open a little.
	return len(narrow.Outside.Ranges) > 0 && !slices.ContainsFunc(narrow.Outside.Ranges, func(inner netip.Prefix) bool {
		contains := func(outer netip.Prefix) bool { return outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr()) }
		return !slices.ContainsFunc(wide.Outside.Ranges, contains) || slices.ContainsFunc(wide.Outside.Except, inner.Overlaps)
	})
}

func coversSide(wide, narrow policy.Side) bool {
	return (wide.Namespace == AnyNamespace || wide.Namespace == narrow.Namespace) && service.Match(wide.Labels, narrow.Labels)
}

// coversPorts takes sorted lists. An empty one stands for all ports.
func coversPorts(wide, narrow []policy.Port) bool {
	lacks := func(p policy.Port) bool {
		_, found := slices.BinarySearchFunc(wide, p, policy.Port.Compare)
		return !found
	}
	return len(wide) == 0 || (len(narrow) > 0 && !slices.ContainsFunc(narrow, lacks))
}
