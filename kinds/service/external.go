package service

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// external takes the service's addresses for clients outside the cluster from a pool.
func external() lifecycle.Loop {
	return lifecycle.Loop{Name: LoopExternal, Steps: []lifecycle.Step{PoolStep("Service")}}
}

// PoolStep returns the step that takes the addresses of a service or site from spec.pool, one of each family that the pool has. The
// object keeps them as long as the pool has them. Its kind must derive the fields of [DerivePool].
func PoolStep(kind string) lifecycle.Step {
	return lifecycle.Step{
		Name:     "external",
		Where:    lifecycle.OnExecutor,
		Reads:    []string{"spec.pool", "pool.prefixes", "pool.lost"},
		Consults: []string{"Pool", "Service", "Site"},
		Outputs:  []string{ExternalField(kind)},
		Timeout:  5 * time.Second,
		Decide:   takeExternal,
	}
}

// ExternalField returns the field with the addresses that a service or a site has from its pool. Peers of earlier releases accept a
// new output only below status.loops.
func ExternalField(kind string) string {
	if kind == "Site" {
		return "status.loops.sites.external"
	}
	return "status.external"
}

func externalOf(o *lifecycle.Object) []string {
	field := ExternalField(o.Key.Kind)
	return o.Select(field).Strings(field)
}

// PoolOf returns the pool of a service or site, or "", and its addresses from that.
func PoolOf(o *lifecycle.Object) (pool string, addresses []netip.Addr) {
	pool = o.Fields.String("spec.pool")
	for _, text := range externalOf(o) {
		if a, err := netip.ParseAddr(text); err == nil && pool != "" {
			addresses = append(addresses, a)
		}
	}
	return pool, addresses
}

var byExternal = lifecycle.Index{Name: "addresses from pools", Terms: externalOf}

// holders returns the services and sites that have one of some addresses from pools.
func holders(v lifecycle.View, addresses ...string) []*lifecycle.Object {
	return slices.Concat(byExternal.FindAny(v, "Service", addresses...), byExternal.FindAny(v, "Site", addresses...))
}

// DerivePool adds the fields that a service or site reads of its pool, below "pool.": its prefixes, and the
// addresses that a machine or another object with a lower ID has as well. The latter happens if two
// parts of a partitioned cluster gave out the same address.
func DerivePool(o *lifecycle.Object, v lifecycle.Cluster) api.Fields {
	pool := o.Fields.String("spec.pool")
	if pool == "" {
		return nil
	}
	fields := api.Fields{}
	if p, ok := v.Follow(api.Key{Kind: "Pool", Name: pool}); ok {
		fields["pool.prefixes"] = p.Fields["spec.prefixes"]
	}
	own := externalOf(o)
	if len(own) == 0 {
		return fields
	}
	var lost []string
	for _, other := range holders(v, own...) {
		for _, a := range externalOf(other) {
			if other.ID < o.ID && slices.Contains(own, a) {
				lost = append(lost, a)
			}
		}
	}
	for _, a := range machineAddresses(v) {
		if slices.Contains(own, a.String()) {
			lost = append(lost, a.String())
		}
	}
	if len(lost) > 0 {
		fields["pool.lost"] = api.List(lost...)
	}
	return fields
}

// machineAddresses returns the addresses at which the managers are reached. A member could claim any, and so take it from a service.
func machineAddresses(v lifecycle.View) (list []netip.Addr) {
	for _, m := range v.Objects("Machine") {
		a, err := netip.ParseAddr(m.Select("status.address").String("status.address"))
		if err == nil && v.Cluster().Belongs(m.Key.Name) && !m.Results["inventory"].Untrusted {
			list = append(list, a.Unmap())
		}
	}
	return list
}

// Ranked sorts machines by their priority to answer for an address of a pool. Every machine
// computes the same order. If a machine fails, only its own addresses move.
func Ranked(a netip.Addr, machines []string) []string {
	object := a.String()
	return slices.SortedFunc(slices.Values(machines), func(x, y string) int {
		return cmp.Or(-cmp.Compare(sched.Score(object, x), sched.Score(object, y)), cmp.Compare(x, y))
	})
}

func takeExternal(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	pool := in.Fields.String("spec.pool")
	if pool == "" {
		return lifecycle.Outputs{}, nil
	}
	prefixes := parsePrefixes(in.Fields.Strings("pool.prefixes"))
	if len(prefixes) == 0 {
		return nil, &lifecycle.Error{
			Code: api.NotFound, Wait: true,
			Message: fmt.Sprintf("pool %s does not exist; create one: kind: Pool, name: %s, spec: {prefixes: [192.0.2.16/28]}", pool, pool),
		}
	}
	machines := machineAddresses(v)
	taken := func(a netip.Addr) bool {
		isOther := func(o *lifecycle.Object) bool { return o.Key != in.Key }
		return slices.Contains(machines, a) || slices.ContainsFunc(holders(v, a.String()), isOther)
	}
	keep := keptExternal(in)
	var got []string
	for _, six := range []bool{true, false} {
		family := slices.DeleteFunc(slices.Clone(prefixes), func(p netip.Prefix) bool { return p.Addr().Is6() != six })
		if len(family) == 0 {
			continue
		}
		a := pick(family, in.ID, keep, taken)
		if !a.IsValid() {
			return nil, &lifecycle.Error{
				Code: api.PoolExhausted, Wait: true,
				Message: fmt.Sprintf("pool %s has no free address left in %v; add a prefix to it", pool, family),
			}
		}
		got = append(got, a.String())
	}
	return lifecycle.Outputs{ExternalField(in.Key.Kind): api.List(got...)}, nil
}

// keptExternal returns the addresses that the service has and may keep.
func keptExternal(in lifecycle.Inputs) (keep []netip.Addr) {
	lost := in.Fields.Strings("pool.lost")
	for _, s := range in.Previous.Strings(ExternalField(in.Key.Kind)) {
		if a, err := netip.ParseAddr(s); err == nil && !slices.Contains(lost, s) {
			keep = append(keep, a)
		}
	}
	return keep
}

// pick returns an address in the prefixes: one that the service keeps, or else a free one. The
// search begins at a position that derives from the service's identity, so that two parts of a
// partitioned cluster rarely choose the same address.
func pick(prefixes []netip.Prefix, id string, keep []netip.Addr, taken func(netip.Addr) bool) netip.Addr {
	for _, a := range keep {
		if slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(a) }) {
			return a
		}
	}
	sum := sha256.Sum256([]byte(id))
	for _, p := range prefixes {
		size := uint64(1) << min(p.Addr().BitLen()-p.Bits(), 32)
		begin := binary.BigEndian.Uint64(sum[:]) % size
		for i := range min(size, maxTries) {
			if a := nth(p, (begin+i)%size); !taken(a) {
				return a
			}
		}
	}
	return netip.Addr{}
}

// maxTries limits the search for a free address in one prefix.
const maxTries = 1 << 16

// nth returns the n-th address of a prefix. It changes only the last 32 bits.
func nth(p netip.Prefix, n uint64) netip.Addr {
	b := p.Addr().AsSlice()
	low := b[len(b)-4:]
	binary.BigEndian.PutUint32(low, binary.BigEndian.Uint32(low)|uint32(n))
	a, _ := netip.AddrFromSlice(b)
	return a
}

func parsePrefixes(list []string) (prefixes []netip.Prefix) {
	for _, s := range list {
		if p, err := netip.ParsePrefix(s); err == nil {
			prefixes = append(prefixes, p)
		}
	}
	return prefixes
}
