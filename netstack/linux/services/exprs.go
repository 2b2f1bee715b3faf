package services

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/userdata"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
)

func isService(prefix netip.Prefix) []expr.Any {
	return nft.Prefix(nft.Destination6, expr.CmpOpEq, prefix)
}

// loadWhere loads the key of a service's port from a packet: address, protocol and port.
func loadWhere() []expr.Any {
	const word5 = nft.Word1 + 4 // right after the address
	return append([]expr.Any{nft.Load(nft.First, nft.Destination6, addressBytes)}, nft.LoadPort(word5)...)
}

// toClasses sends packets for a service to the chain of classes.
func toClasses(prefix netip.Prefix) []expr.Any {
	return append(isService(prefix), &expr.Verdict{Kind: expr.VerdictJump, Chain: classesChain})
}

// classesChain has one rule for each class.
const classesChain = "classes"

// membership sends packets for the class's ports to the class's chain.
func (c class) membership() []expr.Any {
	return append(loadWhere(),
		&expr.Lookup{SourceRegister: nft.First, SetName: classSet(c).Name},
		&expr.Verdict{Kind: expr.VerdictGoto, Chain: c.chain()},
	)
}

// refuse rejects packets to services without pods. Such packets arrive here because the prefix is
// local to the machine (see netstack.MachinePlan); they are not meant for the machine's own
// programs. TCP connections are reset. Linux ignores an ICMP error that arrives during the call
// that sent the packet, and the client would wait a second.
func refuse(prefix netip.Prefix) (tcp, others []expr.Any) {
	tcp = slices.Concat(isService(prefix), nft.Protocol(unix.IPPROTO_TCP), []expr.Any{&expr.Reject{Type: unix.NFT_REJECT_TCP_RST}})
	return tcp, append(isService(prefix), &expr.Reject{Type: unix.NFT_REJECT_ICMP_UNREACH, Code: portUnreachable})
}

// portUnreachable is code 4 of ICMPv6's destination unreachable (RFC 4443). Clients report
// "connection refused".
const portUnreachable = 4

// answerForItself replaces the source of a pod's connection to itself with the machine's address.
// Otherwise the pod would send its answers directly to itself, from an address that the client did
// not connect to.
func answerForItself(source netip.Addr) []expr.Any {
	return append(nft.Between(hairpinSet().Name), nft.SourceNAT(source)...)
}

// isExternal matches packets to a load balancer's address.
func isExternal() []expr.Any { return nft.In6(nft.Destination6, externalSet().Name) }

// closed refuses packets to a load balancer's address that are for no port of a service. They are
// not meant for the machine's own programs. Neighbour discovery must get through, and so must the
// answers to those programs, which connect to the address from the same address.
func closed(protocol byte) []expr.Any {
	e := append(isExternal(), nft.Protocol(protocol)...)
	e = append(e, nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpEq)...)
	if protocol == unix.IPPROTO_TCP {
		return append(e, &expr.Reject{Type: unix.NFT_REJECT_TCP_RST})
	}
	return append(e, &expr.Reject{Type: unix.NFT_REJECT_ICMP_UNREACH, Code: portUnreachable})
}

// elsewhereChain has one rule for each load balancer's address. A lookup of the connection's
// destination in externalSet would do, but nft 1.0.6 aborts when it lists one.
const elsewhereChain = "elsewhere"

// toElsewhere sends packets that leave for other machines to elsewhereChain.
func toElsewhere() []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyOIFNAME, Register: nft.First},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: nft.First, Data: []byte(netstack.PodLinkPrefix)},
		&expr.Verdict{Kind: expr.VerdictJump, Chain: elsewhereChain},
	}
}

// comeBack replaces the source of an outside client's connection to a load balancer's address with
// one of this machine if its pod is on another machine. Otherwise the pod would answer the
// client directly, and the client would not recognise the answer.
func comeBack(external, source netip.Addr) []expr.Any {
	return []expr.Any{
		&expr.Ct{Key: expr.CtKeyDST, Register: nft.First},
		&expr.Cmp{Op: expr.CmpOpEq, Register: nft.First, Data: external.AsSlice()},
		&expr.Immediate{Register: nft.First, Data: source.AsSlice()},
		&expr.NAT{Type: expr.NATTypeSourceNAT, Family: unix.NFPROTO_IPV6, RegAddrMin: nft.First},
	}
}

// hashSeed is the same on all machines, so that a client reaches the same pod through any of them.
const hashSeed = 0x5374726c

// chain returns the name of the class's chain.
func (c class) chain() string {
	if c.affinity {
		return fmt.Sprintf("client-%d", c.size)
	}
	return fmt.Sprintf("any-%d", c.size)
}

