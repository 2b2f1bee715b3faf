package firewall

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/internal/dump"
)

// fate is the result of a packet's way through a chain.
type fate int

const (
	unsettled fate = iota
	accepted
	dropped
)

// ruleset is a copy of an nftables table that is not ours.
type ruleset struct {
	table  *nftables.Table
	chains map[string]*nftables.Chain
	rules  map[string][]*nftables.Rule
	// set returns the elements of a set, or nothing if it can't be read.
	set func(name string) []nftables.SetElement
	// isLegacy is true for a table of iptables-legacy, converted to nftables' terms.
	isLegacy bool
	// ufwIPv4 is set for the IPv6 table of a ufw with IPV6=no, which drops everything. It is ufw's table for IPv4.
	ufwIPv4 *ruleset
}

func newRuleset(table *nftables.Table, set func(name string) []nftables.SetElement) ruleset {
	return ruleset{table: table, chains: map[string]*nftables.Chain{}, rules: map[string][]*nftables.Rule{}, set: set}
}

// Check reports chains of other programs that drop packets which the machine forwards for its pods
// or must receive or send itself. It names the rule or policy. An accept rule in our table could not help,
// because a packet must pass every table. links lead to the rest of the world. Other machines reach
// this one by the first of them, at the ports in peer.
//
// The calling thread must be in conn's network namespace, since netlink doesn't show the tables of iptables-legacy.
func Check(conn *nftables.Conn, links []Link, peer []Port) ([]finding.Finding, error) {
	return dump.Faults(func() ([]finding.Finding, error) { return search(conn, links, peer) })
}

// readAll returns the tables of other programs.
func readAll(conn *nftables.Conn) ([]ruleset, error) {
	sets, err := foreignTables(conn)
	if err != nil {
		return nil, err
	}
	legacy, err := legacyTables()
	if err != nil {
		return nil, err
	}
	return markUFWWithoutIPv6(append(sets, legacy...)), nil
}

// dropped returns the needs whose packets the table drops.
func (s ruleset) dropped(all []need) (list []blocked) {
	for _, n := range all {
		if d, ok := s.judge(n.packet); ok {
			list = append(list, blocked{n, d})
		}
	}
	return list
}

func search(conn *nftables.Conn, links []Link, peer []Port) ([]finding.Finding, error) {
	sets, err := readAll(conn)
	if err != nil {
		return nil, err
	}

	if len(links) == 0 {
		links = []Link{{Name: "eth0"}}
	}
	all := needs(links, peer)
	var found []finding.Finding
	for _, set := range sets {
		if list := set.dropped(all); len(list) > 0 {
			found = append(found, set.fault(list, links[0], peer))
		}
	}
	return found, nil
}

// fault is the finding of [Check] about the packets that the table drops.
func (s ruleset) fault(list []blocked, uplink Link, peer []Port) finding.Finding {
	f := s.finding(list)

	// A doubt explains no other fault, and a fix must not open a port to everybody that the owner may have opened to a few.
	certain := slices.DeleteFunc(list, func(b blocked) bool { return b.unless != "" })
	f.Remedy.Fix = ""
	if len(certain) > 0 {
		f.Remedy.Fix = s.finding(certain).Remedy.Fix
	}

	f.DropsVisitors = slices.ContainsFunc(certain, func(b blocked) bool { return b.isVisit(uplink, peer) })
	if slices.ContainsFunc(certain, blocked.isLookup) {
		f.Explains = finding.Failing
	}
	if slices.ContainsFunc(certain, blocked.isForOwnPods) {
		f = netstack.CutOff(f, s.table.Family == nftables.TableFamilyIPv4)
	}
	return f
}

