package services

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux/nft"
)

// read reads the table from the kernel. whole reports whether the base chains, the classes, their
// rules and the sets are right. If not, the table must be rewritten.
func (t *Table) read() (have *content, whole bool, err error) {
	conn, err := t.open()
	if err != nil {
		return nil, false, err
	}
	tables, err := conn.ListTablesOfFamily(ourTable().Family)
	if err != nil {
		return nil, false, fmt.Errorf("list nftables tables: %w", err)
	}
	there := false
	for _, have := range tables {
		there = there || have.Name == TableName
	}
	if !there {
		return nil, false, nil
	}
	have = newContent()
	rules, err := t.kernel().Comments()
	if err != nil {
		return nil, false, err
	}
	for len(rules[numberChain(have.numbers)]) > 0 {
		have.numbers++
	}
	for _, why := range rules[classesChain] {
		if c, ok := readClass(why); ok {
			have.classes = append(have.classes, c)
		}
	}
	have.sources = map[netip.Addr]netip.Addr{}
	for _, why := range rules[elsewhereChain] {
		external, source, _ := strings.Cut(why, asSource)
		a, _ := netip.ParseAddr(external) // isWhole notices other comments
		have.sources[a], _ = netip.ParseAddr(source)
	}
	if err := t.readSets(have); err != nil {
		return nil, false, err
	}
	return have, t.isWhole(have, rules), nil
}

// isWhole reports whether the table has exactly the rules that it should have.
func (t *Table) isWhole(have *content, rules map[string][]string) bool {
	want := map[string][]string{}
	for _, f := range fixed(t.cfg) {
		want[f.chain.Name] = append(want[f.chain.Name], f.why)
	}
	for _, c := range have.classes {
		want[classesChain] = append(want[classesChain], c.why())
		want[c.chain()] = []string{c.why()}
		if c.size > have.numbers {
			return false
		}
	}
	for n := range have.numbers {
		want[numberChain(n)] = []string{numberWhy(n)}
	}
	for a := range have.external {
		want[elsewhereChain] = append(want[elsewhereChain], fmt.Sprint(a, asSource, have.sources[a]))
	}
	slices.Sort(want[elsewhereChain])
	slices.Sort(rules[elsewhereChain])
	for name, marks := range want {
		if !slices.Equal(rules[name], marks) {
			return false
		}
	}
	return len(rules) == len(want)
}

func (t *Table) readSets(have *content) error {
	for _, c := range have.classes {
		err := t.kernel().Elements(classSet(c).Name, func(e nft.Element) {
			if w, ok := readWhere(e.Key); ok {
				have.members[w] = append(have.members[w], c)
			}
		})
		if err != nil {
			return err
		}
	}
	for n := range have.numbers {
		err := t.kernel().Elements(endpointsMap(n).Name, func(e nft.Element) {
			if w, to, ok := readEndpoint(e.Key, e.Value); ok {
				have.endpoints[slot{w, n}] = to
			}
		})
		if err != nil {
			return err
		}
	}
	err := t.kernel().Elements(externalSet().Name, func(e nft.Element) {
		if a, ok := netip.AddrFromSlice(e.Key[:min(addressBytes, len(e.Key))]); ok {
			have.external[a] = struct{}{}
		}
	})
	if err != nil {
		return err
	}
	return t.kernel().Elements(hairpinSet().Name, func(e nft.Element) {
		if a, ok := netip.AddrFromSlice(e.Key[:min(addressBytes, len(e.Key))]); ok {
			have.local[a] = struct{}{}
		}
	})
}

func (t *Table) kernel() nft.Table {
	return nft.Table{Namespace: t.fd, Family: unix.NFPROTO_IPV6, Name: TableName}
}
