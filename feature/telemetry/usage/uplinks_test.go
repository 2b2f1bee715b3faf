package usage

import (
	"net/netip"
	"testing"
	"time"
)

func TestPrivateNetworkCountsAndTheTotalNeverJumps(t *testing.T) {
	public, private := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("10.0.0.1")
	advertised, searches := public, 0
	u := uplinks{
		defaultLink: func() (string, error) { return "eth0", nil },
		address:     func() *netip.Addr { return &advertised },
		linkWith: func(a netip.Addr, _ string) (string, bool) {
			searches++
			return map[netip.Addr]string{private: "eth1"}[a], true
		},
	}

	for i, c := range []struct {
		address          netip.Addr
		eth0, eth1, want int64
	}{
		{public, 100, 5000, 0},
		{public, 110, 6000, 10},
		{private, 120, 7000, 20},
		{private, 120, 7500, 520},
		{private, 121, 30, 551}, // the link was made again
		{public, 122, 90, 552},
	} {
		advertised = c.address
		links := map[string]Link{"eth0": {c.eth0, c.eth0}, "eth1": {c.eth1, c.eth1}}
		if got := u.count(epoch.Add(time.Duration(i)*time.Hour), links); got != (Link{c.want, c.want}) {
			t.Errorf("reading %d is %v, want %d", i, got, c.want)
		}
	}
	if searches != 3 {
		t.Errorf("three addresses took %d searches", searches)
	}
}

func TestLoopbackIsNoUplink(t *testing.T) {
	if name, found := linkWith(netip.MustParseAddr("127.0.0.1"), "eth0"); name != "" || !found {
		t.Errorf("got %q, %t", name, found)
	}
}
