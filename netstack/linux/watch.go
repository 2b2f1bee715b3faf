package linux

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack"
)

// repairDelay is the time between a change and the repair, so that a burst of messages can end
// first. repairPause is the minimum time between repairs.
const (
	repairDelay = 100 * time.Millisecond
	repairPause = time.Second
)

// routingGroups selects the notifications about links, addresses, routes, and settings such as forwarding.
const routingGroups = 1<<(unix.RTNLGRP_LINK-1) | 1<<(unix.RTNLGRP_IPV4_IFADDR-1) | 1<<(unix.RTNLGRP_IPV6_IFADDR-1) |
	1<<(unix.RTNLGRP_IPV4_ROUTE-1) | 1<<(unix.RTNLGRP_IPV6_ROUTE-1) | 1<<(unix.RTNLGRP_IPV4_NETCONF-1) | 1<<(unix.RTNLGRP_IPV6_NETCONF-1)

// Run repairs our objects when the kernel reports a change, until ctx ends. It is idle otherwise.
func (n *Network) Run(ctx context.Context) error {
	const tables = 1 << (unix.NFNLGRP_NFTABLES - 1)

	changed := make(chan struct{}, 1) // one pending signal covers any number of changes
	g, ctx := errgroup.WithContext(ctx)
	pods := newTouched()
	for _, w := range []watch{
		{family: unix.NETLINK_ROUTE, groups: routingGroups, matters: pods.routing, dropped: pods.everything},
		{family: unix.NETLINK_NETFILTER, groups: tables, matters: pods.tables, dropped: pods.everything},
	} {
		f, err := n.host.listen(w)
		if err != nil {
			return err
		}
		defer f.Close()
		stop := context.AfterFunc(ctx, func() { f.Close() })
		defer stop()
		g.Go(func() error { return w.read(ctx, f, changed) })
	}
	g.Go(func() error { return n.repairOn(ctx, changed, pods) })
	if n.cfg.Mode == Lan {
		if err := n.advertise(ctx, g); err != nil {
			return err
		}
	}
	return g.Wait()
}

// watch selects notifications of the kernel.
type watch struct {
	family  int
	groups  uint32
	matters func(kind uint16, payload []byte) bool // is called for every notification
	dropped func()                                 // is called when the kernel has dropped some; optional
}

func (s *space) listen(w watch) (*os.File, error) {
	var fd int
	err := Within(s.fd, func() (err error) {
		fd, err = unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, w.family)
		if err != nil {
			return err
		}
		return unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: w.groups})
	})
	if err != nil {
		return nil, fmt.Errorf("listen for changes of the network: %w", err)
	}
	return os.NewFile(uintptr(fd), "netlink"), nil
}

// read signals changed once for each batch with a notification that matters. ENOBUFS means that the
// kernel dropped some, so it also signals a change.
func (w watch) read(ctx context.Context, f *os.File, changed chan<- struct{}) error {
	buf := make([]byte, 64<<10)
	for {
		size, err := f.Read(buf)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil && !errors.Is(err, unix.ENOBUFS) {
			return fmt.Errorf("read changes of the network: %w", err)
		}
		if err != nil && w.dropped != nil {
			w.dropped()
		}
		if err != nil || w.anyMatters(buf[:size]) {
			syncs.Signal(changed)
		}
	}
}

func (w watch) anyMatters(b []byte) (matters bool) {
	for len(b) >= unix.SizeofNlMsghdr {
		size := int(binary.NativeEndian.Uint32(b))
		if size < unix.SizeofNlMsghdr || size > len(b) {
			break
		}
		if w.matters(binary.NativeEndian.Uint16(b[4:]), b[unix.SizeofNlMsghdr:size]) {
			matters = true
		}
		b = b[min((size+unix.NLMSG_ALIGNTO-1)&^(unix.NLMSG_ALIGNTO-1), len(b)):]
	}
	return matters
}

func anyChange(uint16, []byte) bool { return true }

// foreignTransaction reports whether a message ends an nftables transaction of another process. The
// kernel ends each transaction with a message that names the thread. Our own transactions need no
// repair, and those for services may be frequent.
func foreignTransaction(kind uint16, payload []byte) bool {
	const newGeneration = unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_NEWGEN
	if kind != newGeneration {
		return false
	}
	thread := attribute(payload[min(nl.SizeofNfgenmsg, len(payload)):], unix.NFTA_GEN_PROC_PID)
	if len(thread) < 4 {
		return true
	}
	_, err := os.Stat(fmt.Sprintf("/proc/self/task/%d", binary.BigEndian.Uint32(thread)))
	return err != nil
}

