package policies

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
	"starling.dev/starling/netstack/policy"
)

func ourTable() *nftables.Table {
	return &nftables.Table{Name: TableName, Family: nftables.TableFamilyINet}
}

// compiled is a plan's nftables content while it is built.
type compiled struct{ nft.Content }

// compile converts a plan to nftables content. Chains that others jump to come first.
func compile(cfg Config, p policy.Plan, hash string) *compiled {
	c := &compiled{}
	if len(p.Beyond) > 0 {
		c.addSet(beyondSet, nftables.TypeIP6Addr, addressElements(p.Beyond))
	}
	if len(p.Namespaces) > 0 {
		c.addRefusals(cfg, len(p.Beyond) > 0)
	}
	for _, n := range p.Namespaces {
		c.addNamespace(cfg, n, len(p.Beyond) > 0)
	}
	c.addResets(cfg, len(p.Beyond) > 0)
	c.addBase("forward", nftables.ChainHookForward, beforeOthers)
	c.addRule("forward", "open connections stay ("+hash+")", isOpen(), verdict(expr.VerdictAccept, ""))
	c.addMachines(p)
	c.addPeers(cfg)
	c.addPods(p)
	if len(p.Limits.Pods) > 0 || !p.Fences.Empty() || p.Borders != nil {
		c.addDNS()
	}
	c.addLimits(cfg, p)
	c.addFences(cfg, p.Fences)
	return c
}

// isOpen matches the packets of an open connection, and errors about one.
func isOpen() []expr.Any {
	return nft.Tracked(expr.CtKeySTATE, expr.CtStateBitESTABLISHED|expr.CtStateBitRELATED, expr.CmpOpNeq)
}

func (c *compiled) addChain(name string) {
	c.Chains = append(c.Chains, &nftables.Chain{Name: name, Table: ourTable()})
}

func (c *compiled) addSet(name string, key nftables.SetDatatype, elements []nftables.SetElement) {
	c.Sets = append(c.Sets, nft.Set{Set: &nftables.Set{Table: ourTable(), Name: name, KeyType: key}, Elements: elements})
}

func (c *compiled) addRule(chain, comment string, parts ...[]expr.Any) {
	c.Rules = append(c.Rules, nft.Rule{Chain: chain, Comment: comment, Exprs: slices.Concat(parts...)})
}

func chainOf(namespace string) string { return "ns/" + namespace }

// addNamespace adds a namespace's chain. The chain returns for allowed connections and for those to
// outside of the cluster, and refuses the rest.
func (c *compiled) addNamespace(cfg Config, n policy.Namespace, beyond bool) {
	chain := chainOf(n.Name)
	c.addChain(chain)
	back := verdict(expr.VerdictReturn, "")
	c.addRule(chain, "to outside of the cluster", ipv6(), outside(nft.Destination6, cfg.Cluster, beyond), back)
	for _, r := range n.Rules {
		suffix := n.Name + "/" + r.Name
		var from, ports []expr.Any
		if !r.Anyone {
			c.addSet("from/"+suffix, nftables.TypeIP6Addr, addressElements(r.From))
			from = nft.In6(nft.Source6, "from/"+suffix)
		}
		c.addSet("to/"+suffix, nftables.TypeIP6Addr, addressElements(r.To))
		if len(r.Ports) > 0 {
			c.addSet("ports/"+suffix, portType(), portElements(r.Ports))
			ports = portIn("ports/" + suffix)
		}
		c.addRule(chain, "Allow "+suffix, ipv6(), from, nft.In6(nft.Destination6, "to/"+suffix), ports, back)
	}
	c.addRule(chain, "record the refusal", verdict(expr.VerdictJump, refusals))
	c.refuse(chain, "that no Allow names")
}

