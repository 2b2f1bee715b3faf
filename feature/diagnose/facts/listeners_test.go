package facts

import (
	"net/netip"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules/network"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

func TestAClosedPortIsAHarmOnlyIfSomethingCallsIt(t *testing.T) {
	key := func(kind string) api.Key { return api.Key{Kind: kind, Namespace: "default", Name: "web"} }
	p := service.Pod{
		Key: key("Pod"), Parent: "deployment/web", Serving: true, Ports: map[string]uint16{"http": 80}, Address: netip.MustParseAddr("fd00::1"),
	}
	ports := []service.Port{{Name: "http", Protocol: "tcp", Port: 80}}
	own := service.Spec{Key: key("Deployment"), Parent: p.Parent, Ports: ports}
	front := service.Spec{Key: key("Service"), Ports: ports, Address: netip.MustParseAddr("fd00::2")}
	served := []sites.Site{{Key: key("Site"), Routes: []sites.Route{{Port: "http", Backends: []sites.Backend{{Service: "web", Weight: 1}}}}}}
	listens := func(protocol, at string) sockets {
		return sockets{{At: netip.MustParseAddrPort(at), Protocol: protocol}}
	}
	hostPort := api.Fields{"spec.containers.app.ports.http": "80", "spec.containers.app.hostPorts.http": "8000"}
	resets := []policy.Attempt{{To: p.Address, Port: policy.Port{Port: 80}, Repeated: true}}

	for name, c := range map[string]struct {
		spec   service.Spec
		served []sites.Site
		fields api.Fields
		resets []policy.Attempt
		open   sockets
		want   string
	}{
		"nothing":          {spec: own, want: "notice PortClosed"},
		"a site":           {spec: own, served: served, want: "critical PortClosed"},
		"a Service":        {spec: front, want: "critical PortClosed"},
		"a host port":      {spec: own, fields: hostPort, want: "critical PortClosed"},
		"a client":         {spec: own, resets: resets, want: "critical PortClosed"},
		"it is open":       {spec: front, open: listens("tcp", "[::]:80")},
		"only for IPv4":    {spec: front, open: listens("tcp", "0.0.0.0:80"), want: "critical PortUnreachable"},
		"only on loopback": {spec: front, open: listens("tcp", "[::1]:80"), want: "critical PortUnreachable"},
		"only for UDP":     {spec: front, open: listens("udp", "[::]:80"), want: "warning TargetClosed"},
		"UDP by its name":  {spec: own, open: listens("udp", "[::]:80")},
	} {
		n := Network{Directory: service.NewDirectory(), Proxy: fixedProxy{sites: c.served}}
		n.Directory.Update(service.Change{Pods: []service.Pod{p}, Services: []service.Spec{c.spec}})

		got := ""
		called := n.calledPorts(p, c.fields, c.resets, routedPortsOf(n.Proxy.Sites()))
		for _, f := range network.PortsRules.Judge(n.portsOf(p, c.fields, c.open, called)) {
			got += f.Severity.String() + " " + f.Code
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