// concerns reports whether a change may have removed one of our objects or changed an uplink.
func concerns(kind uint16, payload []byte) bool {
	switch kind {
	case unix.RTM_NEWROUTE, unix.RTM_DELROUTE:
		// struct rtmsg begins with family, length of the destination, length of the source, TOS,
		// table and protocol.
		if len(payload) < unix.SizeofRtMsg {
			return false
		}
		isDefault := payload[1] == 0
		return isDefault || (kind == unix.RTM_DELROUTE && payload[5] == netstack.RouteProtocol)
	case unix.RTM_NEWNETCONF, unix.RTM_DELNETCONF:
		return isAboutAllLinks(payload)
	}
	return !isLease(kind, payload)
}

// isAboutAllLinks reports whether a message about settings is about those of the whole machine. Each pod's link has its own.
func isAboutAllLinks(payload []byte) bool {
	const header, indexAttribute, allLinks = 4, 1, -1 // struct netconfmsg, NETCONFA_IFINDEX, NETCONFA_IFINDEX_ALL
	index := attribute(payload[min(header, len(payload)):], indexAttribute)
	return len(index) == 4 && int32(binary.NativeEndian.Uint32(index)) == allLinks
}

// isLease reports whether a message is about the renewal of a Holder's address: a single address
// that is not permanent.
func isLease(kind uint16, payload []byte) bool {
	// struct ifaddrmsg begins with family, prefix length, flags and scope.
	return kind == unix.RTM_NEWADDR && len(payload) >= unix.SizeofIfAddrmsg &&
		(payload[1] == 128 || (payload[0] == unix.AF_INET && payload[1] == 32)) && payload[2]&unix.IFA_F_PERMANENT == 0
}

func (n *Network) repairOn(ctx context.Context, changed <-chan struct{}, pods *touched) error {
	for syncs.Await(ctx, changed) {
		if !syncs.After(ctx, repairDelay) {
			return ctx.Err()
		}
		n.repair(ctx, pods)
		if !syncs.After(ctx, repairPause-repairDelay) {
			return ctx.Err()
		}
	}
	return ctx.Err()
}

// repair applies the machine's plan, if there is one, and the plans of the touched pods that this process
// attached.
func (n *Network) repair(ctx context.Context, pods *touched) {
	all, links := pods.take()
	overlapped := n.requests.watch()
	before := n.writes.Load()
	failed := n.repairMachine(ctx)
	all = pods.uplinksChanged(n) || all

	for _, id := range n.attached() {
		link := netstack.HostLink(n.cfg.Scope, id)
		if !all && !links[link] {
			continue
		}
		if err := n.reattach(ctx, id); err != nil {
			pods.add(link) // the next repair tries again
			n.log.Warn("repair a pod's network", "pod", id, "err", err)
		}
	}
	if n.cfg.Repair != nil {
		if err := n.cfg.Repair(); err != nil {
			n.log.Warn("repair what belongs to the network", "err", err)
		}
	}
	if failed != nil { // its routes may have needed the tunnel's link
		if err := n.repairMachine(ctx); err != nil {
			n.log.Warn("repair the machine's network", "err", err)
		}
	}
	if after := n.writes.Load(); after != before && !overlapped() {
		n.log.Info("repaired the network", "changes", after-before)
	}
}

func (n *Network) repairMachine(ctx context.Context) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.plan == nil && n.mtu == 0 {
		return nil // no plan was applied yet
	}
	return n.applyMachineLocked(ctx)
}

func (n *Network) attached() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Collect(maps.Keys(n.pods))
}

// reattach applies a pod's plan again, unless the pod has been detached.
func (n *Network) reattach(ctx context.Context, id string) error {
	defer n.lockPod(id)()
	n.mu.Lock()
	pod, ok := n.pods[id]
	n.mu.Unlock()
	if !ok {
		return nil
	}
	return n.noteLinks(ctx, pod, true, func() error { _, err := n.attach(ctx, pod); return err })
}
