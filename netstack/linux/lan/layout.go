package lan

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// DefaultPlaces is a layout of one rented machine and two homes with one machine each.
const DefaultPlaces = "rented,home,home"

// maxPlaced is the maximum number of machines in places. A machine's number must fit the DSCP field; see stamp.
const maxPlaced = 63

// The kinds of places.
const (
	rented = "rented" // machines have public addresses on their links
	cloud  = "cloud"  // machines have private addresses, and a router maps a public address to each
	home   = "home"   // machines have private addresses, and share the public address of a masquerading router
)

// The ranges of addresses. All homes have the same private range, and so have all clouds.
var (
	publicRange = netip.MustParsePrefix("203.0.113.0/24")
	homeRange   = netip.MustParsePrefix("192.168.1.0/24")
	cloudRange  = netip.MustParsePrefix("10.0.0.0/24")
)

// The last bytes of addresses. The public address of a rented or cloud machine ends with the machine's number.
const (
	routerHost  = 1   // a router, in its private range
	firstHost   = 11  // the first machine, in a private range
	firstHome   = 101 // the lowest public address of a home
	gatewayHost = 254 // the internet's gateway
)

// host returns the address in the range that ends with the given byte.
func host(network netip.Prefix, last int) netip.Prefix {
	four := network.Addr().As4()
	four[3] = byte(last)
	return netip.PrefixFrom(netip.AddrFrom4(four), network.Bits())
}

// place is a group of machines without delay between them.
type place struct {
	kind        string
	name        string // the kind and a count, as in "home2"; also the name of its router's namespace
	index       int    // position in the layout, from 0
	first, last int    // the numbers of its machines
}

// layout lists the places of a lab. A plain LAN has none.
type layout []place

// parseLayout reads the syntax of [Config.Places].
func parseLayout(text string) (layout, error) {
	if text == "" {
		return nil, nil
	}

	var places layout
	ofKind := map[string]int{}
	for entry := range strings.SplitSeq(text, ",") {
		kind, number, counted := strings.Cut(entry, ":")
		if kind != rented && kind != cloud && kind != home {
			return nil, fmt.Errorf("places %q: %q is no kind of place; list rented, cloud or home, as in rented,home:2,home", text, kind)
		}
		if !counted {
			number = "1"
		}
		count, err := strconv.Atoi(number)
		if err != nil || count < 1 {
			return nil, fmt.Errorf("places %q: %q is no number of machines; write 1 or more, as in %s:2", text, number, kind)
		}
		before := places.machines()
		if count > maxPlaced-before {
			return nil, fmt.Errorf("places %q: too many machines; a lab with places has at most %d", text, maxPlaced)
		}

		ofKind[kind]++
		name := kind + strconv.Itoa(ofKind[kind])
		places = append(places, place{kind: kind, name: name, index: len(places), first: before + 1, last: before + count})
	}
	if places[0].kind == home {
		return nil, fmt.Errorf("places %q: the others join through the first machine, and can't dial a home; begin with rented or cloud", text)
	}
	return places, nil
}

// machines returns the number of machines in all places.
func (places layout) machines() int {
	if len(places) == 0 {
		return 0
	}
	return places[len(places)-1].last
}

// of returns the place of machine n.
func (places layout) of(n int) (place, bool) {
	for _, p := range places {
		if p.first <= n && n <= p.last {
			return p, true
		}
	}
	return place{}, false
}

// private returns the range behind the router of a home or cloud.
func (p place) private() netip.Prefix {
	if p.kind == cloud {
		return cloudRange
	}
	return homeRange
}

// addresses returns the address on the link of machine n, and the next hop of its default route.
func (p place) addresses(n int) (own netip.Prefix, gateway netip.Addr) {
	if p.kind == rented {
		return host(publicRange, n), host(publicRange, gatewayHost).Addr()
	}
	return host(p.private(), firstHost+n-p.first), host(p.private(), routerHost).Addr()
}

// outerBridge returns the name of the place's part of the internet.
func (p place) outerBridge() string { return p.name + "-out" }

// machineBridge returns the name of the bridge that the place's machines are plugged into.
func (p place) machineBridge() string {
	if p.kind == rented {
		return p.outerBridge()
	}
	return p.name + "-in"
}

// uplink returns the names of the two links that connect the outer bridge to the internet's.
func (p place) uplink() (atPlace, atInternet string) { return p.name + "-up", p.name + "-down" }