// refuse adds rules that reject matching packets with an answer.
func (c *compiled) refuse(chain, why string, match ...[]expr.Any) {
	c.addRule(chain, "TCP "+why, append(match, nft.Protocol(unix.IPPROTO_TCP), []expr.Any{&expr.Reject{Type: unix.NFT_REJECT_TCP_RST}})...)
	c.addRule(chain, "anything else "+why, append(match, []expr.Any{&expr.Reject{Type: unix.NFT_REJECT_ICMPX_UNREACH, Code: unix.NFT_REJECT_ICMPX_ADMIN_PROHIBITED}})...)
}

// beforeOthers is the priority of a chain that runs before the machine's other filters.
const beforeOthers = -10

// addBase adds a base chain. An accept in it does not skip the machine's other chains.
func (c *compiled) addBase(name string, hook *nftables.ChainHook, priority nftables.ChainPriority) {
	c.Chains = append(c.Chains, &nftables.Chain{
		Name: name, Table: ourTable(), Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: nftables.ChainPriorityRef(priority),
	})
}

// addMachines adds the sets of the machines' addresses.
func (c *compiled) addMachines(p policy.Plan) {
	first6 := slices.IndexFunc(p.Machines, netip.Addr.Is6)
	if first6 < 0 {
		first6 = len(p.Machines)
	}
	c.addSet("machines4", nftables.TypeIPAddr, addressElements(p.Machines[:first6]))
	c.addSet("machines6", nftables.TypeIP6Addr, addressElements(p.Machines[first6:]))
}

// addPeers keeps pods from the peers' ports on all machines. Pods can also reach them over IPv4,
// through the NAT64.
func (c *compiled) addPeers(cfg Config) {
	if len(cfg.Peer) == 0 {
		return
	}
	const why = "from a pod to a peer"
	var ports []policy.Port
	for _, port := range cfg.Peer {
		ports = append(ports, policy.Port{Protocol: "tcp", Port: port}, policy.Port{Protocol: "udp", Port: port})
	}
	c.addSet("peer", portType(), portElements(ports))
	c.addBase("input", nftables.ChainHookInput, beforeOthers)
	for _, link := range []string{netstack.PodLinkPrefix, netstack.TranslatorLink} {
		c.refuse("input", why, comesBy(link), portIn("peer"))
		c.refuse("forward", why, comesBy(link), nft.To4("machines4"), portIn("peer"))
	}
	c.refuse("forward", why, comesBy(netstack.PodLinkPrefix), ipv6(), nft.In6(nft.Destination6, "machines6"), portIn("peer"))
}

// addPods adds the rules that send a connection through the chains of both pods' namespaces.
func (c *compiled) addPods(p policy.Plan) {
	if len(p.Pods) == 0 {
		return
	}
	var pods, self []nftables.SetElement
	for _, g := range p.Pods {
		a := g.Address.AsSlice()
		jump := &expr.Verdict{Kind: expr.VerdictJump, Chain: chainOf(g.Namespace)}
		pods = append(pods, nftables.SetElement{Key: a, VerdictData: jump})
		self = append(self, nftables.SetElement{Key: append(slices.Clone(a), a...)})
	}
	c.Sets = append(c.Sets, nft.Set{
		Set:      &nftables.Set{Table: ourTable(), Name: "pods", IsMap: true, KeyType: nftables.TypeIP6Addr, DataType: nftables.TypeVerdict},
		Elements: pods,
	})
	c.addSet("self", nftables.MustConcatSetType(nftables.TypeIP6Addr, nftables.TypeIP6Addr), self)
	accept := verdict(expr.VerdictAccept, "")
	c.addSet("closed4", nftables.MustConcatSetType(nftables.TypeIPAddr, nftables.TypeInetProto, nftables.TypeInetService), entranceElements(p.Closed))
	c.refuse("forward", "to a host port that no Allow opens to everybody", entranceIn("closed4"))
	c.addRule("forward", "IPv4 was checked above", nft.Family(unix.NFPROTO_IPV4), accept)
	c.admitNAT64("forward")
	c.addRule("forward", "traffic of a pod to itself", ipv6(), nft.Between("self"), accept)
	c.addRule("forward", "the namespace of the sender", ipv6(), chainFor(nft.Source6))
	c.addRule("forward", "the namespace of the receiver", ipv6(), chainFor(nft.Destination6))
}

