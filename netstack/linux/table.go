package linux

import (
	"bytes"
	"encoding/binary"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
)

// table returns our nftables table.
func (s *space) table() *nft.Mirror {
	return nft.NewMirror(nft.Table{Namespace: s.fd, Family: unix.NFPROTO_INET, Name: netstack.TableName})
}

// syncTable replaces our table in one transaction if it differs from want.
func (s *space) syncTable(want *netstack.Table) error {
	m := s.table()
	err := m.Sync(textOf(want), compile(want))
	s.writes.Add(m.Writes())
	return err
}

func textOf(t *netstack.Table) string { return netstack.Plan{Table: t}.String() }

// compile converts a plan's table to nftables content.
func compile(t *netstack.Table) nft.Compile {
	return func(hash string) (content nft.Content) {
		table, policy := &nftables.Table{Name: netstack.TableName, Family: nftables.TableFamilyINet}, nftables.ChainPolicyAccept
		hooks := map[string]*nftables.ChainHook{
			"prerouting": nftables.ChainHookPrerouting, "input": nftables.ChainHookInput, "forward": nftables.ChainHookForward,
			"output": nftables.ChainHookOutput, "postrouting": nftables.ChainHookPostrouting,
		}
		for _, c := range t.Chains {
			content.Chains = append(content.Chains, &nftables.Chain{
				Name: c.Name, Table: table, Type: nftables.ChainType(c.Type),
				Hooknum: hooks[c.Hook], Priority: nftables.ChainPriorityRef(nftables.ChainPriority(c.Priority)), Policy: &policy,
			})
			for _, r := range c.Rules {
				content.Rules = append(content.Rules, nft.Rule{Chain: c.Name, Comment: r.Why + " (" + hash + ")", Exprs: ruleExprs(r)})
			}
		}
		return content
	}
}

// ruleExprs compiles a rule to nftables expressions.
func ruleExprs(r netstack.Rule) []expr.Any {
	var e []expr.Any
	if r.IPv4 {
		e = append(e, nft.Family(unix.NFPROTO_IPV4)...)
	}
	if r.IPv6 {
		e = append(e, nft.Family(unix.NFPROTO_IPV6)...)
	}
	e = append(e, linkIs(expr.MetaKeyIIFNAME, r.In)...)
	e = append(e, linkIs(expr.MetaKeyOIFNAME, r.Out)...)
	e = append(e, prefixIs(r.Source, 12, 8)...)
	e = append(e, prefixIs(r.Destination, 16, 24)...)
	if r.Direct {
		e = append(e, nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpEq)...)
	}
	if r.New {
		e = append(e, nft.Tracked(expr.CtKeySTATE, expr.CtStateBitNEW, expr.CmpOpNeq)...)
	}
	if r.Redirected {
		e = append(e, nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpNeq)...)
	}
	if r.Established {
		e = append(e, nft.Tracked(expr.CtKeySTATE, expr.CtStateBitESTABLISHED|expr.CtStateBitRELATED, expr.CmpOpNeq)...)
	}
	if r.Forged {
		e = append(e, &expr.Fib{Register: 1, ResultOIF: true, FlagSADDR: true, FlagIIF: true},
			&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: make([]byte, 4)})
	}
	if r.NoDNS {
		const port = 8 + 40 + 2 // of the query's destination, behind the ICMPv6 header and the query's IPv6 header
		e = append(append(e, nft.Protocol(unix.IPPROTO_ICMPV6)...),
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Len: 2}, &expr.Cmp{Register: 1, Data: []byte{1, 4}},
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: port, Len: 2}, &expr.Cmp{Register: 1, Data: []byte{0, 53}})
	}
	e = append(e, portIs(r.Port)...)
	if r.Unroutable { // the second lookup finds no link for the machine's own addresses either
		e = append(e, nft.Meta(expr.MetaKeyMARK, expr.CmpOpEq, 0, 0, 0, 0)...)
		e = append(e, &expr.Fib{Register: 1, ResultADDRTYPE: true, FlagDADDR: true},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: binaryutil.NativeEndian.PutUint32(unix.RTN_LOCAL)},
			&expr.Fib{Register: 1, ResultOIF: true, FlagDADDR: true},
			&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: make([]byte, 4)})
	}
	if r.Counted {
		e = append(e, &expr.Counter{})
	}
	switch r.Verdict {
	case netstack.Masquerade:
		return append(e, &expr.Masq{})
	case netstack.Reset:
		return append(e, &expr.Reject{Type: unix.NFT_REJECT_TCP_RST})
	case netstack.Accept:
		return append(e, &expr.Verdict{Kind: expr.VerdictAccept})
	}
	return append(e, &expr.Verdict{Kind: expr.VerdictDrop})
}

// portIs compares the protocol and a port, and may replace the port.
func portIs(m netstack.PortMatch) []expr.Any {
	if m == (netstack.PortMatch{}) {
		return nil
	}
	const tcpChecksum, udpChecksum = 16, 6 // offsets in the headers
	e, checksum := nft.Protocol(unix.IPPROTO_TCP), uint32(tcpChecksum)
	if m.Protocol == netstack.ProtocolUDP {
		e, checksum = nft.Protocol(unix.IPPROTO_UDP), udpChecksum
	}

	offset := uint32(nft.Port)
	if m.Source {
		offset = 0
	}
	if m.Number != 0 {
		e = append(e, &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: 2},
			&expr.Cmp{Register: 1, Data: binary.BigEndian.AppendUint16(nil, m.Number)})
	}
	if m.Becomes != 0 {
		e = append(e, &expr.Immediate{Register: 1, Data: binary.BigEndian.AppendUint16(nil, m.Becomes)}, &expr.Payload{
			OperationType: expr.PayloadWrite, SourceRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: 2,
			CsumType: expr.CsumTypeInet, CsumOffset: checksum,
		})
	}
	return e
}

func cmpOp(not bool) expr.CmpOp {
	if not {
		return expr.CmpOpNeq
	}
	return expr.CmpOpEq
}

// linkIs compares a link's name. A wildcard compares only the bytes before it, and a full name all
// 16 bytes.
func linkIs(key expr.MetaKey, m netstack.LinkMatch) []expr.Any {
	if m.Name == "" {
		return nil
	}
	data, wild := strings.CutSuffix(m.Name, "*")
	if !wild {
		data += strings.Repeat("\x00", unix.IFNAMSIZ-len(data))
	}
	return nft.Meta(key, cmpOp(m.Not), []byte(data)...)
}

// prefixIs compares an address. The offsets are those of the address in the IPv4 and IPv6 headers.
func prefixIs(m netstack.PrefixMatch, offset4, offset6 uint32) []expr.Any {
	if !m.Prefix.IsValid() {
		return nil
	}
	family, offset := byte(unix.NFPROTO_IPV6), offset6
	if m.Prefix.Addr().Is4() {
		family, offset = unix.NFPROTO_IPV4, offset4
	}
	size := uint32(m.Prefix.Addr().BitLen() / 8)
	return append(nft.Family(family),
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: size},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: size, Mask: ipNet(m.Prefix).Mask, Xor: bytes.Repeat([]byte{0}, int(size))},
		&expr.Cmp{Op: cmpOp(m.Not), Register: 1, Data: m.Prefix.Masked().Addr().AsSlice()},
	)
}
