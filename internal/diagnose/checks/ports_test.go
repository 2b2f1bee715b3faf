package checks

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/service"
)

// machine returns a machine with one ready pod that declares some ports and listens at some addresses.
func machine(ports map[string]uint16, services []service.Spec, addresses ...string) Pods {
	d := service.NewDirectory()
	d.Update(service.Change{Services: services, Pods: []service.Pod{{
		Key: api.Key{Kind: "Pod", Namespace: "default", Name: "web"}, Machine: "m1", Serving: true, Ports: ports,
		Labels: map[string]string{"app": "web"}, Address: netip.MustParseAddr("fd00::1"),
	}}})
	return Pods{
		Directory: d, Self: "m1", Settled: func(string) bool { return true },
		Listening: func(string, bool) (list []linux.Listener, _ error) {
			for _, at := range addresses {
				list = append(list, linux.Listener{At: netip.MustParseAddrPort(at), Protocol: "tcp"})
			}
			return list, nil
		},
	}
}

func expect(t *testing.T, c Pods, want ...string) {
	t.Helper()
	var got []string
	for _, f := range c.Ports() {
		got = append(got, f.GetSeverity()+" "+f.GetWhat()+": "+f.GetRule())
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// A port is reported if nothing listens there, or if the program accepts no IPv6 from other pods.
func TestPortsThatAcceptNothing(t *testing.T) {
	expect(t, machine(map[string]uint16{"a": 80, "b": 81, "c": 82, "d": 83, "e": 84}, nil,
		"0.0.0.0:80", "[::]:81", "127.0.0.1:82", "[::1]:82", "0.0.0.0:83", "[fd00::1]:83"),
		"warning pod/web: port a (80) listens on 0.0.0.0 only, so it can't be reached at the pod's IPv6 address",
		"warning pod/web: port c (82) listens on 127.0.0.1 and ::1 only, so it can't be reached at the pod's IPv6 address",
		"warning pod/web: nothing listens on port e (84); the pod listens on 80, 81, 83")
}

func TestUDPSocketsAreReadOnlyIfTCPLeavesAPortClosed(t *testing.T) {
	for protocol, want := range map[string][]bool{"tcp": {false}, "udp": {false, true}} {
		var asked []bool
		c := machine(map[string]uint16{"dns": 53}, nil)
		c.Listening = func(_ string, withUDP bool) ([]linux.Listener, error) {
			asked = append(asked, withUDP)
			if protocol == "udp" && !withUDP {
				return nil, nil
			}
			return []linux.Listener{{At: netip.MustParseAddrPort("[::]:53"), Protocol: protocol}}, nil
		}

		expect(t, c)
		if !slices.Equal(asked, want) {
			t.Errorf("a pod that listens for %s: UDP was asked for %v, want %v", protocol, asked, want)
		}
	}
}

func TestPodWithoutAnyOpenPortIsCriticalOnceItHasSettled(t *testing.T) {
	c := machine(map[string]uint16{"http": 80}, nil, "[::]:8080")
	expect(t, c, "critical pod/web: nothing listens on port http (80); the pod listens on 8080")

	c.Settled = func(string) bool { return false }
	expect(t, c)
}

func TestServiceThatLeadsToAClosedPort(t *testing.T) {
	spec := func(target uint16) []service.Spec {
		return []service.Spec{{
			Key: api.Key{Kind: "Service", Namespace: "default", Name: "front"}, Select: map[string]string{"app": "web"},
			Ports: []service.Port{{Name: "web", Protocol: "tcp", Port: 80, Target: target}},
		}}
	}
	expect(t, machine(nil, spec(8080), "[::]:8080"))
	expect(t, machine(nil, spec(0), "[::]:8080"),
		"warning service/front: its port web (80) leads to port 80 of pod/web, where nothing listens; the pod listens on 8080")

	wide := machine(nil, spec(0), "[::]:8080")
	wide.Directory.Update(service.Change{Pods: []service.Pod{{
		Key: api.Key{Kind: "Pod", Namespace: "default", Name: "other"}, Machine: "m2", Serving: true,
		Labels: map[string]string{"app": "web"}, Address: netip.MustParseAddr("fd00::2"),
	}}})
	if got := wide.Ports(); len(got) != 1 || got[0].GetSeverity() != "warning" || !strings.Contains(got[0].GetRemedy(), "narrow") {
		t.Errorf("with a pod of another workload: %v", got)
	}
}

func TestPodWhosePortHasAnotherName(t *testing.T) {
	c := machine(map[string]uint16{"web": 8080}, []service.Spec{{
		Key: api.Key{Kind: "Service", Namespace: "default", Name: "front"}, Select: map[string]string{"app": "web"},
		Ports: []service.Port{{Name: "http", Protocol: "tcp", Port: 80}},
	}}, "[::]:8080")
	const want = "warning: service/front: its port http (80) leads to port 80 of pod/web, where nothing listens; the pod listens on 8080. " +
		"Give the port of pod/web the name http (it has web), or set the service's spec.ports.http.target."
	reads(t, c.Ports(), want)

	c.Directory.Update(service.Change{Pods: []service.Pod{{
		Key: api.Key{Kind: "Pod", Namespace: "default", Name: "other"}, Machine: "m2", Serving: true,
		Labels: map[string]string{"app": "web"}, Address: netip.MustParseAddr("fd00::2"),
	}}})
	reads(t, c.Ports(), want+" The service also selects pods of other workloads. If it is not meant for pod/web, narrow its spec.select.")
}

func TestServiceWithTheWrongProtocol(t *testing.T) {
	udp, tcp := service.Port{Name: "dns", Protocol: "udp", Port: 53}, service.Port{Name: "big", Protocol: "tcp", Port: 53}
	with := func(address netip.Addr, ports ...service.Port) Pods {
		spec := service.Spec{Key: api.Key{Kind: "Service", Namespace: "default", Name: "front"}, Address: address, Ports: ports}
		return machine(map[string]uint16{"dns": 53}, []service.Spec{spec}, "[::]:53")
	}
	address := netip.MustParseAddr("fd00::53")

	expect(t, with(address, udp), "warning service/front: its port dns (53) is for UDP, but pod/web listens on port 53 only for TCP")
	expect(t, with(address, tcp))
	expect(t, with(address, tcp, udp))
	expect(t, with(netip.Addr{}, udp))
}

// A deployment's own service is not blamed for a closed port, so the pod's TCP sockets alone show no fault.
func TestOwnServiceWithTheWrongProtocol(t *testing.T) {
	c := machine(nil, []service.Spec{{
		Key: api.Key{Kind: "Service", Namespace: "default", Name: "web"}, Parent: "deployment/web", Address: netip.MustParseAddr("fd00::53"),
		Ports: []service.Port{{Name: "dns", Protocol: "tcp", Port: 53}},
	}})
	child := c.Directory.Pods()[0]
	child.Parent = "deployment/web"
	c.Directory.Update(service.Change{Pods: []service.Pod{child}})
	c.Listening = func(_ string, withUDP bool) ([]linux.Listener, error) {
		if !withUDP {
			return nil, nil
		}
		return []linux.Listener{{At: netip.MustParseAddrPort("[::]:53"), Protocol: "udp"}}, nil
	}

	expect(t, c, "warning service/web: its port dns (53) is for TCP, but pod/web listens on port 53 only for UDP")
}
