package firewall

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"unsafe"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/xt"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux/nft"
)

// legacyFamily describes the kernel's interface for iptables-legacy or ip6tables-legacy. See the headers ip_tables.h
// and ip6_tables.h. Offsets count from the start of an entry, which is a rule.
type legacyFamily struct {
	family        nftables.TableFamily
	names         string // the file in /proc/net that lists the tables
	domain, level int    // of the socket and its options

	addressSize, source int  // source is the offset of the source address in a packet
	flags               int  // the offset of the flags, which the inverted tests follow
	gotoFlag            byte // marks -g
	fragmentFlag        byte // marks -f
	offsets             int  // the offset of target_offset, which next_offset follows
	size                int  // of an entry without its matches and its target
}

var legacyFamilies = []legacyFamily{{
	family: nftables.TableFamilyIPv4, names: "ip_tables_names", domain: unix.AF_INET, level: unix.SOL_IP,
	addressSize: 4, source: nft.Destination4 - 4, flags: 82, gotoFlag: 2, fragmentFlag: 1, offsets: 88, size: 112,
}, {
	family: nftables.TableFamilyIPv6, names: "ip6_tables_names", domain: unix.AF_INET6, level: unix.SOL_IPV6,
	addressSize: 16, source: nft.Source6, flags: 131, gotoFlag: 4, offsets: 140, size: 168,
}}

// legacyTables returns the tables "filter" of iptables-legacy in the calling thread's network namespace.
func legacyTables() (sets []ruleset, err error) {
	for _, f := range legacyFamilies {
		// Asking for a table that is not listed would create it. Without the kernel's module, the file is missing.
		names, _ := os.ReadFile("/proc/thread-self/net/" + f.names)
		if !slices.Contains(strings.Fields(string(names)), "filter") {
			continue
		}

		info, entries, err := f.read()
		if err != nil {
			return nil, fmt.Errorf("read the rules of iptables-legacy: %w", err)
		}
		sets = append(sets, f.convert(info, entries))
	}
	return sets, nil
}

// legacyInfo is struct ipt_getinfo. Its arrays hold offsets of entries, by hook.
type legacyInfo struct {
	name          [32]byte
	hooks         uint32 // a bit for each hook that the table has
	first, policy [5]uint32
	_, size       uint32
}

// read returns the entries of the table "filter". It retries if the table changes between its two questions.
func (f legacyFamily) read() (info legacyInfo, entries []byte, err error) {
	const getInfo, getEntries = 64, 65 // IPT_SO_GET_INFO, IPT_SO_GET_ENTRIES
	const header = 40                  // struct ipt_get_entries: the name, the size, and padding
	const attempts = 3

	fd, err := unix.Socket(f.domain, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return info, nil, err
	}
	defer unix.Close(fd)
	get := func(option uintptr, value unsafe.Pointer, size uint32) error {
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), uintptr(f.level), option,
			uintptr(value), uintptr(unsafe.Pointer(&size)), 0)
		if errno != 0 {
			return errno
		}
		return nil
	}

	copy(info.name[:], "filter")
	for range attempts {
		if err := get(getInfo, unsafe.Pointer(&info), uint32(unsafe.Sizeof(info))); err != nil {
			return info, nil, err
		}

		answer := make([]byte, header+info.size)
		copy(answer, info.name[:])
		binary.NativeEndian.PutUint32(answer[len(info.name):], info.size)
		err = get(getEntries, unsafe.Pointer(&answer[0]), uint32(len(answer)))
		if !errors.Is(err, unix.EAGAIN) {
			return info, answer[header:], err
		}
	}
	return info, nil, err
}

// extension is a match or a target of an entry.
type extension struct {
	name     string
	revision uint32
	data     []byte
}

// extensions splits the part of an entry that follows its fixed fields. The last one is the target.
func extensions(raw []byte) (list []extension) {
	const header = 32 // struct xt_entry_match: the size, the name and the revision
	for len(raw) >= header {
		size := max(header, int(binary.NativeEndian.Uint16(raw)))
		list = append(list, extension{unix.ByteSliceToString(raw[2 : header-1]), uint32(raw[header-1]), raw[header:size]})
		raw = raw[size:]
	}
	return list
}

// builtinChains names the chains of the table "filter" by their hooks.
var builtinChains = map[nftables.ChainHook]string{
	unix.NF_INET_LOCAL_IN: "INPUT", unix.NF_INET_FORWARD: "FORWARD", unix.NF_INET_LOCAL_OUT: "OUTPUT",
}