// markUFWWithoutIPv6 sets ufwIPv4, and moves that table to the front: ufw stores a rule for both families only after
// the table's remedy has turned IPv6 on.
func markUFWWithoutIPv6(sets []ruleset) []ruleset {
	for _, four := range sets {
		if four.chains["ufw-user-input"] == nil {
			continue
		}
		for i, six := range sets {
			isTwin := six.table.Family == nftables.TableFamilyIPv6 && six.table.Name == four.table.Name && six.isLegacy == four.isLegacy
			if isTwin && six.chains["ufw6-user-input"] == nil && six.dropsByPolicy("OUTPUT") {
				six.ufwIPv4 = &four
				return slices.Concat([]ruleset{six}, sets[:i], sets[i+1:])
			}
		}
	}
	return sets
}

// dropsByPolicy reports whether the table has the chain, with the policy drop.
func (s ruleset) dropsByPolicy(chain string) bool {
	c := s.chains[chain]
	return c != nil && c.Policy != nil && *c.Policy == nftables.ChainPolicyDrop
}

// families returns the protocols that a table sees, or nil for a table that sees no routed packets.
func families(f nftables.TableFamily) []byte {
	switch f {
	case nftables.TableFamilyIPv4:
		return []byte{unix.NFPROTO_IPV4}
	case nftables.TableFamilyIPv6:
		return []byte{unix.NFPROTO_IPV6}
	case nftables.TableFamilyINet:
		return []byte{unix.NFPROTO_IPV6, unix.NFPROTO_IPV4}
	}
	return nil
}

func foreignTables(conn *nftables.Conn) ([]ruleset, error) {
	chains, err := conn.ListChains()
	if err != nil {
		return nil, fmt.Errorf("list nftables chains: %w", err)
	}
	var sets []ruleset
	for _, c := range chains {
		if families(c.Table.Family) == nil || isOurs(c.Table.Name) {
			continue
		}
		i := slices.IndexFunc(sets, func(s ruleset) bool {
			return s.table.Name == c.Table.Name && s.table.Family == c.Table.Family
		})
		if i < 0 {
			sets = append(sets, newRuleset(c.Table, setsOf(conn, c.Table)))
			i = len(sets) - 1
		}
		rules, err := conn.GetRules(c.Table, c)
		if err != nil {
			return nil, fmt.Errorf("list the rules of chain %s: %w", c.Name, err)
		}
		sets[i].chains[c.Name], sets[i].rules[c.Name] = c, rules
	}
	return sets, nil
}

// setsOf returns a function that reads each set of the table once.
func setsOf(conn *nftables.Conn, table *nftables.Table) func(name string) []nftables.SetElement {
	read := map[string][]nftables.SetElement{}
	return func(name string) []nftables.SetElement {
		if _, ok := read[name]; !ok {
			read[name], _ = conn.GetSetElements(&nftables.Set{Table: table, Name: name})
		}
		return read[name]
	}
}

// isOurs reports whether a table is "starling" or one of its companions.
func isOurs(table string) bool {
	return table == netstack.TableName || strings.HasPrefix(table, netstack.TableName+"-")
}

// drop is the place where a table drops a packet.
type drop struct {
	base, chain string // the base chain, and the chain that has the rule or policy
	by          string // describes the rule or policy
	unless      string // describes an earlier rule that can't be judged, and may accept the packet; usually empty
}

// blocked is a need whose packets a table drops.
type blocked struct {
	need
	drop
}

// judge follows a packet through the table's chains at its hook, and reports whether one drops it.
func (s ruleset) judge(p packet) (drop, bool) {
	if !slices.Contains(families(s.table.Family), p.family) {
		return drop{}, false
	}
	for _, name := range slices.Sorted(maps.Keys(s.chains)) {
		c := s.chains[name]
		if c.Hooknum == nil || *c.Hooknum != *p.hook || c.Type != nftables.ChainTypeFilter {
			continue
		}
		result, d := s.follow(name, p, 0)
		if result == unsettled && s.dropsByPolicy(name) {
			result, d.chain, d.by = dropped, name, "policy drop of chain "+name
		}
		if result == dropped {
			d.base = name
			return d, true
		}
	}
	return drop{}, false
}

