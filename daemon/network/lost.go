package network

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/service"
)

// lostPods lists pods that left their services because their machine may be lost.
type lostPods struct {
	machine netip.AddrPort // where the machine's peer accepts connections
	pods    []netip.Addr
}

// noteLost records the pods whose machine may be lost.
func (f *Follower) noteLost(pods []netip.Addr) {
	by := map[service.Machine][]netip.Addr{}
	for _, a := range pods {
		if o, ok := f.directory.Owner(a); ok && o.Pod != nil {
			if m, ok := f.directory.Machine(o.Pod.Machine); ok && m.Doubtful && m.Address.IsValid() {
				by[m] = append(by[m], a)
				if second := f.directory.Second(*o.Pod); second.IsValid() {
					by[m] = append(by[m], second)
				}
			}
		}
	}
	for m, pods := range by {
		f.lost = append(f.lost, lostPods{netip.AddrPortFrom(m.Address, f.cfg.StreamPort), pods})
		f.Nudge()
	}
}

func (f *Follower) takeLost() []lostPods {
	f.mu.Lock()
	defer f.mu.Unlock()
	lost := f.lost
	f.lost = nil
	return lost
}

// giveUp makes the kernel forget connections to lost pods. Clients that are still connecting then reach another pod. The others
// learn at their next packet that their connection has ended, instead of when the pod runs elsewhere. If the machine still
// answers, only its peer is gone: the pods still serve, and their open connections stay.
func (f *Follower) giveUp(ctx context.Context, l lostPods) error {
	_, err := f.table.ForgetUnanswered(l.pods)
	if !answers(ctx, l.machine) {
		_, err = f.table.Forget(l.pods, false)
	}
	if err != nil {
		f.cfg.Log.Warn("could not close the connections to a lost machine", "machine", l.machine, "error", err)
	}
	return nil
}

// kernelTimeout bounds the wait for a machine's kernel.
const kernelTimeout = time.Second

// answers reports whether a machine's kernel answers. If only the peer is gone, the kernel refuses the connection.
func answers(ctx context.Context, at netip.AddrPort) bool {
	ctx, cancel := context.WithTimeout(ctx, kernelTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", at.String())
	if err == nil {
		conn.Close()
	}
	return err == nil || errors.Is(err, unix.ECONNREFUSED)
}
