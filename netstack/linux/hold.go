package linux

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/internal/dump"
)

// The kernel removes a held address unless it is renewed, so a machine whose peer has died releases
// the address. holdLife limits how long that machine and its successor both answer, and the
// successor advertises the address for as long. The kernel accepts only whole seconds.
const (
	holdLife  = 4 * time.Second
	holdRenew = time.Second
	// holdConflict is how long an address must be in use to be reported. Until then its user may be the previous holder.
	holdConflict = 2 * holdLife
	// holdRetry is the pause between probes until then. A handover takes up to this pause and one probe.
	holdRetry = 100 * time.Millisecond
	// holdRepeat is the number of renewals after which an address is advertised again. Another machine may have answered for it
	// meanwhile, while this one was cut off, and neighbours would send to that machine until their caches expire.
	holdRepeat = 3
)

// Holder makes the machine answer for the addresses of load balancers in the LAN. It adds them to
// the uplink with a short lifetime, and keeps advertising them. It takes no address that this
// machine or another computer uses. Its methods may be called concurrently.
type Holder struct {
	n       *Network
	refused chan struct{} // capacity 1: an address was found in use

	mu      sync.Mutex              // guards the fields below; held while the kernel is changed
	held    map[netip.Addr]*holding // by address
	blocked map[netip.Addr]conflict // wanted, but in use
	awaited []netip.Addr            // see Expect
}

// conflict says who uses an address.
type conflict struct {
	by    string
	since time.Time
}

type holding struct {
	link string
	age  int // in renewals
}

// NewHolder returns a Holder without addresses.
func (n *Network) NewHolder() *Holder {
	return &Holder{n: n, refused: make(chan struct{}, 1), held: map[netip.Addr]*holding{}, blocked: map[netip.Addr]conflict{}}
}

// Set makes the machine answer for exactly these addresses.
func (h *Holder) Set(want []netip.Addr) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var errs []error
	for a, have := range h.held {
		if !slices.Contains(want, a) {
			errs = append(errs, h.drop(a, have))
		}
	}
	maps.DeleteFunc(h.blocked, func(a netip.Addr, _ conflict) bool { return !slices.Contains(want, a) })
	fresh := slices.DeleteFunc(slices.Clone(want), func(a netip.Addr) bool {
		c, blocked := h.blocked[a]
		return h.held[a] != nil || (blocked && time.Since(c.since) > holdConflict) // Run retries those
	})
	return errors.Join(append(errs, h.takeFree(fresh))...)
}

// Expect names the addresses that other machines hold, and will release. Their use is no conflict, however long it lasts.
func (h *Holder) Expect(list []netip.Addr) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.awaited = list
}

// takeFree takes those of the addresses that nobody uses, and records the others as blocked.
func (h *Holder) takeFree(list []netip.Addr) error {
	users, errs := make([]string, len(list)), make([]error, len(list))
	var probes sync.WaitGroup
	for i, a := range list {
		probes.Go(func() { users[i], errs[i] = h.userOf(a) })
	}
	probes.Wait()

	for i, a := range list {
		switch {
		case errs[i] != nil:
			errs[i] = fmt.Errorf("find out whether %s is in use: %w", a, errs[i])
		case users[i] == "":
			delete(h.blocked, a)
			errs[i] = h.take(a)
		case h.blocked[a].by == "":
			h.blocked[a] = conflict{users[i], time.Now()}
			syncs.Signal(h.refused)
			h.n.log.Info("the address of a load balancer is in use; waiting", "address", a, "by", users[i])
		case slices.Contains(h.awaited, a):
			h.blocked[a] = conflict{users[i], time.Now()}
		}
	}
	return errors.Join(errs...)
}

// userOf describes the computer that uses an address, or returns "".
func (h *Holder) userOf(a netip.Addr) (string, error) {
	own, leased, err := h.addresses()
	switch {
	case err != nil:
		return "", err
	case slices.Contains(own, a):
		return "this machine", nil
	case slices.Contains(leased, a): // by the previous run of the peer
		return "", nil
	}
	link, err := h.linkFor(a)
	if err != nil {
		return "", err
	}
	mac, err := h.n.probe(a, link)
	if mac == nil {
		return "", err
	}
	return "the computer with the link-layer address " + mac.String(), nil
}

