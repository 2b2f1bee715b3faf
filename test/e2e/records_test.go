//go:build system

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"testing"

	"starling.dev/starling/sched"
	"starling.dev/starling/test/dnstest"
)

// m1 has its public address on its link, and m2 and m3 are seen at theirs.
func TestRecordsFollowTheMachines(t *testing.T) {
	c := inPlaces(t, "rented,cloud,home", 0)
	zone := knotForAll(t, c)
	awaitRecords := func(machines ...int) { c.awaitRecords(t, zone, machines) }

	name := "shop" // of a site that m1 executes
	for sched.Executor("site/"+name, []string{"m1", "m2", "m3"}) != "m1" {
		name += "s"
	}
	spec := func(key, adopt string) string {
		return fmt.Sprintf(`{kind: Secret, name: dns, spec: {values: {keyName: %q, key: %q}}}
---
{kind: Site, name: %s, spec: {hosts: [shop.test], redirects: {all: {path: /, to: "https://example.com"}},
  dns: {provider: rfc2136, secret: dns, server: "127.0.0.1:5353", ttl: 2s, adopt: [%s]}}}`, dnstest.KeyName, key, name, adopt)
	}

	c.apply(t, 1, "alice", spec(dnstest.Key, ""))
	c.awaitText(t, 2, "site/"+name, whyOnly(`leaves the DNS records of shop.test for 192.0.2.9 alone.*add \[192.0.2.9\] to dns.adopt`))
	c.apply(t, 1, "alice", spec(dnstest.Key, "192.0.2.9"))
	awaitRecords(1, 2, 3)

	_, err := c.lab.Renumber(3)
	check(t, err)
	awaitRecords(1, 2, 3)

	c.must(t, 1, "machine", "drain", "m2")
	c.must(t, 3, "wait", "machine/m2", "--for", "drained")
	if got := zone.Addresses(t, "shop.test"); slices.Contains(got, c.public(t, 2).String()) {
		t.Errorf("m2 is drained, and the records are %v", got)
	}
	c.must(t, 1, "machine", "resume", "m2")
	awaitRecords(1, 2, 3)

	// The executor is cut off. An edit makes it try to write.
	check(t, c.lab.Partition([][]int{{1}, {2, 3}}))
	awaitRecords(2, 3)
	c.apply(t, 1, "alice", spec(dnstest.Key, ""))
	c.awaitText(t, 1, "site/"+name, whyOnly(`can't keep its DNS records from m1: .*majority`))
	awaitRecords(2, 3)
	check(t, c.lab.Heal())
	awaitRecords(1, 2, 3)

	c.apply(t, 1, "alice", spec("d3Jvbmc=", ""))
	c.must(t, 1, "machine", "drain", "m3")
	c.awaitText(t, 2, "machine/m3", whyOnly(`^blocked: .*can't take the machine out of its DNS records.*--ignore-dns m3`))
	c.awaitText(t, 2, "site/"+name, whyOnly(`can't keep its DNS records.*BADSIG`))
	c.must(t, 1, "machine", "drain", "m3", "--ignore-dns")
	c.must(t, 2, "wait", "machine/m3", "--for", "drained")
	c.apply(t, 1, "alice", spec(dnstest.Key, ""))
	awaitRecords(1, 2)

	check(t, c.lab.Kill(t.Context(), 1))
	awaitRecords(2)
	at := netip.AddrPortFrom(netip.MustParseAddr(zone.Addresses(t, "shop.test")[0]), 80)
	visitor := clientAt(func(f func() error) error { return c.lab.Within(3, f) }, at)
	visitor.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	until(t, "a visitor reaches the site", func() bool {
		answer, err := visitor.Get("http://shop.test/")
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusTemporaryRedirect
	})
}

// knotForAll starts a server for shop.test, which each machine reaches at 127.0.0.1:5353. So both sides of a partition could write.
func knotForAll(t *testing.T, c *cluster) dnstest.Server {
	zone := dnstest.Start(t, map[string]string{"shop.test": "@ 2 A 192.0.2.9"}) // a drain also waits for this TTL
	for n := 1; n <= 3; n++ {
		check(t, c.lab.Within(n, func() error {
			l, err := net.Listen("tcp", "127.0.0.1:5353")
			if err == nil {
				relayFrom(t, l, func(f func() error) error { return f() }, string(zone))
			}
			return err
		}))
	}
	return zone
}

// awaitRecords waits until shop.test leads to exactly some machines. It must never be without records.
func (c *cluster) awaitRecords(t *testing.T, zone dnstest.Server, machines []int) {
	t.Helper()
	var want []string
	for _, n := range machines {
		want = append(want, c.public(t, n).String())
	}
	slices.Sort(want)
	until(t, fmt.Sprint("the records are ", want), func() bool {
		got := zone.Addresses(t, "shop.test")
		if len(got) == 0 {
			t.Fatal("the host has no records")
		}
		return slices.Equal(got, want)
	})
}
