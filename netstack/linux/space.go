package linux

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
)

// space is an open network namespace, with a socket to read and change it. Its methods may be
// called concurrently.
type space struct {
	fd int
	nl *netlink.Handle
	// writes counts the changes made in the kernel.
	writes *atomic.Int64
}

// newSpace returns a space for the namespace open at fd. Its close method closes fd.
func newSpace(fd int, writes *atomic.Int64) (*space, error) {
	nl, err := netlink.NewHandleAt(netns.NsHandle(fd), unix.NETLINK_ROUTE)
	if err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}
	// With strict checks, the kernel filters its lists by link and protocol.
	if err := nl.SetStrictCheck(true); err != nil {
		nl.Close()
		unix.Close(fd)
		return nil, fmt.Errorf("set up the netlink socket (Linux 4.20 or later is needed): %w", err)
	}
	return &space{fd: fd, nl: nl, writes: writes}, nil
}

func (s *space) close() {
	s.nl.Close()
	unix.Close(s.fd)
}

// wrote counts a change, or adds the name of the changed object to the error.
func (s *space) wrote(err error, what fmt.Stringer) error {
	if err != nil {
		return fmt.Errorf("set %q: %w", what, err)
	}
	s.writes.Add(1)
	return nil
}

// named is the name of a changed object that is not part of a plan.
type named string

func (n named) String() string { return string(n) }

func sysctlPath(key string) string { return "/proc/sys/" + key }

// setSysctls writes the settings that differ. /proc/sys shows the settings of the namespace of the
// thread that opens it.
func (s *space) setSysctls(want []netstack.Sysctl) error {
	return Within(s.fd, func() error {
		for _, w := range want {
			if err := s.setSysctl(w); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *space) setSysctl(w netstack.Sysctl) error {
	have, err := os.ReadFile(sysctlPath(w.Key))
	if err != nil {
		return fmt.Errorf("read %q: %w", w, err)
	}
	if strings.TrimSpace(string(have)) == w.Value {
		return nil
	}
	return s.wrote(os.WriteFile(sysctlPath(w.Key), []byte(w.Value), 0o644), w)
}

// disableIPv6 returns the key of the setting that turns IPv6 off on a link, or on "all".
func disableIPv6(link string) string { return "net/ipv6/conf/" + link + "/disable_ipv6" }

// isIPv6Disabled reports whether IPv6 is turned off on a link, or on "all".
func (s *space) isIPv6Disabled(link string) bool {
	key := disableIPv6(link)
	return s.sysctls([]string{key})[key] == "1"
}

// cachedIPv6Check returns a function like isIPv6Disabled that reads the setting of each link once.
func (s *space) cachedIPv6Check() func(link string) bool {
	known := map[string]bool{}
	return func(link string) bool {
		if _, ok := known[link]; !ok {
			known[link] = s.isIPv6Disabled(link)
		}
		return known[link]
	}
}

// hasIPv6 reports whether the kernel supports IPv6.
func (s *space) hasIPv6() bool {
	key := disableIPv6("all")
	_, ok := s.sysctls([]string{key})[key]
	return ok
}

// sysctls returns the values of settings. It omits those that can't be read.
func (s *space) sysctls(keys []string) map[string]string {
	values := map[string]string{}
	_ = Within(s.fd, func() error {
		for _, k := range keys {
			if b, err := os.ReadFile(sysctlPath(k)); err == nil {
				values[k] = strings.TrimSpace(string(b))
			}
		}
		return nil
	})
	return values
}
