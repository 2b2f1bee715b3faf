package service

import (
	"cmp"
	"net/netip"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// Values of spec.affinity.
const (
	AffinityNone   = "none"
	AffinityClient = "client"
)

// The loops of a service. They own its fields.
const (
	LoopAddress  = "address"
	LoopExternal = "external"
)

const fieldAlias = "spec.alias"

var table = api.Table{
	Name: "Service", Plural: "services", Namespaced: true, Aliases: []string{"svc"}, Rules: rules,
	Columns: []string{"status.address", "status.external"},
	Doc: "A Service gives the ready pods with certain labels one name: NAME.NAMESPACE.svc.cluster. " +
		"It can also have a stable IPv6 address, whose connections are distributed over these pods. A pod leaves the service " +
		"before a change stops it, and its open connections get a second. The pods of a machine that has not answered " +
		"for 2.5s get connections only if no others can, until 6s after it answers again.",
	Fields: []api.Field{
		{Path: "spec.select.*", Type: api.TypeString,
			Doc: "The value that this label must have on a pod of the service. All labels must match."},
		{Path: "spec.ports.*.port", Type: api.TypePort, Required: true,
			Doc: "The port that clients of the service's address use."},
		{Path: "spec.ports.*.target", Type: api.TypePort, Computed: "the pod's port of the same name, or else the service's port",
			Doc: "The port that the pods listen on."},
		{Path: "spec.ports.*.protocol", Type: api.TypeString, Default: `"tcp"`, Enum: []string{netstack.ProtocolTCP, netstack.ProtocolUDP},
			Doc: "The protocol of the port."},
		{Path: "spec.address", Type: api.TypeBool, Default: "false",
			Doc: "Whether the service has its own address. Without one, its name resolves to the addresses of its pods."},
		{Path: fieldAlias, Type: api.TypeBool, Computed: "false",
			Doc: "Whether the service's address has an IPv4 alias. It leads to the ready pods that have an alias themselves."},
		{Path: "spec.unready", Type: api.TypeBool, Computed: "false",
			Doc: "Whether the name of a service without an address leads to its running pods while none is ready."},
		{Path: FieldNames, Type: api.TypeStrings,
			Doc: "Further names of the service, as in mx.example.com. Services can share one."},
		{Path: FieldPodPrefixes, Type: api.TypeStrings,
			Doc: "Beginnings of names for single pods of a deployment or job. With shop-web-, the name shop-web-1 leads to the first pod."},
		{Path: FieldDomains, Type: api.TypeStrings,
			Doc: "Domains that may follow the service's name and its local names. With backend, the service db is also db.backend."},
		{Path: FieldLinks, Type: api.TypeStrings,
			Doc: "Other namespaces with which this service shares names, as on a network of Docker. With shop/proxy, its pods and " +
				"those of each service in shop find each other by their names without a dot, if both have the domain proxy. With shop " +
				"alone, any common domain counts. A namespace's own names win, and a name that two others offer leads to neither. " +
				"These pods also admit each other, unless Allows refuse that. A link that is new to the namespace takes the " +
				"right to change both."},
		AdmitField(),
		{Path: "spec.pool", Type: api.TypeString,
			Doc: "The Pool from which the service gets its addresses for clients outside the cluster: one IPv4 and one IPv6 address, " +
				"if the pool has both. Pods see a client's address only on the machine that answers, and one of IPv4 behind the " +
				"prefix 64:ff9b:1::."},
		{Path: "spec.affinity", Type: api.TypeString, Default: `"none"`, Enum: []string{AffinityNone, AffinityClient},
			Doc: "With client, all connections of a client go to the same pod until the set of pods changes. With none, they go to any " +
				"pod. Near ones then come first, unless a deployment's ready pods have different specs."},

		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
			Doc: "The service's target."},

		{Path: "status.address", Type: api.TypeString, Owner: LoopAddress,
			Doc: "The service's random IPv6 address. It never changes."},
		{Path: "status.external", Type: api.TypeStrings, Owner: LoopExternal,
			Doc: "The service's addresses for clients outside the cluster, from its pool."},
	},
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: "spec.select", Doc: "The labels that select the service's pods; at least one."},
		{Path: "spec.select.*", Key: api.KeyLabel},
		{Path: "spec.ports", Doc: "The service's ports, by name. Each has an SRV record: _NAME._PROTOCOL.SERVICE.NAMESPACE.svc.cluster."},
		{Path: "spec.ports.*", Key: api.KeyName, Doc: "One port of the service."},
		{Path: "spec.local", Doc: "Further names, which only the pods of the service's namespace know, and those of linked ones."},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the service should reach."},
		{Path: "status", Doc: "The observed state. Each loop writes its own fields."},
	},
}

func rules(_ *api.Catalog, f api.Fields, add api.Report) {
	if len(f.Keys("spec.select")) == 0 {
		add("spec.select", "a service needs at least one label to select its pods")
	}
	CheckAdmit(f, add)
	ports := f.Keys("spec.ports")
	if err := api.CheckName(f.String("spec.pool")); f.Has("spec.pool") && err != nil {
		add("spec.pool", "%v", err)
	}
	if (f.Bool("spec.address") || f.Has("spec.pool")) && len(ports) == 0 {
		add("spec.ports", "a service with an address needs at least one port; name one, as in ports: {http: {port: 80}}")
	}
	if f.Bool(fieldAlias) && !hasAddress(f) {
		add(fieldAlias, "only an address has an alias; set address: true, or leave it out to find the aliases of the pods")
	}
	if f.Bool("spec.unready") && hasAddress(f) {
		add("spec.unready", "an address leads to ready pods only; leave one of the two out, or use the name tasks.NAME")
	}
	localRules(f, add)
	UniquePorts(f, ports, add)
}

// UniquePorts reports ports below spec.ports that have the same number and protocol.
func UniquePorts(f api.Fields, ports []string, add api.Report) {
	type number struct {
		protocol string
		port     int64
	}
	taken := map[number]string{}
	for _, name := range ports {
		at := api.Child("spec.ports", name)
		n := number{f.String(at + ".protocol"), f.Int(at + ".port")}
		n.protocol = cmp.Or(n.protocol, netstack.ProtocolTCP)
		if other, ok := taken[n]; ok {
			add(at+".port", "port %d (%s) is already used by %s", n.port, n.protocol, other)
			continue
		}
		taken[n] = name
	}
}

// Entry returns a service in the form that machines use.
func Entry(o *lifecycle.Object) service.Spec {
	f := o.Fields
	s := service.Spec{Key: o.Key, Select: f.Map("spec.select"), Affinity: f.String("spec.affinity") == AffinityClient}
	for _, name := range f.Keys("spec.ports") {
		at := api.Child("spec.ports", name)
		s.Ports = append(s.Ports, service.Port{
			Name: name, Protocol: f.String(at + ".protocol"),
			Port: uint16(f.Int(at + ".port")), Target: uint16(f.Int(at + ".target")),
		})
	}
	if f.Bool("spec.address") {
		s.Address, _ = netip.ParseAddr(o.Status().String("status.address"))
	}
	s.ID, s.Alias, s.Unready = o.ID, alias.Of(o), f.Bool("spec.unready")
	s.Local, s.Admit = localNames(f), f.Strings(FieldAdmit)
	s.Pool, s.External = PoolOf(o)
	return s
}
