package site

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/secret"
	servicekind "starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// Kind returns the kind Site. Every machine watches all sites, as it does services. It also serves
// the working routes of a site that is not ready.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table: table,
		Targets: []lifecycle.Target{
			{Name: api.TargetReady, Goal: true, Requires: []string{"routes", "certificate", "external"},
				Doc: "Every machine serves the site, it has its certificate and addresses, and the services of its routes exist."},
		},
		Loops:     []lifecycle.Loop{sites()},
		Exclusive: exclusive,
		Sharing: "give each site its own spec.hosts, as in hosts: [shop.example.com], or add a path to spec.routes of that site; " +
			"to replace a site that comes from a Compose file, apply yours together with that file",
		Derive:    derive,
		Explainer: explainer(),
		Admission: lifecycle.Admission{CheckValue: checkPEM, Privilege: privilege, Warn: warn},
		Sources:   sources,
		Uses:      uses,
	}
}

// sites checks that a site gets the requests for its hosts and that its ports exist, keeps its DNS records, and orders its certificate.
func sites() lifecycle.Loop {
	external := servicekind.PoolStep(table.Name)
	external.If = []string{fieldPool, "pooled"}
	return lifecycle.Loop{
		Name: LoopSites,
		Steps: []lifecycle.Step{{
			Name:     "routes",
			Where:    lifecycle.OnExecutor,
			Reads:    []string{"spec.to", "spec.split", "spec.routes", "spec.hosts", "routed", "taken", "uncertified"},
			Consults: []string{"Deployment", "Service", "Site"},
			Timeout:  5 * time.Second,
			Decide:   checkRoutes,
		}, entrances(), records(), certificate(), external},
	}
}

// served returns the hosts whose requests a site wants.
func served(f api.Fields) []string {
	if IsInternal(f) {
		return nil
	}
	if hosts := f.Strings("spec.hosts"); len(hosts) > 0 {
		return hosts
	}
	return []string{"any other host"}
}

// exclusive returns a site's hosts, and the default certificate if it has that.
func exclusive(f api.Fields) []string {
	if f.Bool(fieldDefault) {
		return append(shownHosts(f), "tls.default, which only one site can have,")
	}
	return shownHosts(f)
}

// end is a port that receives requests.
type end struct{ name, port string }

// field returns the path of the derived field for the port.
func (e end) field() string { return api.Join("routed", e.name, e.port) }

// ends returns the ports that receive requests of a site. It omits those with a share of 0.
func ends(f api.Fields) (list []end) {
	for _, r := range Routes(f) {
		for _, name := range slices.Sorted(maps.Keys(r.Weights)) {
			if r.Weights[name] > 0 {
				list = append(list, end{name, r.Port})
			}
		}
	}
	return list
}

// derive adds a field "routed.NAME.PORT" for each port that does not exist. The value is an empty
// list if there is neither a service nor a deployment of this name. Otherwise it is the key of that
// object and its TCP ports. It also adds a field "taken.HOST" for each host of which another site gets
// the requests, with the key of that site, and a field "uncertified" if its secret lacks the certificate.
// With acme, the field "ordered" changes with the certificate.
func derive(o *lifecycle.Object, v lifecycle.Cluster) api.Fields {
	fields := api.Fields{}
	maps.Copy(fields, servicekind.DerivePool(o, v))
	if MaintenanceOf(v, o) != nil {
		fields[derivedMaintenance] = "true"
	}
	if o.Select(fieldExternal).Has(fieldExternal) {
		fields["pooled"] = "true" // so that the step gives the addresses back after spec.pool was removed
	}
	if key := secret.Key(o.Key.Namespace, o.Fields.String("spec.tls.secret")); key.Name != "" {
		if s, ok := v.Object(key); !ok || s.Deleted || !s.Fields.Has(CertificateField) {
			fields["uncertified"] = api.Str(key.String())
		}
	}
	if o.Fields.Has("spec.tls.acme.email") {
		if s, ok := v.Object(Secret(o.Key, o.Fields)); ok && !s.Deleted && s.Fields.Has(CertificateField) {
			fields["ordered"] = s.Fields[CertificateField]
		}
	}
	deriveTaken(o, v, fields)
	deriveEntrances(o, v, fields)
	for _, e := range ends(o.Fields) {
		key, ports := portsOf(v, o.Key.Namespace, e.name, e.port)
		if key == "" {
			fields[e.field()] = api.List()
		} else if !slices.ContainsFunc(ports, func(p service.Port) bool { return p.Is(e.port) }) {
			list := []string{key}
			for _, p := range ports {
				list = append(list, fmt.Sprintf("%s (%d)", p.Name, p.Port))
			}
			fields[e.field()] = api.List(list...)
		}
	}
	return fields
}

// portsOf returns the TCP ports behind a name, and the key of the service or deployment that has it.
func portsOf(v lifecycle.Cluster, namespace, name, asked string) (key string, ports []service.Port) {
	for _, kind := range []struct {
		name  string
		entry func(*lifecycle.Object) service.Spec
	}{{"Service", servicekind.Entry}, {"Deployment", deployment.Entry}} {
		o, ok := v.Object(api.Key{Kind: kind.name, Namespace: namespace, Name: name})
		if ok && !o.Deleted {
			all := service.Service{Spec: kind.entry(o)}.ForSite(asked).Ports
			ports = slices.DeleteFunc(all, func(p service.Port) bool { return p.Protocol != netstack.ProtocolTCP })
			return o.Key.String(), ports
		}
	}
	return "", nil
}

func checkRoutes(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	for _, h := range in.Fields.Keys("taken") {
		return nil, &lifecycle.Error{Code: api.HostTaken, Wait: true, Message: fmt.Sprintf("requests for %s go to %s, which names this host, too", h, in.Fields.String(api.Child("taken", h)))}
	}
	if key := in.Fields.String("uncertified"); key != "" {
		return nil, &lifecycle.Error{Code: api.ValueMissing, Wait: true, Message: "the site's certificate is the value pem of " + key + ", which does not exist"}
	}
	for _, end := range ends(in.Fields) {
		there, wrong := in.Fields[end.field()]
		if !wrong {
			continue
		}
		e := &lifecycle.Error{Code: api.ServiceMissing, Wait: true}
		if found := (api.Fields{"": there}).Strings(""); len(found) > 0 {
			e.Message = fmt.Sprintf("the site uses port %s of %s, which does not exist; %s", end.port, found[0], portList(found[1:]))
			return nil, e
		}
		e.Message = fmt.Sprintf("the site uses %s, but there is no deployment or service of this name", end.name)
		missing := api.Key{Kind: "Deployment", Namespace: in.Key.Namespace, Name: end.name}
		if near := v.Nearest(missing.String(), ""); near != "" {
			e.Message += "; the nearest that exists is " + near
		}
		return nil, e
	}
	return lifecycle.Outputs{}, nil
}

func portList(ports []string) string {
	if len(ports) == 0 {
		return "it has no TCP ports"
	}
	return "its TCP ports are " + strings.Join(ports, ", ")
}
