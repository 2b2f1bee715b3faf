package lan

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// Each kind of fault has its own table, so that each can be set without knowing the other.
const (
	cutTable  = "starling-lab-cut"
	lossTable = "starling-lab-loss"
)

// Partition splits the machines into groups that can't reach each other. Machines in no group form
// another group. It replaces an earlier partition.
func (l *LAN) Partition(groups [][]int) error {
	group := map[int]int{}
	for i, members := range groups {
		for _, n := range members {
			if n < 1 || n > l.cfg.Nodes {
				return fmt.Errorf("lab %s has machines 1 to %d, not %d", l.cfg.Name, l.cfg.Nodes, n)
			}
			if _, twice := group[n]; twice {
				return fmt.Errorf("machine %d is in two groups", n)
			}
			group[n] = i + 1
		}
	}
	for _, node := range l.Nodes() {
		var deaf []int
		for _, other := range l.Nodes() {
			if group[other.N] != group[node.N] {
				deaf = append(deaf, other.N)
			}
		}
		if err := l.Cut(node.N, deaf); err != nil {
			return err
		}
	}
	return nil
}

// Heal ends all partitions and cuts.
func (l *LAN) Heal() error { return l.Partition(nil) }

// Cut makes machine n drop packets from exactly the listed machines. They still receive its
// packets, so the partition is one-way.
func (l *LAN) Cut(n int, from []int) error {
	return l.fault(n, cutTable, len(from) > 0, func(conn *nftables.Conn, t *nftables.Table) ([][]expr.Any, error) {
		senders := &nftables.Set{Table: t, Anonymous: true, Constant: true, KeyType: nftables.TypeEtherAddr}
		var elements []nftables.SetElement
		var stamped [][]expr.Any
		for _, other := range slices.Compact(slices.Sorted(slices.Values(from))) {
			elements = append(elements, nftables.SetElement{Key: l.Node(other).MAC})
			if l.Place(other) != l.Place(n) {
				stamped = append(stamped, stampedBy(other))
			}
		}
		if err := conn.AddSet(senders, elements); err != nil {
			return nil, err
		}
		return append(stamped, []expr.Any{
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseLLHeader, Offset: 6, Len: 6},
			&expr.Lookup{SourceRegister: 1, SetName: senders.Name, SetID: senders.ID},
		}), nil
	})
}

// The DSCP field is in the upper six bits of the second byte of an IPv4 header.
const (
	dscpShift = 2
	dscpMask  = 0xfc
)

// stamp writes the number of machine n into the DSCP field of the IPv4 packets that it sends. Routers replace both the
// MAC and the IP address of a sender, so a cut between places has nothing else to recognise it by.
func (s *space) stamp(n int) error {
	conn, err := nftables.New(nftables.WithNetNSFd(s.fd))
	if err != nil {
		return err
	}
	t := &nftables.Table{Name: "starling-lab-" + port(n), Family: nftables.TableFamilyNetdev}
	conn.AddTable(t)
	conn.DelTable(t)
	conn.AddTable(t)

	// The checksum is updated in words, so the rule rewrites the first two bytes.
	conn.AddRule(&nftables.Rule{Table: t, Chain: addIngress(conn, t, port(n)), Exprs: append(isIPv4(),
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Len: 2},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 2, Mask: []byte{0xff, 0xff ^ dscpMask}, Xor: []byte{0, byte(n << dscpShift)}},
		&expr.Payload{
			OperationType: expr.PayloadWrite, SourceRegister: 1, Base: expr.PayloadBaseNetworkHeader, Len: 2,
			CsumType: expr.CsumTypeInet, CsumOffset: 10,
		},
	)})
	return conn.Flush()
}

// stampedBy matches the packets that machine n has sent from a place.
func stampedBy(n int) []expr.Any {
	return append(isIPv4(),
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: 1, Len: 1},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 1, Mask: []byte{dscpMask}, Xor: []byte{0}},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{byte(n << dscpShift)}},
	)
}

func isIPv4() []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyPROTOCOL, Register: 1},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: binaryutil.BigEndian.PutUint16(unix.ETH_P_IP)},
	}
}

// lossScale is the resolution of losses: hundredths of a percent.
const lossScale = 10_000

// Loss makes every machine lose the given percentage of the packets that it receives; 0 ends it.
func (l *LAN) Loss(percent float64) error {
	for _, node := range l.Nodes() {
		if err := l.LossAt(node.N, percent); err != nil {
			return err
		}
	}
	return nil
}

// LossAt makes machine n lose the given percentage of the packets that it receives.
func (l *LAN) LossAt(n int, percent float64) error {
	if percent < 0 || percent > 100 {
		return fmt.Errorf("loss of %v%%: it must be 0 to 100", percent)
	}
	limit := uint32(percent * lossScale / 100)
	return l.fault(n, lossTable, limit > 0, func(*nftables.Conn, *nftables.Table) ([][]expr.Any, error) {
		return [][]expr.Any{{
			&expr.Numgen{Register: 1, Modulus: lossScale, Type: unix.NFT_NG_RANDOM},
			// Registers are compared as bytes, so the number must be big-endian.
			&expr.Byteorder{SourceRegister: 1, DestRegister: 1, Op: expr.ByteorderHton, Len: 4, Size: 4},
			&expr.Cmp{Op: expr.CmpOpLt, Register: 1, Data: binaryutil.BigEndian.PutUint32(limit)},
		}}, nil
	})
}

// matcher returns conditions. A packet matches if it meets one of them.
type matcher func(*nftables.Conn, *nftables.Table) ([][]expr.Any, error)

// fault replaces the table with the name on the n-th machine. The new one drops packets that match
// at the ingress of eth0. If on is false, fault only removes the table.
func (l *LAN) fault(n int, name string, on bool, match matcher) error {
	err := l.Within(n, func() error {
		conn, err := nftables.New()
		if err != nil {
			return err
		}
		t := &nftables.Table{Name: name, Family: nftables.TableFamilyNetdev}
		conn.AddTable(t)
		conn.DelTable(t)
		if on {
			if err := addDrop(conn, t, match); err != nil {
				return err
			}
		}
		return conn.Flush()
	})
	if err != nil {
		return fmt.Errorf("set %s of machine %s of lab %s: %w", name, strconv.Itoa(n), l.cfg.Name, err)
	}
	return nil
}

func addDrop(conn *nftables.Conn, t *nftables.Table, match matcher) error {
	conn.AddTable(t)
	chain := addIngress(conn, t, eth0)
	conditions, err := match(conn, t)
	if err != nil {
		return err
	}
	for _, exprs := range conditions {
		conn.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: append(exprs, &expr.Verdict{Kind: expr.VerdictDrop})})
	}
	return nil
}

func addIngress(conn *nftables.Conn, t *nftables.Table, link string) *nftables.Chain {
	return conn.AddChain(&nftables.Chain{
		Name: "ingress", Table: t, Type: nftables.ChainTypeFilter, Device: link,
		Hooknum: nftables.ChainHookIngress, Priority: nftables.ChainPriorityFilter,
	})
}
