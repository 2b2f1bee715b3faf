package hostports

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
)

func ourTable() *nftables.Table {
	return &nftables.Table{Name: TableName, Family: nftables.TableFamilyINet}
}

// Names of the sets.
const (
	to4Map, to6Map = "to4", "to6"
	at4Map         = "at4"
	balancersSet   = "balancers"
	selfSet        = "self"
	remoteSet      = "remote"
	visitedSet     = "visited"
)

// compile converts the ports to nftables sets and rules.
func compile(cfg Config, e netstack.Entrances, hash string) nft.Content {
	to4 := nft.Set{Set: toMap(to4Map, nftables.TypeIPAddr)}
	to6 := nft.Set{Set: toMap(to6Map, nftables.TypeIP6Addr)}
	self := nft.Set{Set: &nftables.Set{
		Table: ourTable(), Name: selfSet, KeyType: nftables.MustConcatSetType(nftables.TypeIP6Addr, nftables.TypeIP6Addr),
	}}
	remote := nft.Set{Set: &nftables.Set{Table: ourTable(), Name: remoteSet, KeyType: nftables.TypeIP6Addr}}
	pods := map[netip.Addr]bool{}
	for _, p := range e.Ports {
		for _, protocol := range p.Protocols() {
			to6.Elements = append(to6.Elements, toElement(protocol, p.Host, p.Pod, p.Port))
			if p.IPv4.IsValid() {
				to4.Elements = append(to4.Elements, toElement(protocol, p.Host, p.IPv4, target4(p).Port()))
			}
		}
		if !pods[p.Pod] {
			pods[p.Pod] = true
			if p.Remote {
				remote.Elements = append(remote.Elements, nftables.SetElement{Key: p.Pod.AsSlice()})
			}
			self.Elements = append(self.Elements, nftables.SetElement{Key: append(p.Pod.AsSlice(), p.Pod.AsSlice()...)})
		}
	}
	wait := nft.Rule{
		Chain: prerouting, Comment: "the firewalls decide first", Exprs: append(isGuarded(), &expr.Verdict{Kind: expr.VerdictAccept}),
	}
	rules := slices.Concat([]nft.Rule{toFront(prerouting), wait}, lead(cfg, prerouting, hash))
	rules = append(slices.Concat(rules, []nft.Rule{toFront(output)}, lead(cfg, output, hash)),
		nft.Rule{Chain: postrouting, Comment: "a pod that connects to itself is answered by " + cfg.Source.String(), Exprs: answerForItself(cfg.Source)},
		nft.Rule{Chain: postrouting, Comment: "pods of other machines see visitors as such", Exprs: answerVisitors(cfg)},
		nft.Rule{Chain: postrouting, Comment: "pods of other machines answer through this one", Exprs: answerHere(cfg.Source)},
		nft.Rule{Chain: input, Comment: "TCP to unused ports of a load balancer", Exprs: closed(unix.IPPROTO_TCP, &expr.Reject{Type: unix.NFT_REJECT_TCP_RST})},
		nft.Rule{Chain: input, Comment: "UDP to unused ports of a load balancer",
			Exprs: closed(unix.IPPROTO_UDP, &expr.Reject{Type: unix.NFT_REJECT_ICMP_UNREACH, Code: portUnreachable})})
	return nft.Content{
		Chains: []*nftables.Chain{
			{Name: input, Table: ourTable(), Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookInput, Priority: nftables.ChainPriorityFilter},
			natChain(prerouting, nftables.ChainHookPrerouting, priority),
			natChain(output, nftables.ChainHookOutput, priority),
			natChain(postrouting, nftables.ChainHookPostrouting, nftables.ChainPriorityNATSource),
		},
		Sets:  []nft.Set{to4, to6, at4(e.Fronts), balancers(e.Fronts), self, remote, visited(e.Ports), guarded(ourTable(), e.Ports)},
		Rules: rules,
	}
}

// target4 returns where IPv4 packets to a host port are sent. Those for another machine's pod keep their port through
// the NAT64, and are forwarded again as IPv6.
func target4(p netstack.HostPort) netip.AddrPort {
	if p.Remote {
		return netip.AddrPortFrom(p.IPv4, p.Host)
	}
	return netip.AddrPortFrom(p.IPv4, p.Port)
}

// portUnreachable is code 3 of ICMP's destination unreachable (RFC 792).
const portUnreachable = 3

