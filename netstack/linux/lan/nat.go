package lan

import (
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// After a restart, a home's router takes its ports from the next of these ranges. They lie above the peer's ports and
// below the ephemeral ones. Until the first restart it keeps a packet's source port if it can, as Linux does.
const (
	firstPort     = 10_000
	portsPerRange = 4_000
	portRanges    = 5
)

// The offsets of the addresses in an IPv4 header.
const (
	sourceOffset      = 12
	destinationOffset = 16
)

// translate replaces the router's rules.
func (r router) translate() error {
	conn, err := nftables.New(nftables.WithNetNSFd(r.fd))
	if err != nil {
		return err
	}

	t := &nftables.Table{Name: "starling-lab-router", Family: nftables.TableFamilyIPv4}
	conn.AddTable(t)
	conn.DelTable(t)
	conn.AddTable(t)
	chain := func(name string, kind nftables.ChainType, hook *nftables.ChainHook, priority *nftables.ChainPriority, rules ...[]expr.Any) {
		c := conn.AddChain(&nftables.Chain{Name: name, Table: t, Type: kind, Hooknum: hook, Priority: priority})
		for _, rule := range rules {
			conn.AddRule(&nftables.Rule{Table: t, Chain: c, Exprs: rule})
		}
	}

	drop := []expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}}
	fromOutside := onLink(expr.MetaKeyIIFNAME, outside)
	dropped := [][]expr.Any{slices.Concat(inState(expr.CtStateBitINVALID), drop)} // such packets would leave untranslated
	var inbound, outbound [][]expr.Any
	if r.place.kind == cloud {
		inbound, outbound = oneToOne(r.place)
	} else {
		rule, err := r.masquerade()
		if err != nil {
			return err
		}
		outbound = append(outbound, rule)
		dropped = append(dropped, slices.Concat(fromOutside, inState(expr.CtStateBitNEW), drop))
	}

	chain("prerouting", nftables.ChainTypeNAT, nftables.ChainHookPrerouting, nftables.ChainPriorityNATDest, inbound...)
	chain("input", nftables.ChainTypeFilter, nftables.ChainHookInput, nftables.ChainPriorityFilter, slices.Concat(fromOutside, drop))
	chain("forward", nftables.ChainTypeFilter, nftables.ChainHookForward, nftables.ChainPriorityFilter, dropped...)
	chain("postrouting", nftables.ChainTypeNAT, nftables.ChainHookPostrouting, nftables.ChainPriorityNATSource, outbound...)
	return conn.Flush()
}

// masquerade returns the rule that gives packets the public address of a home's router.
func (r router) masquerade() ([]expr.Any, error) {
	toOutside := onLink(expr.MetaKeyOIFNAME, outside)
	restarts, err := r.restarts()
	if err != nil || restarts == 0 {
		return append(toOutside, &expr.Masq{}), err
	}

	// The library can't set the flag that makes the kernel obey the ports of a Masq, so this rule names the address.
	public, err := r.public()
	if err != nil {
		return nil, err
	}
	lowest := uint16(firstPort + (restarts%portRanges)*portsPerRange)
	return append(toOutside,
		&expr.Immediate{Register: 1, Data: public.AsSlice()},
		&expr.Immediate{Register: 2, Data: binaryutil.BigEndian.PutUint16(lowest)},
		&expr.Immediate{Register: 3, Data: binaryutil.BigEndian.PutUint16(lowest + portsPerRange - 1)},
		&expr.NAT{Type: expr.NATTypeSourceNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1, RegProtoMin: 2, RegProtoMax: 3, Specified: true},
	), nil
}

// oneToOne returns the rules that map a public address to each machine of a cloud. They also apply between its machines.
func oneToOne(p place) (inbound, outbound [][]expr.Any) {
	rewrite := func(kind expr.NATType, offset uint32, from, to netip.Addr) []expr.Any {
		return []expr.Any{
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: 4},
			&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: from.AsSlice()},
			&expr.Immediate{Register: 1, Data: to.AsSlice()},
			&expr.NAT{Type: kind, Family: unix.NFPROTO_IPV4, RegAddrMin: 1},
		}
	}
	for n := p.first; n <= p.last; n++ {
		private, _ := p.addresses(n)
		public := host(publicRange, n)
		inbound = append(inbound, rewrite(expr.NATTypeDestNAT, destinationOffset, public.Addr(), private.Addr()))
		outbound = append(outbound, rewrite(expr.NATTypeSourceNAT, sourceOffset, private.Addr(), public.Addr()))
	}
	return inbound, outbound
}

// onLink matches packets whose input or output link has the name.
func onLink(key expr.MetaKey, name string) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: key, Register: 1},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte(name + "\x00")},
	}
}

// inState matches packets whose connection has the state.
func inState(bit uint32) []expr.Any {
	zero := make([]byte, 4)
	return []expr.Any{
		&expr.Ct{Register: 1, Key: expr.CtKeySTATE},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(bit), Xor: zero},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: zero},
	}
}