// Own returns the addresses that the machine has for itself, and not for a load balancer.
func (h *Holder) Own() ([]netip.Addr, error) {
	own, _, err := h.addresses()
	return own, err
}

func (h *Holder) addresses() (own, leased []netip.Addr, err error) {
	list, err := dump.Consistent(func() ([]netlink.Addr, error) { return h.n.host.nl.AddrList(nil, netlink.FAMILY_ALL) })
	if err != nil {
		return nil, nil, fmt.Errorf("list addresses: %w", err)
	}
	for _, have := range list {
		a, _ := netip.AddrFromSlice(have.IP)
		if ones, bits := have.Mask.Size(); ones == bits && have.PreferedLft == 0 && have.ValidLft <= int(holdLife/time.Second) {
			leased = append(leased, a.Unmap())
		} else {
			own = append(own, a.Unmap())
		}
	}
	return own, leased, nil
}

// InUse returns the addresses that the machine should answer for, but that have been in use for some time, each with a description
// of its user.
func (h *Holder) InUse() map[netip.Addr]string {
	h.mu.Lock()
	defer h.mu.Unlock()

	users := map[netip.Addr]string{}
	for a, c := range h.blocked {
		if time.Since(c.since) > holdConflict {
			users[a] = c.by
		}
	}
	return users
}

// OffLink returns the held addresses that are in no subnet of the machine, sorted, and the subnets of its uplink.
func (h *Holder) OffLink() (off []netip.Addr, subnets []netip.Prefix, err error) {
	held := h.Held()
	if len(held) == 0 {
		return nil, nil, nil
	}
	all, err := h.subnets()
	if err != nil {
		return nil, nil, err
	}

	uplink, _ := h.n.Uplink() // without one, no subnet is named
	for _, have := range all {
		held = slices.DeleteFunc(held, have.Prefix.Contains)
		if have.Link == uplink && have.Prefix.Addr().IsGlobalUnicast() {
			subnets = append(subnets, have.Prefix.Masked())
		}
	}
	return held, subnets, nil
}

// retry probes the blocked addresses again.
func (h *Holder) retry() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.takeFree(slices.Collect(maps.Keys(h.blocked))); err != nil {
		h.n.log.Warn("take the address of a load balancer", "err", err)
	}
}

// Held returns the addresses that the machine answers for, sorted.
func (h *Holder) Held() []netip.Addr {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.SortedFunc(maps.Keys(h.held), netip.Addr.Compare)
}

// Run renews the held addresses and repeats advertisements until the context ends. The addresses
// then remain until they expire. A peer that restarts in time finds them in place; otherwise
// another machine takes them over.
func (h *Holder) Run(ctx context.Context) error {
	ticker := time.NewTicker(holdRenew)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			h.tick()
		case <-h.refused:
			continue
		case <-h.handover():
		}
		h.retry()
	}
}

// handover returns when to probe again for an address that may be changing hands, or nil if there is none.
func (h *Holder) handover() <-chan time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.blocked {
		if time.Since(c.since) <= holdConflict {
			return time.After(holdRetry)
		}
	}
	return nil
}

func (h *Holder) tick() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for a, have := range h.held {
		if err := h.set(a, have.link); err != nil {
			h.n.log.Warn("renew the address of a load balancer", "address", a, "err", err)
		}
		have.age++
		if have.age <= int(holdLife/holdRenew) || have.age%holdRepeat == 0 {
			if err := h.tell(a, have.link); err != nil {
				h.n.log.Warn("advertise the address of a load balancer", "address", a, "err", err)
			}
		}
	}
}