// Names of the chains.
const prerouting, output, postrouting, input = "prerouting", "output", "postrouting", "input"

// priority comes after that of services. The machine also holds the addresses of load balancers,
// and their ports take precedence.
var priority = nftables.ChainPriorityRef(*nftables.ChainPriorityNATDest + 1)

func natChain(name string, hook *nftables.ChainHook, priority *nftables.ChainPriority) *nftables.Chain {
	return &nftables.Chain{Name: name, Table: ourTable(), Type: nftables.ChainTypeNAT, Hooknum: hook, Priority: priority}
}

func toMap(name string, address nftables.SetDatatype) *nftables.Set {
	return &nftables.Set{
		Table: ourTable(), Name: name, IsMap: true,
		KeyType:  nftables.MustConcatSetType(nftables.TypeInetProto, nftables.TypeInetService),
		DataType: nftables.MustConcatSetType(address, nftables.TypeInetService),
	}
}

// at4 returns the map from a load balancer's address, a protocol and a port to the NAT64's address
// for them.
func at4(fronts []netstack.Front) nft.Set {
	set := nft.Set{Set: &nftables.Set{
		Table: ourTable(), Name: at4Map, IsMap: true,
		KeyType:  nftables.MustConcatSetType(nftables.TypeIPAddr, nftables.TypeInetProto, nftables.TypeInetService),
		DataType: nftables.MustConcatSetType(nftables.TypeIPAddr, nftables.TypeInetService),
	}}
	for _, f := range fronts {
		e := toElement(f.Protocol, f.At.Port(), f.To, f.At.Port())
		e.Key = append(f.At.Addr().AsSlice(), e.Key...)
		set.Elements = append(set.Elements, e)
	}
	return set
}

// balancers returns the set of load balancers' addresses.
func balancers(fronts []netstack.Front) nft.Set {
	set := nft.Set{Set: &nftables.Set{Table: ourTable(), Name: balancersSet, KeyType: nftables.TypeIPAddr}}
	seen := map[netip.Addr]bool{}
	for _, f := range fronts {
		if a := f.At.Addr(); !seen[a] {
			seen[a] = true
			set.Elements = append(set.Elements, nftables.SetElement{Key: a.AsSlice()})
		}
	}
	return set
}

// closed returns a rule that refuses packets to a load balancer's address that would reach the
// machine's own programs, unless they answer a connection of those programs to the service.
func closed(protocol byte, refuse expr.Any) []expr.Any {
	return slices.Concat(nft.To4(balancersSet), nft.Protocol(protocol), nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpEq), []expr.Any{refuse})
}

// toElement returns a map element from a protocol and a port to an address and a port. Each part of
// a key or value fills whole registers of four bytes.
func toElement(protocol string, host uint16, pod netip.Addr, port uint16) nftables.SetElement {
	value := append(pod.AsSlice(), 0, 0, 0, 0)
	binary.BigEndian.PutUint16(value[len(value)-4:], port)
	return nftables.SetElement{Key: portKey(protocol, host), Val: value}
}

func portKey(protocol string, port uint16) []byte {
	key := []byte{unix.IPPROTO_TCP, 0, 0, 0, 0, 0, 0, 0}
	if protocol == netstack.ProtocolUDP {
		key[0] = unix.IPPROTO_UDP
	}
	binary.BigEndian.PutUint16(key[4:], port)
	return key
}

// toFront returns the rule that forwards packets to the ports of load balancers.
func toFront(chain string) nft.Rule {
	nat := &expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: nft.First, RegProtoMin: nft.Word2, Specified: true}
	exprs := slices.Concat(nft.Family(unix.NFPROTO_IPV4), isLocal(), lookUp(nft.LoadEntrance(), at4Map), []expr.Any{nat})
	return nft.Rule{Chain: chain, Comment: "IPv4 to a port of a load balancer", Exprs: exprs}
}

