package policies

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
	"starling.dev/starling/netstack/policy"
)

// A record of failed connections is two sets, which a chain fills. The set NAME/once has each connection, and NAME/again those that
// failed more than once. A full set takes no more, which has no effect on the packet.
const (
	refusals = "refused"
	resets   = "resets"
	limited6 = "limited6"
	limited4 = "limited4"

	recordSize = 1024
	recordAge  = 2 * time.Minute
	// portSize is the size in bytes of protocol . port, which follow the source and the destination in a key. Each takes a word.
	portSize = 4 + 4
)

// family is the IP version of a record.
type family struct {
	number  byte
	address nftables.SetDatatype
}

var (
	familyIPv6 = family{unix.NFPROTO_IPV6, nftables.TypeIP6Addr}
	familyIPv4 = family{unix.NFPROTO_IPV4, nftables.TypeIPAddr}
)

// addRefusals adds the record of the connections that Allows refuse. It leaves out clients outside the cluster, which could fill it.
func (c *compiled) addRefusals(cfg Config, beyond bool) {
	c.addChain(refusals)
	c.addRule(refusals, "from outside of the cluster", ipv6(), outside(nft.Source6, cfg.Cluster, beyond), verdict(expr.VerdictReturn, ""))
	c.addRecord(refusals, refusals, familyIPv6, loadKey(nft.Source6, nft.Destination6, nft.Port))
}

// addResets adds the record of the TCP connections that the machine's pods open or get within the cluster, and that get a reset in
// place of an answer. It looks at the reset after NAT, so it has the address and the port that the pod asked for.
func (c *compiled) addResets(cfg Config, beyond bool) {
	const (
		afterNAT                    = 110
		sourcePort, sequence, flags = 0, 4, 13 // offsets in the TCP header
		resetAndAck                 = 0x14
	)
	is := func(offset uint32, data ...byte) []expr.Any {
		return []expr.Any{
			&expr.Payload{DestRegister: nft.First, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: uint32(len(data))},
			&expr.Cmp{Register: nft.First, Data: data},
		}
	}

	c.addChain(resets)
	c.addRule(resets, "from outside of the cluster", ipv6(), outside(nft.Source6, cfg.Cluster, beyond), verdict(expr.VerdictReturn, ""))
	c.addRule(resets, "to outside of the cluster", ipv6(), outside(nft.Destination6, cfg.Cluster, beyond), verdict(expr.VerdictReturn, ""))
	c.addRecord(resets, resets, familyIPv6, loadKey(nft.Destination6, nft.Source6, sourcePort))

	c.addBase("postrouting", nftables.ChainHookPostrouting, afterNAT)
	c.addRule("postrouting", "a reset that answers a pod's first packet",
		nft.Protocol(unix.IPPROTO_TCP), is(flags, resetAndAck), is(sequence, 0, 0, 0, 0),
		nft.Meta(expr.MetaKeyOIFNAME, expr.CmpOpEq, []byte(netstack.PodLinkPrefix)...), verdict(expr.VerdictJump, resets))
	c.addRule("postrouting", "a pod's reset that answers another machine's first packet",
		nft.Protocol(unix.IPPROTO_TCP), is(flags, resetAndAck), is(sequence, 0, 0, 0, 0),
		nft.Meta(expr.MetaKeyOIFNAME, expr.CmpOpNeq, []byte(netstack.PodLinkPrefix)...),
		nft.Meta(expr.MetaKeyIIFNAME, expr.CmpOpEq, []byte(netstack.PodLinkPrefix)...), verdict(expr.VerdictJump, resets))
}

