package pool

import (
	"net/netip"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Kind returns the kind Pool. It has no steps: every machine watches the objects, as it does
// services.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table:   table,
		Targets: []lifecycle.Target{{Name: api.TargetReady, Goal: true, Doc: "Services can get addresses from the pool."}},

		Explainer: explainer(),
	}
}

var table = api.Table{
	Name: "Pool", Plural: "pools", Aliases: []string{"ipaddresspool"}, Rules: rules,
	Columns: []string{"spec.prefixes"},
	Doc: "A Pool is a set of free IPv6 and IPv4 addresses of the machines' LAN. Services get addresses from it for clients outside the cluster. " +
		"One machine at a time answers for each address. If it fails, another takes over within seconds. A machine does not " +
		"take an address for which another computer answers within 150ms, and `peer doctor` names that computer. Later " +
		"conflicts go unnoticed. After a drain or a resume, the previous machine keeps an address for up to 2m, while a TCP " +
		"connection to it lasts longer than a second and has not been silent for 30s.",
	Fields: []api.Field{
		{Path: "spec.prefixes", Type: api.TypeStrings, Required: true,
			Doc: "The addresses, as IPv4 or IPv6 prefixes: [192.0.2.16/28, \"2001:db8::10/124\"]. No other host on the LAN may use them."},
		{Path: "spec.require.*", Type: api.TypeString,
			Doc: "The value that this label must have on a machine that answers for the pool's addresses."},

		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
			Doc: "The pool's target."},
	},
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: "spec.require", Doc: "Labels that a machine must have to answer for the pool's addresses. By default, all machines may. " +
			"The label node.hostname is a machine's name."},
		{Path: "spec.require.*", Key: api.KeyLabel},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the pool should reach."},
	},
}

func rules(_ *api.Catalog, f api.Fields, add api.Report) {
	list := f.Strings("spec.prefixes")
	if f.Has("spec.prefixes") && len(list) == 0 {
		add("spec.prefixes", "the list is empty; write at least one prefix, as in 192.0.2.16/28")
	}
	for _, s := range list {
		p, err := netip.ParsePrefix(s)
		switch {
		case err != nil:
			add("spec.prefixes", "%q is not a prefix; write one as in 192.0.2.16/28 or 2001:db8::10/124", s)
		case p.Masked() != p:
			add("spec.prefixes", "%s has bits beyond its length; did you mean %s?", s, p.Masked())
		case p.Addr().IsMulticast() || p.Addr().IsLinkLocalUnicast() || p.Addr().IsLoopback():
			add("spec.prefixes", "clients on a LAN can't reach addresses in %s", s)
		}
	}
}
