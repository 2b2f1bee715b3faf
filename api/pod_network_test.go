package api_test

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack"
)

// TestNetworkRules shows that mistakes in a pod's additional interfaces and routes are reported
// before anything changes.
func TestNetworkRules(t *testing.T) {
	base := api.Fields{
		"spec.containers.app.image":                 api.Str("a"),
		"spec.network.interfaces.storage.attach":    api.Str("br0"),
		"spec.network.interfaces.storage.addresses": api.List("192.0.2.7/24", "2001:db8::7/64"),
		"spec.network.routes.backup.to":             api.Str("198.51.100.0/24"),
		"spec.network.routes.backup.via":            api.Str("192.0.2.1"),
		"spec.network.routes.backup.interface":      api.Str("storage"),
	}
	const (
		links  = "spec.network.interfaces."
		routes = "spec.network.routes."
		at     = links + "storage"
		route  = routes + "backup"
	)
	for _, tt := range []struct{ name, path, value, want string }{
		{"all well", at + ".mtu", "9000", ""},
		{"the pod's own link", links + "eth0.attach", api.Str("br0"), links + "eth0: a pod already has an interface eth0; choose another name"},
		{"a long name", links + "a123456789012345.attach", api.Str("br0"), links + "a123456789012345: the name of an interface has at most 15 characters, but this one has 16"},
		{"no name of a link", at + ".attach", api.Str("br/0"), at + ".attach: \"br/0\" is not a valid name of a link; see `ip link` on the machine"},
		{"the loopback", at + ".attach", api.Str("lo"), at + ".attach: \"lo\" is not a valid name of a link; see `ip link` on the machine"},
		{"a small MTU", at + ".mtu", "1000", at + ".mtu: 1000 is not between 1280 and 65535"},
		{"an address without its prefix", at + ".addresses", api.List("192.0.2.7"), at + `.addresses: "192.0.2.7" is not an address with a prefix length; write one as in 192.0.2.7/24 or 2001:db8::7/64`},
		{"an address twice", links + "b.addresses", api.List("192.0.2.7/32"), at + ".addresses: the pod already has 192.0.2.7, in " + links + "b.addresses"},
		{"a multicast address", at + ".addresses", api.List("192.0.2.7/24", "ff02::1/128"), at + ".addresses: ff02::1 can't be the address of an interface"},
		{"no such interface", route + ".interface", api.Str("storag"), route + `.interface: the pod has no interface "storag"; add it to spec.network.interfaces; did you mean storage?`},
		{"no prefix", route + ".to", api.Str("198.51.100.0"), route + `.to: "198.51.100.0" is not a prefix; write one as in 198.51.100.0/24 or 2001:db8:9::/48`},
		{"bits beyond", route + ".to", api.Str("198.51.100.1/24"), route + ".to: 198.51.100.1/24 has bits beyond its length; did you mean 198.51.100.0/24?"},
		{"the default route", route + ".to", api.Str("0.0.0.0/0"), route + ".to: the IPv4 default route goes through the pod's machine; set spec.network.ipv4: none, or write the prefixes that this interface should reach"},
		{"another family", route + ".via", api.Str("2001:db8::1"), route + ".via: 2001:db8::1 is not of the same family as 198.51.100.0/24"},
		{"unreachable", route + ".via", api.Str("192.0.3.1"), route + ".via: 192.0.3.1 is not in a prefix of interface storage, so it can't be reached there"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := base.Clone()
			f[tt.path] = tt.value
			if tt.path == links+"b.addresses" {
				f[links+"b.attach"] = api.Str("br0")
			}
			got := ""
			for _, p := range builtin.Validate("Pod", f) {
				if got == "" { // the cause comes first; a changed address may also break the route
					got = p.String()
				}
			}
			if got != tt.want {
				t.Errorf("got  %q\nwant %q", got, tt.want)
			}
		})
	}
	f := base.Clone()
	f["spec.network.ipv4"], f[route+".to"] = api.Str(netstack.IPv4None), api.Str("0.0.0.0/0")
	f[routes+"six.to"], f[routes+"six.interface"], f[routes+"six.via"] = api.Str("2001:db8:9::/48"), api.Str("storage"), api.Str("fe80::1")
	if problems := builtin.Validate("Pod", f); len(problems) > 0 {
		t.Errorf("a pod without IPv4 of its own may have its default route elsewhere, and a link-local next hop: %v", problems)
	}
}