// exprs returns the rule of the class's chain. It draws an endpoint's number, or derives it from
// the client's address, and goes to the number's chain.
func (c class) exprs(numbers *nftables.Set) []expr.Any {
	var e []expr.Any
	if c.affinity {
		e = append(e, nft.Load(nft.First, nft.Source6, addressBytes),
			&expr.Hash{SourceRegister: nft.First, DestRegister: nft.First, Length: addressBytes, Modulus: c.size, Seed: hashSeed, Type: expr.HashTypeJenkins})
	} else {
		e = append(e, &expr.Numgen{Register: nft.First, Modulus: c.size, Type: unix.NFT_NG_RANDOM})
	}
	// The library marks the keys of an anonymous map as big-endian, and nft(8) lists them accordingly.
	e = append(e, &expr.Byteorder{SourceRegister: nft.First, DestRegister: nft.First, Op: expr.ByteorderHton, Len: 4, Size: 4})
	return append(e, &expr.Lookup{SourceRegister: nft.First, DestRegister: 0, IsDestRegSet: true, SetName: numbers.Name, SetID: numbers.ID})
}

// numbers returns the map from endpoints' numbers to their chains.
func (c class) numbers() (*nftables.Set, []nftables.SetElement) {
	set := &nftables.Set{
		Table: ourTable(), Anonymous: true, Constant: true, IsMap: true,
		KeyType: nftables.TypeInteger, DataType: nftables.TypeVerdict,
	}
	var elements []nftables.SetElement
	for n := range c.size {
		elements = append(elements, nftables.SetElement{
			Key: binaryutil.BigEndian.PutUint32(n), VerdictData: &expr.Verdict{Kind: expr.VerdictGoto, Chain: numberChain(n)},
		})
	}
	return set, elements
}

func numberChain(n uint32) string { return fmt.Sprintf("number-%d", n) }

func numberWhy(n uint32) string { return fmt.Sprintf("the pod with number %d", n) }

// numberExprs returns the rule of a number's chain. It looks up the endpoint.
func numberExprs(n uint32) []expr.Any {
	return append(loadWhere(),
		&expr.Lookup{SourceRegister: nft.First, DestRegister: nft.First, IsDestRegSet: true, SetName: endpointsMap(n).Name},
		&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV6, RegAddrMin: nft.First, RegProtoMin: nft.Second, Specified: true},
	)
}

// why returns the comment that identifies the class's rules.
func (c class) why() string {
	format := whyAny
	if c.affinity {
		format = whyClient
	}
	if c.size > largeClass {
		format += " (large)"
	}
	return fmt.Sprintf(format, c.size)
}

// largeClass is the size above which an earlier release left out numbers, since they did not fit one message. Such a class has
// another comment, so that Sync does not adopt that release's table.
const largeClass = 1365

const (
	whyAny    = "one of %d pods at random"
	whyClient = "one of %d pods by a hash of the client's address"
)

// readClass is the inverse of why. ok is false for other comments.
func readClass(why string) (c class, ok bool) {
	for _, c.affinity = range []bool{false, true} {
		format := whyAny
		if c.affinity {
			format = whyClient
		}
		if _, err := fmt.Sscanf(why, format, &c.size); err == nil && c.why() == why && c.size > 0 {
			return c, true
		}
	}
	return class{}, false
}

// ensureClass adds the chain of a class and those of its numbers, unless they exist. It records
// them in have at once, because all edits of a transaction share them.
func ensureClass(conn *nftables.Conn, c class, have *content) error {
	if slices.Contains(have.classes, c) {
		return nil
	}
	for ; have.numbers < c.size; have.numbers++ {
		if err := addNumber(conn, have.numbers); err != nil {
			return err
		}
	}
	have.classes = append(have.classes, c)
	numbers, elements := c.numbers()
	if err := nft.AddSet(conn, numbers, elements); err != nil {
		return fmt.Errorf("make chain %s: %w", c.chain(), err)
	}
	chain := conn.AddChain(&nftables.Chain{Name: c.chain(), Table: ourTable()})
	addRule(conn, chain, c.why(), c.exprs(numbers))
	if err := conn.AddSet(classSet(c), nil); err != nil {
		return fmt.Errorf("make set %s: %w", classSet(c).Name, err)
	}
	addRule(conn, &nftables.Chain{Name: classesChain, Table: ourTable()}, c.why(), c.membership())
	return nil
}

