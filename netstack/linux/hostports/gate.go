package hostports

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
)

// Destination NAT comes before the input hook, where firewalls guard a machine's ports. So the first packet of a connection to a
// guarded port is not translated. It goes to the input hook, and meets the firewalls like a packet for a program of the machine.
// If all accept it, the gate sends a copy through the loopback link, and drops the original. The copy is translated, and all later
// packets follow its entry in the kernel's table of connections.

// guardedSet holds the protocols and ports that obey the firewalls.
const guardedSet = "guarded"

// Priorities of chains, relative to those of the kernel and of other programs.
const beforeReassembly, afterFirewalls = -450, 1 << 30

const loopbackLink = "lo"

// gate is the table of one family that sends the copies. The family inet can't copy packets.
type gate struct {
	*nft.Mirror
	table *nftables.Table
	// destination is the offset of that address in the family's header.
	destination uint32
	// localhost receives the copies.
	localhost netip.Addr
	// without holds the machine's addresses that have no host ports.
	without netip.Prefix
}

func newGates(namespace int, cluster netip.Prefix) []gate {
	gates := []gate{{
		table:       &nftables.Table{Name: TableName, Family: nftables.TableFamilyIPv4},
		destination: nft.Destination4, localhost: netip.MustParseAddr("127.0.0.1"), without: netip.MustParsePrefix("127.0.0.0/8"),
	}, {
		table:       &nftables.Table{Name: TableName, Family: nftables.TableFamilyIPv6},
		destination: nft.Destination6, localhost: netip.IPv6Loopback(), without: cluster,
	}}
	for i, g := range gates {
		gates[i].Mirror = nft.NewMirror(nft.Table{Namespace: namespace, Family: byte(g.table.Family), Name: TableName})
	}
	return gates
}

// apply makes the gate copy the packets for some ports. write is a method of the Mirror.
func (g gate) apply(ports []netstack.HostPort, write func(*nft.Mirror, string, nft.Compile) error) error {
	set, text := guarded(g.table, ports), ""
	if len(set.Elements) > 0 {
		text = netstack.Entrances{Ports: ports}.String()
	}
	if err := write(g.Mirror, text, func(hash string) nft.Content { return g.compile(set, hash) }); err != nil {
		return fmt.Errorf("lead host ports through the firewall: %w", err)
	}
	return nil
}

func (g gate) compile(ports nft.Set, hash string) nft.Content {
	chain := func(name string, hook *nftables.ChainHook, priority nftables.ChainPriority) *nftables.Chain {
		return &nftables.Chain{Name: name, Table: g.table, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: &priority}
	}
	send := slices.Concat(
		nft.Tracked(expr.CtKeySTATE, expr.CtStateBitNEW, expr.CmpOpNeq), nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpEq),
		isGuarded(), isLocal(), nft.Prefix(g.destination, expr.CmpOpNeq, g.without),
		[]expr.Any{
			&expr.Immediate{Register: nft.First, Data: g.localhost.AsSlice()},
			&expr.Dup{RegAddr: nft.First},
			&expr.Verdict{Kind: expr.VerdictDrop},
		})
	return nft.Content{
		Chains: []*nftables.Chain{
			chain(input, nftables.ChainHookInput, afterFirewalls), chain(prerouting, nftables.ChainHookPrerouting, beforeReassembly),
		},
		Sets: []nft.Set{ports},
		Rules: []nft.Rule{
			{Chain: input, Comment: "the firewalls have accepted it, so it comes again (ports " + hash + ")", Exprs: send},
			{Chain: prerouting, Comment: "the copy opens the connection", Exprs: trackCopies()},
		},
	}
}

// trackCopies undoes the mark by which the kernel keeps copies from connection tracking, and so from NAT. Setting a zone does that.
func trackCopies() []expr.Any {
	return slices.Concat(
		nft.Meta(expr.MetaKeyIIFNAME, expr.CmpOpEq, padded(loopbackLink)...),
		nft.Tracked(expr.CtKeySTATE, expr.CtStateBitUNTRACKED, expr.CmpOpNeq),
		[]expr.Any{
			&expr.Fib{Register: nft.First, FlagSADDR: true, ResultADDRTYPE: true},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: nft.First, Data: binaryutil.NativeEndian.PutUint32(unix.RTN_LOCAL)},
			&expr.Immediate{Register: nft.First, Data: make([]byte, 2)},
			&expr.Ct{Key: expr.CtKeyZONE, Register: nft.First, SourceRegister: true},
		})
}

// guarded returns the set of the ports that obey the firewalls.
func guarded(table *nftables.Table, ports []netstack.HostPort) nft.Set {
	set := nft.Set{Set: &nftables.Set{
		Table: table, Name: guardedSet, KeyType: nftables.MustConcatSetType(nftables.TypeInetProto, nftables.TypeInetService),
	}}
	for _, p := range ports {
		if p.PassesFirewall {
			continue
		}
		for _, protocol := range p.Protocols() {
			set.Elements = append(set.Elements, nftables.SetElement{Key: portKey(protocol, p.Host)})
		}
	}
	return set
}

// isGuarded matches packets from other computers to a guarded port. Firewalls hold the machine's own pods in other zones than the
// world, so a rule that opens a port would not open it for them.
func isGuarded() []expr.Any {
	var match []expr.Any
	for _, link := range [][]byte{padded(loopbackLink), []byte(netstack.PodLinkPrefix), padded(netstack.TranslatorLink)} {
		match = append(match, nft.Meta(expr.MetaKeyIIFNAME, expr.CmpOpNeq, link...)...)
	}
	return slices.Concat(match, nft.LoadPort(nft.Word1), []expr.Any{&expr.Lookup{SourceRegister: nft.Word1, SetName: guardedSet}})
}

// padded returns the whole name of a link, as rules compare it.
func padded(name string) []byte {
	return append([]byte(name), make([]byte, unix.IFNAMSIZ-len(name))...)
}
