package linux

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
)

// touched collects the pods that the next repair must check. A change of one pod's link can't damage another pod. Without
// that distinction, each start and end of a pod would cost a visit to the namespaces of all others.
type touched struct {
	// mtu and uplinks are the machine's at the last repair. Only repairs use them.
	mtu     int
	uplinks []string

	mu    sync.Mutex // guards the fields below
	all   bool
	links map[string]bool // the machine's ends of pods' links
	// names holds those of the pods' links that the kernel has reported, by index. Messages about routes have only the index.
	names map[uint32]string
}

func newTouched() *touched { return &touched{links: map[string]bool{}, names: map[uint32]string{}} }

// routing notes a message about a link, an address or a route, and reports whether it calls for a repair.
func (t *touched) routing(kind uint16, payload []byte) bool {
	if !concerns(kind, payload) {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()

	index, name := linkOf(kind, payload)
	if netstack.IsHostLink(name) {
		t.names[index] = name
	} else if name != "" {
		delete(t.names, index) // it may have been renamed
	}

	if name, isPods := t.names[index]; isPods {
		t.links[name] = true
	} else {
		t.all = true
	}
	if kind == unix.RTM_DELLINK {
		delete(t.names, index)
	}
	return true
}

// tables is like routing, for a message of nftables.
func (t *touched) tables(kind uint16, payload []byte) bool {
	foreign := foreignTransaction(kind, payload)
	if foreign {
		t.everything()
	}
	return foreign
}

// everything notes that anything may have changed, including the names of links.
func (t *touched) everything() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = true
	clear(t.names)
}

// add notes a pod's link.
func (t *touched) add(link string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.links[link] = true
}

// take returns the collected changes, and forgets them.
func (t *touched) take() (all bool, links map[string]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all, links = t.all, t.links
	t.all, t.links = false, map[string]bool{}
	return all, links
}

// uplinksChanged reports whether the pods' plans have changed with the machine's since the last call. A new route can cause that.
func (t *touched) uplinksChanged(n *Network) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	changed := t.mtu != n.mtu || !slices.Equal(t.uplinks, n.links)
	t.mtu, t.uplinks = n.mtu, n.links
	return changed
}

// linkOf returns the index of the link that a message is about, or 0. Only a message about the link itself has its name.
func linkOf(kind uint16, payload []byte) (index uint32, name string) {
	switch {
	case (kind == unix.RTM_NEWLINK || kind == unix.RTM_DELLINK) && len(payload) >= unix.SizeofIfInfomsg:
		name = string(attribute(payload[unix.SizeofIfInfomsg:], unix.IFLA_IFNAME))
		return uint32(nl.DeserializeIfInfomsg(payload).Index), strings.TrimSuffix(name, "\x00")
	case (kind == unix.RTM_NEWADDR || kind == unix.RTM_DELADDR) && len(payload) >= unix.SizeofIfAddrmsg:
		return nl.DeserializeIfAddrmsg(payload).Index, ""
	case kind == unix.RTM_DELROUTE && len(payload) >= unix.SizeofRtMsg:
		if value := attribute(payload[unix.SizeofRtMsg:], unix.RTA_OIF); len(value) == 4 {
			return binary.NativeEndian.Uint32(value), ""
		}
	}
	return 0, ""
}

// attribute returns the value of one of a message's attributes, or nil.
func attribute(attributes []byte, kind uint16) []byte {
	list, _ := nl.ParseRouteAttr(attributes) // a malformed message has none
	for _, a := range list {
		if a.Attr.Type == kind {
			return a.Value
		}
	}
	return nil
}
