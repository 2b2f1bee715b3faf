package alias

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// The outputs of the step address.
const (
	// Field has the alias.
	Field = "status.loops.address.alias"
	// FieldReplaced says which alias the object has lost, and to whom.
	FieldReplaced = "status.loops.address.replaced"
)

// Rival is the derived field with the key of an object that has a better right to the alias.
const Rival = "aliasRival"

// FieldOverlaps lists, in the status of a machine, the ranges of aliases that overlap its networks.
const FieldOverlaps = "status.loops.inventory.overlaps"

// Of returns an object's alias, or the zero Addr.
func Of(o *lifecycle.Object) netip.Addr { return In(o.Results["address"].Outputs) }

// In returns the alias in some fields, or the zero Addr.
func In(f api.Fields) netip.Addr {
	if !f.Has(Field) {
		return netip.Addr{}
	}
	a, _ := netip.ParseAddr(f.String(Field))
	if !a.Is4() || netstack.AliasNumber(a) < netstack.FirstAlias {
		return netip.Addr{}
	}
	return a
}

// Unique implements [lifecycle.Kind.Unique].
func Unique(o *lifecycle.Object) string {
	if a := Of(o); a.IsValid() {
		return token(netstack.AliasNumber(a))
	}
	return ""
}

func token(number uint16) string { return "alias/" + strconv.Itoa(int(number)) }

func holders(v lifecycle.View, token string) []*lifecycle.Object {
	if token == "" {
		return nil
	}
	return v.Holding(token)
}

// WithRival adds [Rival] to the fields that a kind derives.
func WithRival(derive func(*lifecycle.Object, lifecycle.Cluster) api.Fields) func(*lifecycle.Object, lifecycle.Cluster) api.Fields {
	return func(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
		fields := derive(o, c)
		rival := rivalOf(o, c)
		if rival == "" {
			return fields
		}
		contested := api.Fields{Rival: api.Str(rival)}
		maps.Copy(contested, fields)
		return contested
	}
}

// rivalOf returns what has a better right to an object's alias, or "". One that a member has chosen must be in the current range.
func rivalOf(o *lifecycle.Object, c lifecycle.Cluster) string {
	for _, other := range holders(c, Unique(o)) {
		if precedes(other, o) {
			return other.Key.String()
		}
	}
	if a := Of(o); a.IsValid() && o.Results["address"].Untrusted {
		c.Follow(api.Key{Kind: "Machine"})
		if !Range(machinesOf(c)).Contains(a) {
			return "a machine's network"
		}
	}
	return ""
}

func machinesOf(v lifecycle.View) []*lifecycle.Object {
	return slices.DeleteFunc(slices.Clone(v.Objects("Machine")), func(m *lifecycle.Object) bool { return !v.Cluster().Belongs(m.Key.Name) })
}

// precedes reports whether a has the better right to an alias that both have. One that a member has chosen may be stolen.
func precedes(a, b *lifecycle.Object) bool {
	if x, y := a.Results["address"].Untrusted, b.Results["address"].Untrusted; x != y {
		return y
	}
	return cmp.Or(cmp.Compare(Distance(a), Distance(b)), cmp.Compare(a.ID, b.ID)) < 0
}

// Assign adds an alias to the outputs of a step that reads [Rival].
func Assign(v lifecycle.View, in lifecycle.Inputs, out lifecycle.Outputs) error {
	old := In(in.Previous)
	if old.IsValid() && !in.Fields.Has(Rival) {
		out[Field] = in.Previous[Field]
		if in.Previous.Has(FieldReplaced) {
			out[FieldReplaced] = in.Previous[FieldReplaced]
		}
		return nil
	}

	machines := machinesOf(v)
	if a := inherited(v, in.Key, Range(machines)); a.IsValid() && !old.IsValid() {
		out[Field] = api.Str(a.String())
		return nil
	}
	own := slices.IndexFunc(machines, func(m *lifecycle.Object) bool { return m.Key.Name == in.Machine })
	from := 0
	if o, ok := v.Cluster().Object(in.Key); ok {
		from = preferred(o)
	}
	number, found := freeNumber(v, from, max(own, 0), max(len(machines), 1))
	if !found {
		return &lifecycle.Error{Code: api.PoolExhausted, Wait: true, Message: "all IPv4 aliases are in use; delete objects that have one"}
	}

	out[Field] = api.Str(netstack.AliasIn(Range(machines), number).String())
	if old.IsValid() {
		out[FieldReplaced] = api.Str(fmt.Sprintf("%s had %s as well", in.Fields.String(Rival), old))
	}
	return nil
}

// freeNumber returns an unused number near the position from. It begins with those that belong to one of n shares, so that machines
// which decide at the same time choose different ones.
func freeNumber(v lifecycle.View, from, share, n int) (number uint16, found bool) {
	perShare, start := (count+n-1)/n, from/n

	for i := range perShare * n {
		at := (start+i)%perShare*n + (share+i/perShare)%n
		if at < count && len(holders(v, token(uint16(netstack.FirstAlias+at)))) == 0 {
			return uint16(netstack.FirstAlias + at), true
		}
	}
	return 0, false
}

// Range returns the range of new aliases in a cluster of some machines.
func Range(machines []*lifecycle.Object) netip.Prefix {
	var networks []netip.Prefix
	for _, m := range machines {
		for _, text := range m.Select(FieldOverlaps).Strings(FieldOverlaps) {
			if p, err := netip.ParsePrefix(text); err == nil {
				networks = append(networks, p)
			}
		}
	}
	return netstack.AliasRange(networks)
}

// Overlaps returns the value of [FieldOverlaps] for a machine with some networks.
func Overlaps(networks []netip.Prefix) (list []string) {
	for _, r := range netstack.AliasRanges() {
		if slices.ContainsFunc(networks, r.Overlaps) {
			list = append(list, r.String())
		}
	}
	return list
}
