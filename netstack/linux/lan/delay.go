package lan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
)

const (
	// maxDelay is the longest round trip between places.
	maxDelay = 2 * time.Second
	// maxInFlight is how many frames an uplink delays at a time. Further ones wait in the link's queue, or are lost.
	maxInFlight = 8192
	// maxFrame is the size of a frame that the kernel has not segmented yet, with all its headers.
	maxFrame = 1<<16 + 256
)

// makeUplink connects a place to the internet, unless it is connected already. Frames that leave the place are delayed:
// by netem on a pair of links, or else by [LAN.RunDelay] between two TAP devices.
func (s *space) makeUplink(ctx context.Context, p place, delay time.Duration) error {
	atPlace, atInternet := p.uplink()
	if _, err := s.nl.LinkByName(atPlace); err != nil {
		if err := s.addUplink(atPlace, atInternet, delay); err != nil {
			return err
		}
	}
	if err := errors.Join(s.enslave(atPlace, p.outerBridge()), s.enslave(atInternet, bridgeName)); err != nil {
		return err
	}
	if s.isTAP(atPlace) {
		return nil // it has no carrier until RunDelay opens it
	}
	return s.settleUplink(ctx, p)
}

func (s *space) addUplink(atPlace, atInternet string, delay time.Duration) error {
	attrs := netlink.NewLinkAttrs()
	attrs.Name = atPlace
	veth := netlink.NewVeth(attrs)
	veth.PeerName = atInternet
	if err := s.nl.LinkAdd(veth); err != nil || delay == 0 {
		return err
	}

	root := netlink.QdiscAttrs{LinkIndex: veth.Index, Parent: netlink.HANDLE_ROOT}
	err := s.nl.QdiscAdd(netlink.NewNetem(root, netlink.NetemQdiscAttrs{Latency: uint32(delay.Microseconds()), Limit: maxInFlight}))
	if err == nil {
		return nil
	}
	if notDeleted := s.nl.LinkDel(veth); notDeleted != nil || !errors.Is(err, unix.ENOENT) { // ENOENT: the kernel has no netem
		return fmt.Errorf("add netem: %w", errors.Join(err, notDeleted))
	}

	for _, name := range []string{atInternet, atPlace} {
		tap, err := s.openTAP(name)
		if err != nil {
			return err
		}
		tap.Close()
	}
	return nil
}

func (s *space) isTAP(name string) bool {
	link, err := s.nl.LinkByName(name)
	return err == nil && link.Type() == "tuntap"
}

func (s *space) settleUplink(ctx context.Context, p place) error {
	atPlace, atInternet := p.uplink()
	return errors.Join(linux.Settle(ctx, s.fd, atPlace, netip.Addr{}), linux.Settle(ctx, s.fd, atInternet, netip.Addr{}))
}

// openTAP opens a persistent TAP device, and creates it if it does not exist. Its frames begin with a virtio header, so
// that TCP's large frames pass without being segmented.
func (s *space) openTAP(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI | unix.IFF_VNET_HDR)

	var fd int
	err = linux.Within(s.fd, func() (err error) {
		fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("a delay needs netem or /dev/net/tun; load one of them, or set --delay 0: %w", err)
	}
	err = errors.Join(
		unix.IoctlIfreq(fd, unix.TUNSETIFF, request),
		unix.IoctlSetInt(fd, unix.TUNSETPERSIST, 1),
		unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4|unix.TUN_F_TSO6),
	)
	if err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("open the TAP device %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// onBridges calls f with the namespace of the bridges, which must exist.
func (l *LAN) onBridges(f func(*space) error) error {
	fd, err := linux.OpenNamespace(l.path(switchName))
	if err != nil {
		return err
	}
	bridges, err := newSpace(fd)
	if err != nil {
		return err
	}
	defer bridges.close()
	return f(bridges)
}

// NeedsDelay reports whether the places reach each other only while [LAN.RunDelay] runs. That is so after Up, if there
// is a delay and the kernel has no netem.
func (l *LAN) NeedsDelay() (needs bool, err error) {
	err = l.onBridges(func(bridges *space) error {
		for _, p := range l.places() {
			atPlace, _ := p.uplink()
			needs = needs || bridges.isTAP(atPlace)
		}
		return nil
	})
	return needs, err
}

// AwaitDelay waits until the places are connected, after [LAN.RunDelay] was started in this or another process.
func (l *LAN) AwaitDelay(ctx context.Context) error {
	return l.onBridges(func(bridges *space) error {
		for _, p := range l.places() {
			if err := bridges.settleUplink(ctx, p); err != nil {
				return err
			}
		}
		return nil
	})
}

// RunDelay passes frames between the places, delayed and in order, until ctx ends. It fails if the LAN is removed.
func (l *LAN) RunDelay(ctx context.Context) error {
	var taps []*os.File // in pairs: at the place, at the internet
	closeAll := func() {
		for _, tap := range taps {
			tap.Close()
		}
	}
	defer closeAll()
	err := l.onBridges(func(bridges *space) error {
		for _, p := range l.places() {
			atPlace, atInternet := p.uplink()
			for _, name := range []string{atPlace, atInternet} {
				tap, err := bridges.openTAP(name)
				if err != nil {
					return err
				}
				taps = append(taps, tap)
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("delay the packets of lab %s: %w", l.cfg.Name, err)
	}

	tasks, running := errgroup.WithContext(ctx)
	defer context.AfterFunc(running, closeAll)()
	for i := 0; i < len(taps); i += 2 {
		tasks.Go(func() error { return copyFrames(taps[i+1], taps[i], l.cfg.Delay/2) })
		tasks.Go(func() error { return copyFrames(taps[i], taps[i+1], 0) })
	}
	if err := tasks.Wait(); err != nil && ctx.Err() == nil {
		return fmt.Errorf("delay the packets of lab %s: %w", l.cfg.Name, err)
	}
	return nil
}

// copyFrames writes each frame when the delay has passed since it was read. It returns the error that ends the reading,
// after the last frame.
func copyFrames(to io.Writer, from io.Reader, delay time.Duration) error {
	type frame struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan frame, maxInFlight)

	var reader errgroup.Group
	reader.Go(func() error {
		defer close(inFlight)
		buf := make([]byte, maxFrame)
		for {
			size, err := from.Read(buf)
			if err != nil {
				return err
			}
			inFlight <- frame{bytes.Clone(buf[:size]), time.Now().Add(delay)}
		}
	})

	for f := range inFlight {
		time.Sleep(time.Until(f.due))
		to.Write(f.data) // a link that is down loses the frame
	}
	return reader.Wait()
}
