package services

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/nft"
	"starling.dev/starling/netstack/service"
)

// chunk is the maximum number of elements in one transaction, unless a single edit has more.
const chunk = 2000

// errUnread means that the table was changed before the first Sync.
var errUnread = errors.New("the table of services was not read yet")

// Table is the machine's table of services. Its methods may be called concurrently.
type Table struct {
	cfg Config
	fd  int // the machine's network namespace

	mu sync.Mutex // guards the fields below; held while the kernel is changed
	// have is the content that the kernel was last known to have. It is nil before the first Sync
	// and after a failed change.
	have *content
	// writes is the number of transactions made.
	writes int64
}

// New opens the table. It changes nothing. The caller must call Close, which changes nothing
// either.
func New(cfg Config) (*Table, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("configure services: %w", err)
	}
	fd, err := linux.OpenNamespace(cfg.Machine)
	if err != nil {
		return nil, fmt.Errorf("open the machine's network: %w", err)
	}
	return &Table{cfg: cfg, fd: fd}, nil
}

// Close closes the namespace. The table stays.
func (t *Table) Close() error { return unix.Close(t.fd) }

func (t *Table) open() (*nftables.Conn, error) { return nft.Open(t.fd) }

// Update sets some forwards and removes others. It does not read the kernel's table, but relies on
// the last Sync. After an error, the next change must be a Sync.
func (t *Table) Update(set []service.Forward, gone []service.Where) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.have == nil {
		return errUnread
	}

	classes := len(t.have.classes)
	if err := t.change(t.have.diff(set, gone)); err != nil {
		return err
	}
	if len(t.have.classes) == classes {
		return nil // finding unused classes visits all services, so it is done only after one was added
	}
	return t.change(t.have.unusedClasses())
}

// SetLocal sets the addresses of the pods on this machine.
func (t *Table) SetLocal(pods []netip.Addr) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.have == nil {
		return errUnread
	}
	return t.change(t.have.diffLocal(pods))
}

// SetExternal sets the addresses of load balancers. Only ports of services answer there, and
// connections to pods on other machines return through this one. These pods see the clients as visitors, or for the addresses in
// looksLocal as this machine.
func (t *Table) SetExternal(list []netip.Addr, looksLocal ...netip.Addr) error {
	sources := map[netip.Addr]netip.Addr{}
	for _, a := range list {
		sources[a] = netstack.VisitorAddress(netip.PrefixFrom(t.cfg.Source, netstack.MachineBits))
		if slices.Contains(looksLocal, a) {
			sources[a] = t.cfg.Source
		}
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.have == nil {
		return errUnread
	}
	return t.change(t.have.diffExternal(sources))
}

// Sync compares the kernel's table with the wanted forwards and local pods, and changes what
// differs. SetExternal must follow.
func (t *Table) Sync(ctx context.Context, want []service.Forward, local []netip.Addr) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	have, whole, err := t.read()
	if err != nil {
		return err
	}
	if !whole {
		have = newContent()
	}
	edits := have.diff(want, have.unwanted(want))
	if !whole {
		edits = slices.Concat([]edit{resetEdit{t.cfg}}, edits, []edit{barrier{}, refuseEdit{t.cfg}})
	}
	t.have = have
	if err := t.change(edits); err != nil {
		return err
	}
	if err := t.change(have.unusedClasses()); err != nil {
		return err
	}
	return t.change(have.diffLocal(local))
}

// change applies edits in order, as many as fit into each transaction.
func (t *Table) change(edits []edit) error {
	for len(edits) > 0 {
		n := cut(edits)
		err := t.transact(func(conn *nftables.Conn) error {
			for _, e := range edits[:n] {
				if err := e.write(conn, t.have); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			t.have = nil
			return err
		}
		for _, e := range edits[:n] {
			e.note(t.have)
		}
		edits = edits[n:]
	}
	return nil
}

func (t *Table) transact(fill func(*nftables.Conn) error) error {
	conn, err := t.open()
	if err != nil {
		return err
	}
	if err := fill(conn); err != nil {
		return err
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("change table ip6 %s: %w", TableName, err)
	}
	t.writes++
	return nil
}

// Purge removes the table.
func (t *Table) Purge() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.have = nil
	return t.transact(func(conn *nftables.Conn) error {
		conn.AddTable(ourTable()) // DelTable fails if the table does not exist
		conn.DelTable(ourTable())
		return nil
	})
}