// lead returns the rules that forward packets to the machine's addresses to pods.
func lead(cfg Config, chain, hash string) []nft.Rule {
	v6 := slices.Concat(nft.Family(unix.NFPROTO_IPV6), isLocal(),
		nft.Prefix(nft.Destination6, expr.CmpOpNeq, cfg.Cluster), nft.Prefix(nft.Destination6, expr.CmpOpNeq, netip.MustParsePrefix("::1/128")), lookUp(nft.LoadPort(nft.Word1), to6Map),
		[]expr.Any{&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV6, RegAddrMin: nft.First, RegProtoMin: nft.Second, Specified: true}})
	v4 := slices.Concat(nft.Family(unix.NFPROTO_IPV4), isLocal(), nft.Prefix(nft.Destination4, expr.CmpOpNeq, netip.MustParsePrefix("127.0.0.0/8")), lookUp(nft.LoadPort(nft.Word1), to4Map),
		[]expr.Any{&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: nft.First, RegProtoMin: nft.Word2, Specified: true}})
	translated := slices.Concat(nft.Family(unix.NFPROTO_IPV6), nft.Prefix(nft.Destination6, expr.CmpOpEq, netip.PrefixFrom(netstack.MachineStandIn, 128)),
		lookUp(nft.LoadPort(nft.Word1), to6Map), v6[len(v6)-1:])
	return []nft.Rule{
		{Chain: chain, Comment: "translated IPv4 to a port of a pod", Exprs: translated},
		{Chain: chain, Comment: "IPv6 to a port of a pod (ports " + hash + ")", Exprs: v6},
		{Chain: chain, Comment: "IPv4 to a port of a pod", Exprs: v4},
	}
}

// isLocal matches packets to an address of the machine.
func isLocal() []expr.Any {
	return []expr.Any{
		&expr.Fib{Register: nft.First, FlagDADDR: true, ResultADDRTYPE: true},
		&expr.Cmp{Op: expr.CmpOpEq, Register: nft.First, Data: binaryutil.NativeEndian.PutUint32(unix.RTN_LOCAL)},
	}
}

// lookUp loads a key, and then the address and port that a map has for it.
func lookUp(key []expr.Any, name string) []expr.Any {
	return append(key, &expr.Lookup{SourceRegister: nft.Word1, DestRegister: nft.First, IsDestRegSet: true, SetName: name})
}

// answerForItself replaces the source of a pod's connection to itself with the machine's address.
// Otherwise the pod would send its answers directly to itself, without the reverse translation.
func answerForItself(source netip.Addr) []expr.Any {
	return slices.Concat(nft.Family(unix.NFPROTO_IPV6), nft.Between(selfSet), nft.SourceNAT(source))
}

// answerHere replaces the source of connections to published pods of other machines. This machine's own pods keep
// their addresses.
func answerHere(source netip.Addr) []expr.Any {
	return slices.Concat(nft.Family(unix.NFPROTO_IPV6), nft.In6(nft.Destination6, remoteSet), nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpNeq),
		nft.Meta(expr.MetaKeyIIFNAME, expr.CmpOpNeq, []byte(netstack.PodLinkPrefix)...), nft.SourceNAT(source))
}

// visited returns the set of the addresses, protocols and ports of the pods on other machines that see visitors as such.
func visited(ports []netstack.HostPort) nft.Set {
	set := nft.Set{Set: &nftables.Set{
		Table: ourTable(), Name: visitedSet,
		KeyType: nftables.MustConcatSetType(nftables.TypeIP6Addr, nftables.TypeInetProto, nftables.TypeInetService),
	}}
	has := map[string]bool{} // two host ports may lead to one port of a pod
	for _, p := range ports {
		for _, protocol := range p.Protocols() {
			if key := append(p.Pod.AsSlice(), portKey(protocol, p.Port)...); p.Remote && !p.LooksLocal && !has[string(key)] {
				has[string(key)] = true
				set.Elements = append(set.Elements, nftables.SetElement{Key: key})
			}
		}
	}
	return set
}

// answerVisitors is like answerHere, for clients outside of the cluster.
func answerVisitors(cfg Config) []expr.Any {
	const afterAddress = nft.Word1 + 4
	visitor := netstack.VisitorAddress(netip.PrefixFrom(cfg.Source, netstack.MachineBits))
	return slices.Concat(nft.Family(unix.NFPROTO_IPV6), nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpNeq),
		nft.Meta(expr.MetaKeyIIFNAME, expr.CmpOpNeq, []byte(netstack.PodLinkPrefix)...), nft.Prefix(nft.Source6, expr.CmpOpNeq, cfg.Cluster),
		[]expr.Any{nft.Load(nft.First, nft.Destination6, 16)}, nft.LoadPort(afterAddress),
		[]expr.Any{&expr.Lookup{SourceRegister: nft.First, SetName: visitedSet}}, nft.SourceNAT(visitor))
}