// convert returns the table as iptables-nft would store it. The kernel has validated the sizes and offsets.
func (f legacyFamily) convert(info legacyInfo, entries []byte) ruleset {
	s := newRuleset(&nftables.Table{Name: "filter", Family: f.family}, nil)
	s.isLegacy = true

	starts := map[int]*nftables.Chain{} // by the offset of the first rule
	for hook, name := range builtinChains {
		starts[int(info.first[hook])] = &nftables.Chain{Name: name, Hooknum: &hook, Type: nftables.ChainTypeFilter}
	}
	jumps := map[*expr.Verdict]int{} // the offsets that they lead to

	var chain *nftables.Chain
	for at, next := 0, 0; at < len(entries); at = next {
		next = at + int(binary.NativeEndian.Uint16(entries[at+f.offsets+2:]))
		entry := entries[at:next]
		all := extensions(entry[f.size:])
		matches, target := all[:len(all)-1], all[len(all)-1]
		if target.name == "ERROR" { // precedes a user's chain, and ends the table
			starts[next] = &nftables.Chain{Name: unix.ByteSliceToString(target.data)}
			continue
		}
		if starts[at] != nil {
			chain = starts[at]
			s.chains[chain.Name] = chain
		}

		exprs := f.tests(entry, matches)
		verdict, to := f.verdict(entry, target)
		switch {
		case chain.Hooknum != nil && at == int(info.policy[*chain.Hooknum]):
			if verdict.Kind == expr.VerdictDrop {
				policy := nftables.ChainPolicyDrop
				chain.Policy = &policy
			}
			continue
		case verdict == nil:
			exprs = append(exprs, &expr.Target{Name: target.name})
		default:
			jumps[verdict] = to
			exprs = append(exprs, verdict)
		}
		s.rules[chain.Name] = append(s.rules[chain.Name], &nftables.Rule{Exprs: exprs})
	}

	for verdict, to := range jumps {
		if starts[to] != nil { // a rule without a target jumps to the next rule
			verdict.Chain = starts[to].Name
		}
	}
	return s
}

// verdict returns the verdict of a standard target, or nil for another target. A jump leads to the offset to; for other
// verdicts, to is negative.
func (f legacyFamily) verdict(entry []byte, target extension) (v *expr.Verdict, to int) {
	if target.name != "" {
		return nil, -1
	}

	const drop, accept = -1, -2 // -NF_DROP - 1, -NF_ACCEPT - 1
	to = int(int32(binary.NativeEndian.Uint32(target.data)))
	kind := expr.VerdictJump
	switch {
	case to == drop:
		kind = expr.VerdictDrop
	case to == accept:
		kind = expr.VerdictAccept
	case to < 0:
		kind = expr.VerdictReturn
	case entry[f.flags]&f.gotoFlag != 0:
		kind = expr.VerdictGoto
	}
	return &expr.Verdict{Kind: kind}, to
}

// tests returns the tests of an entry: those of its fixed fields, and then its matches.
func (f legacyFamily) tests(entry []byte, matches []extension) (list []expr.Any) {
	const notIn, notOut, notSource, notDestination, notProtocol = 0x01, 0x02, 0x08, 0x10, 0x40 // IPT_INV_*
	test := func(load expr.Any, value, mask []byte, inverted byte) {
		if !slices.ContainsFunc(mask, func(b byte) bool { return b != 0 }) {
			return
		}
		masked := &expr.Bitwise{Mask: mask, Xor: make([]byte, len(mask))}
		compare := &expr.Cmp{Op: expr.CmpOpEq, Data: known(value).bitwise(masked).value} // a link's name keeps its '+'
		if entry[f.flags+1]&inverted != 0 {
			compare.Op = expr.CmpOpNeq
		}
		list = append(list, load, masked, compare)
	}

	fields := bytes.NewBuffer(entry)
	addresses := slices.Collect(slices.Chunk(fields.Next(4*f.addressSize), f.addressSize)) // two values, then their masks
	links := slices.Collect(slices.Chunk(fields.Next(4*unix.IFNAMSIZ), unix.IFNAMSIZ))     // likewise
	protocol := byte(binary.NativeEndian.Uint16(fields.Next(2)))

	for i, inverted := range []byte{notSource, notDestination} {
		load := &expr.Payload{Base: expr.PayloadBaseNetworkHeader, Offset: uint32(f.source + i*f.addressSize), Len: uint32(f.addressSize)}
		test(load, addresses[i], addresses[i+2], inverted)
	}
	test(&expr.Meta{Key: expr.MetaKeyIIFNAME}, links[0], links[2], notIn)
	test(&expr.Meta{Key: expr.MetaKeyOIFNAME}, links[1], links[3], notOut)
	if protocol != 0 {
		test(&expr.Meta{Key: expr.MetaKeyL4PROTO}, []byte{protocol}, []byte{0xff}, notProtocol)
	}
	if entry[f.flags]&f.fragmentFlag != 0 {
		list = append(list, &expr.Match{Name: "fragment"})
	}

	for _, m := range matches {
		info, _ := xt.Unmarshal(m.name, xt.TableFamily(f.family), m.revision, m.data) // a match without it counts as unknown
		list = append(list, &expr.Match{Name: m.name, Rev: m.revision, Info: info})
	}
	return list
}
