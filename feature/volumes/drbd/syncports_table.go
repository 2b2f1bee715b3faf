package drbd

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/nft"
)

// tableName is the name of the table, of family ip6.
const tableName = netstack.TableName + "-sync"

// PortTable is the machine's table for the ports. Its methods may be called concurrently.
type PortTable struct {
	Machine string     // the path of the network namespace; the process's own if empty
	Own     netip.Addr // the machine's address in the cluster
	// Partners returns the addresses to which the machine's devices connect.
	Partners func() []netip.Addr
	// IsManager reports whether an address is that of a manager.
	IsManager func(netip.Addr) bool

	mu sync.Mutex // guards used; held while the kernel is changed
	// used stays true after the last device has gone, since its sockets may still retransmit data.
	used bool
}

// Sync makes the kernel's table agree with the partners, and repairs changes by others.
func (t *PortTable) Sync() error {
	t.mu.Lock()
	defer t.mu.Unlock()

	partners := slices.Compact(slices.SortedFunc(slices.Values(t.Partners()), netip.Addr.Compare))
	t.used = t.used || len(partners) > 0
	partners = slices.DeleteFunc(partners, func(a netip.Addr) bool { return !t.IsManager(a) })

	text := ""
	if t.used {
		text = fmt.Sprint(t.Own, partners)
	}
	return t.write(text, partners)
}

// Purge removes the table.
func (t *PortTable) Purge() error { return t.write("", nil) }

func (t *PortTable) write(text string, partners []netip.Addr) error {
	fd, err := linux.OpenNamespace(t.Machine)
	if err != nil {
		return fmt.Errorf("open the machine's network: %w", err)
	}
	mirror := nft.NewMirror(nft.Table{Namespace: fd, Family: unix.NFPROTO_IPV6, Name: tableName})
	defer mirror.Close()
	return mirror.Sync(text, func(hash string) nft.Content { return compile(t.Own, partners, hash) })
}
