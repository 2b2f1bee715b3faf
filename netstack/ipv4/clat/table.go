package clat

import (
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/nft"
)

// tableName is the name of our nftables table.
const tableName = "starling-" + machineLink

// tableOf returns the table that masquerades packets from pods and drops unwanted ones. Pods can't
// reach each other by their addresses in the range. Outsiders can't open connections, except by the
// machine's own destination NAT. Targets of Lead can't open connections.
func tableOf(hash string) nft.Content {
	in, out := linkIs(expr.MetaKeyIIFNAME, expr.CmpOpEq, machineLink), linkIs(expr.MetaKeyOIFNAME, expr.CmpOpEq, machineLink)
	drop := []expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}}
	table := &nftables.Table{Name: tableName, Family: nftables.TableFamilyIPv4}
	return nft.Content{
		Chains: []*nftables.Chain{{
			Name: "forward", Table: table, Type: nftables.ChainTypeFilter,
			Hooknum: nftables.ChainHookForward, Priority: nftables.ChainPriorityFilter,
		}, {
			Name: "postrouting", Table: table, Type: nftables.ChainTypeNAT,
			Hooknum: nftables.ChainHookPostrouting, Priority: nftables.ChainPriorityNATSource,
		}},
		Rules: []nft.Rule{
			{Chain: "forward", Comment: "pods don't reach each other through NAT64 (" + hash + ")",
				Exprs: slices.Concat(in, out, notLed(), drop)},
			{Chain: "forward", Comment: "other hosts can't open connections through NAT64", Exprs: slices.Concat(out, notEstablished(), notLed(), drop)},
			{Chain: "forward", Comment: "published pods can't open connections through NAT64", Exprs: slices.Concat(in, from(leadRange), notEstablished(), drop)},
			{Chain: "postrouting", Comment: "pods reach IPv4 outside",
				Exprs: slices.Concat(in, from(ipv4), linkIs(expr.MetaKeyOIFNAME, expr.CmpOpNeq, machineLink), []expr.Any{&expr.Masq{}})},
			{Chain: "postrouting", Comment: "pods reach host ports of their own machine",
				Exprs: slices.Concat(in, from(ipv4), nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpNeq), []expr.Any{&expr.Masq{}})},
		},
	}
}

// withTable calls f with our nftables table in the calling thread's namespace.
func withTable(f func(*nft.Mirror) error) error {
	fd, err := linux.OpenNamespace("")
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return f(nft.NewMirror(nft.Table{Namespace: fd, Family: unix.NFPROTO_IPV4, Name: tableName}))
}

func setUpTable() error {
	return withTable(func(m *nft.Mirror) error {
		return m.Sync("NAT64 of "+ipv4.String()+" on "+machineLink, tableOf)
	})
}

func linkIs(key expr.MetaKey, op expr.CmpOp, name string) []expr.Any {
	padded := make([]byte, unix.IFNAMSIZ)
	copy(padded, name)
	return []expr.Any{&expr.Meta{Key: key, Register: 1}, &expr.Cmp{Op: op, Register: 1, Data: padded}}
}

// notEstablished matches packets that belong to no established connection.
func notEstablished() []expr.Any {
	return nft.Tracked(expr.CtKeySTATE, expr.CtStateBitESTABLISHED|expr.CtStateBitRELATED, expr.CmpOpEq)
}

// notLed matches packets that no destination NAT has redirected.
func notLed() []expr.Any { return nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpEq) }

func from(p netip.Prefix) []expr.Any {
	const sourceAt, length = 12, 4
	return []expr.Any{
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: sourceAt, Len: length},
		&expr.Bitwise{
			SourceRegister: 1, DestRegister: 1, Len: length,
			Mask: net.CIDRMask(p.Bits(), 32), Xor: make([]byte, length),
		},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: p.Masked().Addr().AsSlice()},
	}
}