// admitNAT64 accepts the packets from the NAT64, which were checked as IPv4. The fast path leaves no record of a pod's connection, so
// an answer that takes the TUN link looks like a new one, and an ICMP error is invalid.
func (c *compiled) admitNAT64(chain string) {
	accept, translated := verdict(expr.VerdictAccept, ""), comesBy(netstack.TranslatorLink)
	c.addRule(chain, "from the NAT64", translated, nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpEq), accept)
	c.addRule(chain, "an error from the NAT64", translated, nft.Tracked(expr.CtKeySTATE, expr.CtStateBitINVALID, expr.CmpOpNeq), accept)
}

// ipv6 must precede every match of an IPv6 address, even where no other packet can arrive. Without it nft(8) lists the
// match in a form that it can't load.
func ipv6() []expr.Any { return nft.Family(unix.NFPROTO_IPV6) }

// comesBy matches packets from a link whose name begins with link.
func comesBy(link string) []expr.Any {
	return nft.Meta(expr.MetaKeyIIFNAME, expr.CmpOpEq, []byte(link)...)
}

// comesByOneOf matches packets from the links in a set.
func comesByOneOf(set string) []expr.Any {
	return []expr.Any{&expr.Meta{Key: expr.MetaKeyIIFNAME, Register: nft.First}, &expr.Lookup{SourceRegister: nft.First, SetName: set}}
}

// entranceIn matches IPv4 packets to an address, a protocol and a port of the set.
func entranceIn(set string) []expr.Any {
	return slices.Concat(nft.Family(unix.NFPROTO_IPV4), nft.LoadEntrance(), []expr.Any{&expr.Lookup{SourceRegister: nft.Word1, SetName: set}})
}

func chainFor(offset uint32) []expr.Any {
	return []expr.Any{nft.Load(nft.First, offset, 16), &expr.Lookup{SourceRegister: nft.First, IsDestRegSet: true, SetName: "pods"}}
}

// beyondSet holds the addresses of pods outside the cluster's prefix.
const beyondSet = "beyond"

// outside matches if the address at an offset is outside the cluster.
func outside(offset uint32, p netip.Prefix, beyond bool) []expr.Any {
	exprs := nft.Prefix(offset, expr.CmpOpNeq, p)
	if beyond {
		exprs = append(exprs, nft.Load(nft.First, offset, 16), &expr.Lookup{SourceRegister: nft.First, SetName: beyondSet, Invert: true})
	}
	return exprs
}

func portIn(set string) []expr.Any {
	return append(nft.LoadPort(nft.Word1), &expr.Lookup{SourceRegister: nft.Word1, SetName: set})
}

func verdict(kind expr.VerdictKind, chain string) []expr.Any {
	return []expr.Any{&expr.Verdict{Kind: kind, Chain: chain}}
}

func portType() nftables.SetDatatype {
	return nftables.MustConcatSetType(nftables.TypeInetProto, nftables.TypeInetService)
}

func addressElements(list []netip.Addr) []nftables.SetElement {
	elements := make([]nftables.SetElement, len(list))
	for i, a := range list {
		elements[i] = nftables.SetElement{Key: a.AsSlice()}
	}
	return elements
}

func portElements(list []policy.Port) []nftables.SetElement {
	elements := make([]nftables.SetElement, len(list))
	for i, p := range list {
		elements[i] = nftables.SetElement{Key: portKey(p)}
	}
	return elements
}

func entranceElements(list []policy.Entrance) []nftables.SetElement {
	elements := make([]nftables.SetElement, len(list))
	for i, e := range list {
		elements[i] = nftables.SetElement{Key: append(e.Address.AsSlice(), portKey(e.Port)...)}
	}
	return elements
}

func portKey(p policy.Port) []byte {
	key := make([]byte, 8)
	key[0] = unix.IPPROTO_TCP
	if p.Protocol == "udp" {
		key[0] = unix.IPPROTO_UDP
	}
	binary.BigEndian.PutUint16(key[4:], p.Port)
	return key
}
