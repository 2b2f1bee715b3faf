package nft

import (
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"sync"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/userdata"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	// socketBuffer is the size of the buffers for the messages of one transaction and their
	// acknowledgements.
	socketBuffer = 16 << 20
	// maxComment is the length of the longest comment that nft(8) loads. The kernel takes longer ones.
	maxComment = 128
)

// Set is a set or a map with its elements.
type Set struct {
	*nftables.Set
	Elements []nftables.SetElement
}

// Rule is a rule of a chain. Its comment identifies it in the kernel.
type Rule struct {
	Chain   string
	Comment string
	Exprs   []expr.Any
}

// Content is the whole content of a table. The comment of at least one rule must contain the hash
// from [Compile], so that it differs from that of every other content.
type Content struct {
	Chains []*nftables.Chain
	Sets   []Set
	Rules  []Rule
}

// Compile returns the table's content. hash identifies the text that describes it.
type Compile func(hash string) Content

// Mirror keeps one of our tables in its desired state. A change replaces the whole table in one
// transaction, so that no packet sees half of it. Its methods may be called concurrently.
type Mirror struct {
	table Table

	mu     sync.Mutex // guards the fields below; held while the kernel is changed
	last   string     // text of the content that was last written or found
	known  bool       // whether last is valid
	writes int64
}

// NewMirror returns a Mirror. It changes nothing.
func NewMirror(t Table) *Mirror { return &Mirror{table: t} }

// Close closes the namespace. The table stays.
func (m *Mirror) Close() error { return unix.Close(m.table.Namespace) }

// Writes returns the number of transactions made so far.
func (m *Mirror) Writes() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.writes
}

// Elements calls got with each element of one of the table's sets.
func (m *Mirror) Elements(set string, got func(Element)) error { return m.table.Elements(set, got) }

// Set gives the table the content that text describes. An empty text removes the table. Set is
// cheap if the text has not changed since the last call.
func (m *Mirror) Set(text string, compile Compile) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.known && m.last == text {
		return nil
	}
	return m.bring(text, compile)
}

// Sync is like Set, but compares with the kernel, and so repairs changes by others.
func (m *Mirror) Sync(text string, compile Compile) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.bring(text, compile)
}

// Purge removes the table.
func (m *Mirror) Purge() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known = false
	return m.replace(nil)
}

// Holds reports whether the table has the content that text describes.
func (m *Mirror) Holds(text string, compile Compile) (bool, error) {
	return m.holds(content(text, compile))
}

func content(text string, compile Compile) *Content {
	if text == "" {
		return nil
	}
	c := compile(hash(text))
	for i, r := range c.Rules {
		c.Rules[i].Comment = r.Comment[:min(len(r.Comment), maxComment)]
	}
	return &c
}

func (m *Mirror) bring(text string, compile Compile) error {
	m.known = false
	want := content(text, compile)
	whole, err := m.holds(want)
	if err != nil {
		return err
	}
	if !whole {
		if err := m.replace(want); err != nil {
			return err
		}
	}
	m.last, m.known = text, true
	return nil
}

// holds reports whether the kernel has exactly the wanted rules, by their comments, and the wanted
// sets, by their sizes. Packets fill the dynamic sets, so these may have any size.
func (m *Mirror) holds(want *Content) (bool, error) {
	there, err := m.exists()
	if err != nil || !there || want == nil {
		return !there && want == nil, err
	}
	have, err := m.table.Comments()
	if err != nil {
		return false, err
	}
	comments := want.comments()
	for chain, list := range comments {
		if !slices.Equal(have[chain], list) {
			return false, nil
		}
	}
	for _, s := range want.Sets {
		if s.Dynamic {
			continue
		}

		n := 0
		if err := m.table.Elements(s.Name, func(Element) { n++ }); err != nil || n != len(s.Elements) {
			return false, err
		}
	}
	return len(have) == len(comments), nil
}

func (c *Content) comments() map[string][]string {
	list := map[string][]string{}
	for _, r := range c.Rules {
		list[r.Chain] = append(list[r.Chain], r.Comment)
	}
	return list
}

func (m *Mirror) exists() (bool, error) {
	conn, err := m.open()
	if err != nil {
		return false, err
	}
	tables, err := conn.ListTablesOfFamily(m.ours().Family)
	if err != nil {
		return false, fmt.Errorf("list nftables tables: %w", err)
	}
	return slices.ContainsFunc(tables, func(have *nftables.Table) bool { return have.Name == m.table.Name }), nil
}

func (m *Mirror) ours() *nftables.Table {
	return &nftables.Table{Name: m.table.Name, Family: nftables.TableFamily(m.table.Family)}
}

func (m *Mirror) open() (*nftables.Conn, error) { return Open(m.table.Namespace) }

// Open opens a connection to the nftables of a namespace.
func Open(namespace int) (*nftables.Conn, error) {
	conn, err := nftables.New(nftables.WithNetNSFd(namespace), nftables.WithSockOptions(func(c *netlink.Conn) error {
		return errors.Join(c.SetReadBuffer(socketBuffer), c.SetWriteBuffer(socketBuffer))
	}))
	if err != nil {
		return nil, fmt.Errorf("open an nftables socket: %w", err)
	}
	return conn, nil
}

func (m *Mirror) replace(want *Content) error {
	conn, err := m.open()
	if err != nil {
		return err
	}
	conn.AddTable(m.ours()) // DelTable fails if the table does not exist
	conn.DelTable(m.ours())
	if want != nil {
		if err := want.write(conn, m.ours()); err != nil {
			return err
		}
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("set nftables table %s: %w", m.table.Name, err)
	}
	m.writes++
	return nil
}

// write adds the table's chains first, because elements and rules refer to them, and the rules
// last.
func (c *Content) write(conn *nftables.Conn, table *nftables.Table) error {
	conn.AddTable(table)
	for _, chain := range c.Chains {
		conn.AddChain(chain)
	}
	for _, s := range c.Sets {
		if err := AddSet(conn, s.Set, s.Elements); err != nil {
			return err
		}
	}
	for _, r := range c.Rules {
		r.add(conn, table)
	}
	return nil
}

// add adds the rule to a transaction.
func (r Rule) add(conn *nftables.Conn, table *nftables.Table) {
	conn.AddRule(&nftables.Rule{
		Table: table, Chain: &nftables.Chain{Name: r.Chain, Table: table}, Exprs: r.Exprs,
		UserData: userdata.AppendString(nil, userdata.TypeComment, r.Comment),
	})
}

func hash(text string) string {
	h := fnv.New64a()
	h.Write([]byte(text))
	return fmt.Sprintf("%016x", h.Sum64())
}
