package gossip

import (
	"net/netip"
	"testing"
)

func TestOnlyAMachinesOwnAddressIsPinged(t *testing.T) {
	private, here, there := netip.MustParseAddr("192.168.1.2"), netip.MustParseAddr("203.0.113.1"), netip.MustParseAddr("203.0.113.2")
	m := &Membership{}
	m.outside.Addr, m.where = here, netip.MustParseAddrPort("192.168.1.3:7946")
	for name, c := range map[string]struct{ seen, dialed, want netip.Addr }{
		"without a NAT":                   {want: private},
		"in this home":                    {seen: here, want: private},
		"in a home with the same range":   {seen: there},
		"behind a forwarded port":         {seen: there, dialed: there},
		"through this home's router":      {seen: here, dialed: here},
		"at the address of this machine":  {dialed: m.where.Addr()},
		"on a private network of a cloud": {seen: there, dialed: private, want: private},
	} {
		member := Member{Addr: netip.AddrPortFrom(private, 7946), Seen: c.seen, Dialable: true}
		if got := PingAddr(m, member, c.dialed); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