// addRecord adds the sets of a record, and the rules that fill them to a chain.
func (c *compiled) addRecord(chain, name string, f family, key []expr.Any) {
	once, again := name+"/once", name+"/again"
	for _, set := range []string{once, again} {
		c.Sets = append(c.Sets, nft.Set{Set: &nftables.Set{
			Table: ourTable(), Name: set, Dynamic: true, HasTimeout: true, Timeout: recordAge, Size: recordSize,
			KeyType: nftables.MustConcatSetType(f.address, f.address, nftables.TypeInetProto, nftables.TypeInetService),
		}})
	}

	update := func(set string) []expr.Any {
		return append(slices.Clone(key), &expr.Dynset{SrcRegKey: nft.First, SetName: set, Operation: unix.NFT_DYNSET_OP_UPDATE})
	}
	known := []expr.Any{&expr.Lookup{SourceRegister: nft.First, SetName: once}}
	c.addRule(chain, "a repeated failure", nft.Family(f.number), key, known, update(again))
	c.addRule(chain, "any failure", nft.Family(f.number), update(once))
}

// loadKey loads the key of a record. The arguments are offsets in the packet's headers.
func loadKey(client, server, port uint32) []expr.Any {
	const afterAddresses = nft.Word1 + 8
	return []expr.Any{
		nft.Load(nft.First, client, 16), nft.Load(nft.Second, server, 16),
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: afterAddresses},
		&expr.Payload{DestRegister: afterAddresses + 1, Base: expr.PayloadBaseTransportHeader, Offset: port, Len: 2},
	}
}

// loadKey4 loads the key of a record for IPv4, from a client's packet.
func loadKey4() []expr.Any {
	addresses := []expr.Any{nft.Load(nft.Word1, nft.Source4, 4), nft.Load(nft.Word2, nft.Destination4, 4)}
	return append(addresses, nft.LoadPort(nft.Word2+1)...)
}

// Refused returns the TCP and UDP connections from within the cluster that Allows or closed projects have refused in the last
// two minutes, in no order. A plan that differs in more than its borders starts with none.
func (t *Table) Refused() ([]policy.Attempt, error) {
	byAllows, noAllows := t.attempts(refusals)
	byProjects, noProjects := t.attempts(closedRecord)
	return append(byAllows, byProjects...), errors.Join(noAllows, noProjects)
}

// Reset is like Refused, for the TCP connections of this machine's pods that anything in the cluster has refused, and those that its
// pods have refused.
func (t *Table) Reset() ([]policy.Attempt, error) { return t.attempts(resets) }

// RefusedOutside is like Refused, for the connections of limited pods to the outside, those that fences have refused, and those to
// metadata addresses. The source of an IPv4 connection is the pod's address behind this machine.
func (t *Table) RefusedOutside() (all []policy.Attempt, err error) {
	for _, record := range []string{limited6, limited4, fenced6, fenced4, metadata6, metadata4} {
		list, failed := t.attempts(record)
		for _, a := range list {
			a.Outside = record == limited6 || record == limited4
			a.Fenced = record == fenced6 || record == fenced4
			a.Metadata = record == metadata6 || record == metadata4
			all = append(all, a)
		}
		err = errors.Join(err, failed)
	}
	return all, err
}

func (t *Table) attempts(record string) (list []policy.Attempt, err error) {
	repeated := map[string]bool{}
	err = t.Elements(record+"/again", func(e nft.Element) { repeated[string(e.Key)] = true })
	if err == nil {
		err = t.Elements(record+"/once", func(e nft.Element) {
			if a, ok := parseAttempt(e.Key); ok {
				a.Repeated = repeated[string(e.Key)]
				list = append(list, a)
			}
		})
	}

	if errors.Is(err, unix.ENOENT) { // the plan needs no such record
		return nil, nil
	}
	return list, err
}

func parseAttempt(key []byte) (a policy.Attempt, ok bool) {
	if len(key) != 2*net.IPv6len+portSize && len(key) != 2*net.IPv4len+portSize {
		return a, false
	}

	size := (len(key) - portSize) / 2
	a.From, _ = netip.AddrFromSlice(key[:size])
	a.To, _ = netip.AddrFromSlice(key[size : 2*size])

	port := key[2*size:]
	a.Port.Port = binary.BigEndian.Uint16(port[4:])
	a.Port.Protocol, ok = map[byte]string{unix.IPPROTO_TCP: netstack.ProtocolTCP, unix.IPPROTO_UDP: netstack.ProtocolUDP}[port[0]]
	return a, ok
}