func (h *Holder) take(a netip.Addr) error {
	link, err := h.linkFor(a)
	if err != nil {
		return fmt.Errorf("answer for %s: %w", a, err)
	}
	if err := h.set(a, link); err != nil {
		return fmt.Errorf("answer for %s: %w", a, err)
	}
	h.held[a] = &holding{link: link}
	h.n.log.Info("this machine answers for the address of a load balancer", "address", a, "link", link)
	return h.tell(a, link)
}

func (h *Holder) drop(a netip.Addr, have *holding) error {
	delete(h.held, a)
	h.n.log.Info("this machine no longer answers for the address of a load balancer", "address", a)
	link, err := h.n.host.link(have.link)
	if err != nil || link == nil {
		return err // the address disappeared with its link
	}
	defer h.n.requests.begin()()
	err = h.n.host.nl.AddrDel(link, lease(a))
	if errors.Is(err, unix.EADDRNOTAVAIL) {
		return nil // it has expired
	}
	return h.n.host.wrote(err, named("no address "+a.String()))
}

// linkFor returns the link whose subnet contains the address, or else the first uplink.
func (h *Holder) linkFor(a netip.Addr) (string, error) {
	all, err := h.subnets()
	if err != nil {
		return "", err
	}
	for _, have := range all {
		if have.Prefix.Contains(a) {
			return have.Link, nil
		}
	}
	return h.n.Uplink()
}

// subnets returns the machine's addresses that have neighbours.
func (h *Holder) subnets() ([]netstack.Address, error) {
	links, err := h.n.host.links()
	if err != nil {
		return nil, err
	}
	all, err := h.n.host.addresses(nil, links)
	return slices.DeleteFunc(all, func(have netstack.Address) bool { return have.Link == "lo" || have.Prefix.IsSingleIP() }), err
}

func (h *Holder) set(a netip.Addr, link string) error {
	l, err := h.n.host.needLink(link)
	if err != nil {
		return err
	}
	defer h.n.requests.begin()()
	return h.n.host.wrote(h.n.host.nl.AddrReplace(l, lease(a)), named("address "+a.String()))
}

// lease returns an address with a short lifetime for the kernel. The address is deprecated, so the
// machine never chooses it as the source of its own packets.
func lease(a netip.Addr) *netlink.Addr {
	addr := &netlink.Addr{IPNet: ipNet(netip.PrefixFrom(a, a.BitLen())), ValidLft: int(holdLife / time.Second)}
	if a.Is6() {
		addr.Flags = unix.IFA_F_NODAD
	}
	return addr
}

// tell advertises the address in the LAN.
func (h *Holder) tell(a netip.Addr, link string) error {
	if a.Is4() {
		return h.n.tellIPv4(a, link)
	}
	conn, l, err := h.n.openNDP(link)
	if err != nil {
		return err
	}
	defer conn.Close()
	return send(conn, l, advertisement(a, l))
}

// tellIPv4 broadcasts a gratuitous ARP request (RFC 5227, section 3). Neighbours that know the
// address update their caches.
func (n *Network) tellIPv4(a netip.Addr, link string) error {
	return Within(n.host.fd, func() error {
		l, err := net.InterfaceByName(link)
		if err != nil {
			return fmt.Errorf("advertise %s: %w", a, err)
		}
		fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return fmt.Errorf("open a socket for ARP: %w", err)
		}
		defer unix.Close(fd)
		to := &unix.SockaddrLinklayer{Ifindex: l.Index, Halen: 6, Addr: [8]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}}
		if err := unix.Sendto(fd, gratuitous(a, l.HardwareAddr), 0, to); err != nil {
			return fmt.Errorf("send ARP on link %s: %w", link, err)
		}
		return nil
	})
}

// gratuitous returns an Ethernet frame with an ARP request (RFC 826) for the sender's own address.
func gratuitous(a netip.Addr, mac net.HardwareAddr) []byte {
	frame := append([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}, mac...)
	frame = append(frame, 0x08, 0x06) // EtherType ARP
	frame = append(frame, 0, 1, 0x08, 0, 6, 4, 0, 1)
	frame = append(append(frame, mac...), a.AsSlice()...)
	return append(append(frame, 0, 0, 0, 0, 0, 0), a.AsSlice()...)
}