// maxJumps is the maximum depth of jumps in nftables.
const maxJumps = 16

// follow returns what the rules of a chain do with a packet. Some rules may or may not match, because they test something that
// is not known here. Such a rule drops nothing, and it opens nothing unless it is [likely] to match. For the traffic of pods,
// follow skips all of them, because most of its packets don't match them.
func (s ruleset) follow(chain string, p packet, depth int) (fate, drop) {
	if depth > maxJumps {
		return unsettled, drop{}
	}
	var unless string
	for i, rule := range s.rules[chain] {
		verdict, matches := p.match(rule.Exprs, s.set)
		sure := matches == yes
		if verdict == nil || matches == no || (!sure && p.isPodTraffic) {
			continue
		}

		result, d := unsettled, drop{}
		switch verdict.Kind {
		case expr.VerdictAccept:
			result = accepted
		case expr.VerdictDrop:
			result, d = dropped, drop{chain: chain, by: s.describeRule(chain, i)}
		case expr.VerdictReturn:
			return unsettled, drop{unless: unless}
		case expr.VerdictJump, expr.VerdictGoto:
			result, d = s.follow(verdict.Chain, p, depth+1)
		}

		unless = cmp.Or(unless, d.unless)
		switch {
		case result == accepted && matches == maybe:
			unless = cmp.Or(unless, s.describeRule(chain, i))
		case result == accepted, sure && (result == dropped || verdict.Kind == expr.VerdictGoto):
			d.unless = unless
			return result, d
		}
	}
	return unsettled, drop{unless: unless}
}

// describeRule names the rule at an index of a chain.
func (s ruleset) describeRule(chain string, i int) string {
	if s.isLegacy {
		return fmt.Sprintf("rule %d of chain %s", i+1, chain)
	}
	return fmt.Sprintf("rule %d (handle %d) of chain %s", i+1, s.rules[chain][i].Handle, chain)
}

// name returns the table's family and name, as nft(8) writes them, or a legacy table's name and program.
func (s ruleset) name() string {
	if s.isLegacy {
		return s.table.Name + " of " + s.iptables() + "-legacy"
	}
	family := map[nftables.TableFamily]string{
		nftables.TableFamilyIPv4: "ip", nftables.TableFamilyIPv6: "ip6", nftables.TableFamilyINet: "inet",
	}[s.table.Family]
	return family + " " + s.table.Name
}

// finding describes the packets that the table drops, by rule.
func (s ruleset) finding(list []blocked) finding.Finding {
	var rules, problems []string
	what := map[string][]string{}
	for _, b := range list {
		rules, what[b.by] = appendNew(rules, b.by), appendNew(what[b.by], b.what)
	}
	for _, by := range rules {
		problems = append(problems, fmt.Sprintf("%s in table %s drops %s", by, s.name(), enumerate(what[by])))
	}

	if i := slices.IndexFunc(list, func(b blocked) bool { return b.unless != "" }); i >= 0 {
		problems = append(problems, list[i].unless+" may accept some of them, but can't be judged")
	}

	if s.ufwIPv4 != nil {
		problems = []string{"ufw drops all of IPv6, which pods need, because " + ufwDefaults + " has IPV6=no"}
	}

	r := s.remedy(list)
	f := netstack.Fault("firewall", strings.Join(problems, "; "), "run: "+strings.Join(r.commands, " && "))
	f.Remedy.Fix = strings.Join(r.commands, "\n")
	if r.manual != "" {
		f.Remedy.Text += " # and " + r.manual
		f.Remedy.Fix += "\n# These last until a reboot: " + r.manual + "."
	}
	return f
}

// enumerate joins phrases as in "a, b, and c". There must be at least one.
func enumerate(phrases []string) string {
	last := len(phrases) - 1
	if last == 0 {
		return phrases[0]
	}
	return strings.Join(phrases[:last], ", ") + ", and " + phrases[last]
}
