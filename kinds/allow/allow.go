package allow

import (
	"cmp"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/policy"
)

// AnyNamespace matches every namespace in an Allow.
const AnyNamespace = "*"

// Kind returns the kind Allow. It has no steps: every machine watches the objects, as it does
// services.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table:   table,
		Targets: []lifecycle.Target{{Name: api.TargetReady, Goal: true, Doc: "Every machine that has received the Allow enforces it."}},

		Explainer: explainer(),
	}
}

var table = api.Table{
	Name: "Allow", Plural: "allows", Namespaced: true, Aliases: []string{"networkpolicy", "networkpolicies", "netpol"}, Rules: rules,
	Doc: "An Allow permits connections between pods. As soon as a namespace has one, its pods can only open and accept connections " +
		"that an Allow of the namespace permits, or accept those that `admit` names. The other namespace must admit a connection, " +
		"too, by an Allow or by `admit`. " +
		"This includes clients outside the cluster, even through a host port, a Pool, or a Site on another machine: " +
		"only `from: {namespace: \"*\"}` admits them. " +
		"Pods can always use DNS, and their own machine can connect to them. " +
		"An Allow with `to.outside` is different: it limits where its pods can connect outside the cluster, and closes " +
		"nothing else. Even without an Allow, a pod sends only from its own addresses, and can't reach the peers' ports 7946 " +
		"and 7947 at the addresses that the cluster knows.",
	Fields: []api.Field{
		{Path: "spec.from.labels.*", Type: api.TypeString,
			Doc: "The value that this label must have on the connecting pod."},
		{Path: "spec.from.namespace", Type: api.TypeString, Computed: "the namespace of the Allow",
			Doc: "The namespace of the connecting pods, or * for all. Without labels, * also includes clients outside the cluster."},
		{Path: "spec.to.labels.*", Type: api.TypeString,
			Doc: "The value that this label must have on the destination pod."},
		{Path: "spec.to.namespace", Type: api.TypeString, Computed: "the namespace of the Allow",
			Doc: "The namespace of the destination pods, or * for all."},
		{Path: fieldOutside, Type: api.TypeStrings,
			Doc: "Addresses and ranges outside the cluster, in place of pods, as in [203.0.113.0/24, \"2001:db8::/32\"], or [] for none. " +
				"The connecting pods then reach only what such Allows name. The machines and their LAN are outside, too. IPv4 hosts " +
				"need an IPv4 range, even with ipv4: clat."},
		{Path: fieldExcept, Type: api.TypeStrings,
			Doc: "Addresses and ranges within outside that this Allow does not permit. Another Allow still can."},
		{Path: "spec.ports.*.port", Type: api.TypePort, Required: true,
			Doc: "The port that the destination listens on."},
		{Path: "spec.ports.*.lastPort", Type: api.TypePort, Computed: "the same as port",
			Doc: "The last port of a range that begins at port."},
		{Path: "spec.ports.*.protocol", Type: api.TypeString, Default: `"tcp"`, Enum: []string{netstack.ProtocolTCP, netstack.ProtocolUDP},
			Doc: "The protocol of the port."},

		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
			Doc: "The Allow's target."},
	},
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: "spec.from", Doc: "The connecting pods. By default, all pods of the namespace."},
		{Path: "spec.from.labels", Doc: "Labels that a pod must have. All of them must match."},
		{Path: "spec.from.labels.*", Key: api.KeyLabel},
		{Path: "spec.to", Doc: "The destination: pods, or addresses outside the cluster. By default, all pods of the namespace."},
		{Path: "spec.to.labels", Doc: "Labels that a pod must have. All of them must match."},
		{Path: "spec.to.labels.*", Key: api.KeyLabel},
		{Path: "spec.ports", Doc: "The open ports, by name. By default, all ports and protocols."},
		{Path: "spec.ports.*", Key: api.KeyName, Doc: "One open port, or a range."},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the Allow should reach."},
	},
}

func rules(_ *api.Catalog, f api.Fields, add api.Report) {
	for _, path := range []string{"spec.from.namespace", "spec.to.namespace"} {
		if s := f.String(path); f.Has(path) && s != AnyNamespace {
			if err := api.CheckName(s); err != nil {
				add(path, "%v", err)
			}
		}
	}
	outsideRules(f, add)
	service.UniquePorts(f, f.Keys("spec.ports"), add)

	for _, name := range f.Keys("spec.ports") {
		at := api.Child("spec.ports", name)
		if first, last := f.Int(at+".port"), f.Int(at+".lastPort"); f.Has(at+".lastPort") && last < first {
			add(at+".lastPort", "%d is below the first port, %d; swap them", last, first)
		}
	}
}

// Entry returns an Allow in the form that machines enforce.
func Entry(o *lifecycle.Object) policy.Allow {
	a := policy.Allow{Key: o.Key, From: allowSide(o, "spec.from"), To: allowSide(o, "spec.to"), Outside: outsideOf(o)}
	for _, name := range o.Fields.Keys("spec.ports") {
		at := api.Child("spec.ports", name)
		protocol, first := o.Fields.String(at+".protocol"), o.Fields.Int(at+".port")
		last := max(first, o.Fields.Int(at+".lastPort"))

		for number := first; number <= last; number++ {
			a.Ports = append(a.Ports, policy.Port{Protocol: protocol, Port: uint16(number)})
		}
	}

	slices.SortFunc(a.Ports, policy.Port.Compare) // once here, so that the sort of each plan has nothing to do
	a.Ports = slices.Compact(a.Ports)             // ranges may overlap
	return a
}

func allowSide(o *lifecycle.Object, at string) policy.Side {
	side := policy.Side{Namespace: cmp.Or(o.Fields.String(at+".namespace"), o.Key.Namespace), Labels: map[string]string{}}
	for _, k := range o.Fields.Keys(at + ".labels") {
		side.Labels[k] = o.Fields.String(api.Child(at+".labels", k))
	}
	return side
}
