package sleep

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// tableName is a stable format, like the names of the set and the chain: a newer peer adopts the table of an older one.
const tableName = "starling-sleep"

// table is the gate's table in one network namespace.
type table struct {
	// conn stays open, because the kernel delays the closing of a socket that has changed a table.
	conn  *nftables.Conn
	table *nftables.Table
	chain *nftables.Chain
	held  *nftables.Set
}

func openTable(namespace int) (*table, error) {
	conn, err := nftables.New(nftables.WithNetNSFd(namespace), nftables.AsLasting())
	if err != nil {
		return nil, fmt.Errorf("connect to the pod's nftables: %w", err)
	}

	t := &nftables.Table{Family: nftables.TableFamilyINet, Name: tableName}
	// The chain runs after the pod's own firewall, if it has one.
	chain := &nftables.Chain{
		Table: t, Name: "input", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookInput, Priority: nftables.ChainPriorityRef(200),
	}
	return &table{conn: conn, table: t, chain: chain, held: &nftables.Set{Table: t, Name: "held", KeyType: nftables.TypeInetService}}, nil
}

func (t *table) close() { _ = t.conn.CloseLasting() }

func (t *table) exists() (bool, error) {
	all, err := t.conn.ListTablesOfFamily(t.table.Family)
	if err != nil {
		return false, fmt.Errorf("list the pod's nftables: %w", err)
	}
	return slices.ContainsFunc(all, func(other *nftables.Table) bool { return other.Name == tableName }), nil
}

// ensure writes the table's rules, and returns the ports that it already holds.
func (t *table) ensure() (held []uint16, err error) {
	t.conn.AddTable(t.table)
	t.conn.AddChain(t.chain)
	t.conn.FlushChain(t.chain)
	if err := t.conn.AddSet(t.held, nil); err != nil {
		return nil, err
	}
	t.conn.AddRule(&nftables.Rule{Table: t.table, Chain: t.chain, Exprs: t.rule()})
	if err := t.conn.Flush(); err != nil {
		return nil, fmt.Errorf("write the table %s in the pod, which needs the kernel module nft_log: %w", tableName, err)
	}

	elements, err := t.conn.GetSetElements(t.held)
	if err != nil {
		return nil, fmt.Errorf("read the held ports: %w", err)
	}
	for _, e := range elements {
		if len(e.Key) == 2 {
			held = append(held, binary.BigEndian.Uint16(e.Key))
		}
	}
	return held, nil
}

// rule counts before it looks at the set. So a SYN that misses a new element has been counted by the time that is added.
func (t *table) rule() []expr.Any {
	const loopback, portAt, flagsAt, syn, ack = 1, 2, 13, 0x02, 0x10
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{unix.IPPROTO_TCP}},
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: flagsAt, Len: 1},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 1, Mask: []byte{syn | ack}, Xor: []byte{0}},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{syn}},
		&expr.Meta{Key: expr.MetaKeyIIF, Register: 1},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: binaryutil.NativeEndian.PutUint32(loopback)},
		&expr.Counter{},
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: portAt, Len: 2},
		&expr.Lookup{SourceRegister: 1, SetName: t.held.Name, SetID: t.held.ID},
		&expr.Log{Key: 1 << unix.NFTA_LOG_GROUP, Group: logGroup},
		&expr.Verdict{Kind: expr.VerdictDrop},
	}
}

func (t *table) attempts() (uint64, error) {
	rules, err := t.conn.GetRules(t.table, t.chain)
	if err != nil {
		return 0, fmt.Errorf("count the pod's connections: %w", err)
	}

	for _, rule := range rules {
		for _, e := range rule.Exprs {
			if counter, ok := e.(*expr.Counter); ok {
				return counter.Packets, nil
			}
		}
	}
	return 0, errors.New("a program of the pod has removed the table " + tableName)
}

func (t *table) add(ports []uint16) error {
	if err := errors.Join(t.conn.SetAddElements(t.held, elementsOf(ports)), t.conn.Flush()); err != nil {
		return fmt.Errorf("hold the pod's ports: %w", err)
	}
	return nil
}

func (t *table) delete(ports []uint16) error {
	if err := errors.Join(t.conn.SetDeleteElements(t.held, elementsOf(ports)), t.conn.Flush()); err != nil {
		return fmt.Errorf("release the pod's ports: %w", err)
	}
	return nil
}

func (t *table) remove() error {
	t.conn.DelTable(t.table)
	if err := t.conn.Flush(); err != nil {
		return fmt.Errorf("remove the table %s: %w", tableName, err)
	}
	return nil
}

func elementsOf(ports []uint16) (list []nftables.SetElement) {
	for _, port := range ports {
		list = append(list, nftables.SetElement{Key: binary.BigEndian.AppendUint16(nil, port)})
	}
	return list
}