func addNumber(conn *nftables.Conn, n uint32) error {
	if err := conn.AddSet(endpointsMap(n), nil); err != nil {
		return fmt.Errorf("make map %s: %w", endpointsMap(n).Name, err)
	}
	chain := conn.AddChain(&nftables.Chain{Name: numberChain(n), Table: ourTable()})
	addRule(conn, chain, numberWhy(n), numberExprs(n))
	return nil
}

func addRule(conn *nftables.Conn, chain *nftables.Chain, why string, exprs []expr.Any) {
	conn.AddRule(&nftables.Rule{
		Table: ourTable(), Chain: chain, Exprs: exprs,
		UserData: userdata.AppendString(nil, userdata.TypeComment, why),
	})
}

// fixedRule is a rule of a base chain. Its comment identifies it, because the expressions that the
// kernel returns depend on the kernel's version.
type fixedRule struct {
	chain *nftables.Chain
	why   string
	exprs []expr.Any
}

const inputChain = "input"

// fixed returns the rules of the base chains.
func fixed(cfg Config) []fixedRule {
	base := func(name string, kind nftables.ChainType, hook *nftables.ChainHook, priority *nftables.ChainPriority) *nftables.Chain {
		return &nftables.Chain{Name: name, Table: ourTable(), Type: kind, Hooknum: hook, Priority: priority}
	}
	input := base(inputChain, nftables.ChainTypeFilter, nftables.ChainHookInput, nftables.ChainPriorityFilter)
	why := "services of " + cfg.Prefix.String()
	reset, refused := refuse(cfg.Prefix)
	prerouting := base("prerouting", nftables.ChainTypeNAT, nftables.ChainHookPrerouting, nftables.ChainPriorityNATDest)
	output := base("output", nftables.ChainTypeNAT, nftables.ChainHookOutput, nftables.ChainPriorityNATDest)
	beforeHostPorts := nftables.ChainPriorityRef(*nftables.ChainPriorityNATSource - 1) // a pod may be behind both
	postrouting := base("postrouting", nftables.ChainTypeNAT, nftables.ChainHookPostrouting, beforeHostPorts)
	external := append(isExternal(), &expr.Verdict{Kind: expr.VerdictJump, Chain: classesChain})
	return []fixedRule{
		{prerouting, why, toClasses(cfg.Prefix)},
		{prerouting, "services of load balancers", external},
		{output, why, toClasses(cfg.Prefix)},
		{output, "services of load balancers", external},
		{input, "TCP to other ports of " + cfg.Prefix.String(), reset},
		{input, "other packets to " + cfg.Prefix.String(), refused},
		{input, "TCP to unused ports of a load balancer", closed(unix.IPPROTO_TCP)},
		{input, "UDP to unused ports of a load balancer", closed(unix.IPPROTO_UDP)},
		{postrouting, "a pod that connects to itself is answered by " + cfg.Source.String(), answerForItself(cfg.Source)},
		{postrouting, "load balancers whose pods are elsewhere, through " + cfg.Source.String(), toElsewhere()},
		{postrouting, "visitors from other machines are in " + netstack.VisitorPrefix.String(), showAsVisitor(cfg.Prefix)},
	}
}

// writeFixed replaces the table with one that contains everything that does not depend on services.
func writeFixed(conn *nftables.Conn, cfg Config) error {
	conn.AddTable(ourTable())
	conn.DelTable(ourTable()) // fails if the table does not exist, hence the line before
	conn.AddTable(ourTable())
	if err := conn.AddSet(hairpinSet(), nil); err != nil {
		return fmt.Errorf("make set %s: %w", hairpinSet().Name, err)
	}
	if err := conn.AddSet(externalSet(), nil); err != nil {
		return fmt.Errorf("make set %s: %w", externalSet().Name, err)
	}
	conn.AddChain(&nftables.Chain{Name: classesChain, Table: ourTable()})
	conn.AddChain(&nftables.Chain{Name: elsewhereChain, Table: ourTable()})
	made := map[string]bool{}
	for _, r := range fixed(cfg) {
		if !made[r.chain.Name] {
			conn.AddChain(r.chain)
			made[r.chain.Name] = true
			if r.chain.Name == inputChain {
				addRule(conn, r.chain, "packets that have missed both tables", append(isService(cfg.Prefix), &expr.Verdict{Kind: expr.VerdictDrop}))
			}
		}
		addRule(conn, r.chain, r.why, r.exprs)
	}
	return nil
}

// writeInput leaves the input chain only its fixed rules.
func writeInput(conn *nftables.Conn, cfg Config) {
	conn.FlushChain(&nftables.Chain{Name: inputChain, Table: ourTable()})
	for _, r := range fixed(cfg) {
		if r.chain.Name == inputChain {
			addRule(conn, r.chain, r.why, r.exprs)
		}
	}
}
