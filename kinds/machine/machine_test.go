package machine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// tunnelled gives a machine a tunnel end.
func tunnelled(c *kindtest.Cluster, name string) {
	for _, o := range c.All {
		if o.Key.Kind == "Machine" && o.Key.Name == name {
			o.Results["wireguard"] = lifecycle.Result{Phase: lifecycle.PhaseDone, Outputs: lifecycle.Outputs{
				"status.wireguard.key": `"K="`, "status.wireguard.port": "51820",
			}}
		}
	}
}

// tunnelHost is a host with a WireGuard device.
type tunnelHost struct {
	*kindtest.Host
	asked  []*bool
	exempt bool
	end    netstack.TunnelEnd
	err    error
}

func (h *tunnelHost) Tunnels() host.Tunnels { return h }

func (h *tunnelHost) Ensure(_ context.Context, on *bool, exempt bool) (netstack.TunnelEnd, error) {
	h.asked = append(h.asked, on)
	h.exempt = exempt
	return h.end, h.err
}

func TestTunnelEnd(t *testing.T) {
	end := netstack.TunnelEnd{Key: "K=", Port: 51820, Device: "process", MTU: 1420}
	fake := &tunnelHost{Host: kindtest.NewHost(), end: end}
	for fields, want := range map[string]string{"": "nil", "true": "true", "false": "false"} {
		in := kindtest.Inputs(api.Fields{})
		if fields != "" {
			in = kindtest.Inputs(api.Fields{"spec.wireguard": fields})
		}
		out, err := tunnelEnd(context.Background(), fake, in)
		if err != nil || out["status.wireguard.key"] != `"K="` || out["status.wireguard.port"] != "51820" || out["status.wireguard.mtu"] != "1420" {
			t.Errorf("got %v, %v", out, err)
		}
		got := "nil"
		if on := fake.asked[len(fake.asked)-1]; on != nil {
			got = api.Bool(*on)
		}
		if got != want {
			t.Errorf("spec.wireguard %q: the host was told %s, want %s", fields, got, want)
		}
	}
	fake.end = netstack.TunnelEnd{}
	if out, err := tunnelEnd(context.Background(), fake, kindtest.Inputs(api.Fields{})); err != nil || len(out) != 0 {
		t.Errorf("a machine without a device tells %v (%v)", out, err)
	}
	fake.err = errors.New("no device")
	if _, err := tunnelEnd(context.Background(), fake, kindtest.Inputs(api.Fields{})); !errors.Is(err, fake.err) {
		t.Errorf("got %v", err)
	}
	bare := kindtest.NewHost()
	if out, err := tunnelEnd(context.Background(), bare, kindtest.Inputs(api.Fields{})); err != nil || len(out) != 0 {
		t.Errorf("a host that knows no tunnels: %v, %v", out, err)
	}
}

// A machine is reached through a tunnel only if both machines have a tunnel end.
func TestRouteByTunnel(t *testing.T) {
	both := `["192.0.2.2","fd00::b:0:0/96","wireguard:K=:51820"]`
	for _, tt := range []struct {
		name   string
		fields api.Fields
		tunnel bool
	}{
		{"both", api.Fields{"status.wireguard.key": `"O="`, "cluster.routes.b": both}, true},
		{"only the other", api.Fields{"cluster.routes.b": both}, false},
		{"only this one", api.Fields{"status.wireguard.key": `"O="`, "cluster.routes.b": `["192.0.2.2","fd00::b:0:0/96"]`}, false},
	} {
		fake := kindtest.NewHost()
		if _, err := route(context.Background(), fake, kindtest.Inputs(tt.fields)); err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		if r := fake.Plan.Routes; len(r) != 1 || r[0].Tunnel != tt.tunnel || (len(fake.Plan.Tunnels) == 1) != tt.tunnel {
			t.Errorf("%s: got %+v", tt.name, fake.Plan)
		}
		if tt.tunnel {
			p := fake.Plan.Tunnels[0]
			if p.Machine != "b" || p.Key != "K=" || p.Port != 51820 || p.Address.String() != "192.0.2.2" || len(p.Prefixes) != 1 {
				t.Errorf("%+v", p)
			}
		}
	}
}
func TestRoute(t *testing.T) {
	fake := kindtest.NewHost()
	out, err := route(context.Background(), fake, kindtest.Inputs(api.Fields{
		"cluster.routes.c": `["192.0.2.3","fd00::c:0:0/96"]`, "cluster.routes.b": `["192.0.2.2","fd00::a:0:7/128","fd00::b:0:0/96"]`,
	}))
	if err != nil || out["status.routes"] != "2" || out["status.prefix"] != `"fd00::a:0:0/96"` {
		t.Fatalf("got %v (%v)", out, err)
	}
	var got []string
	for _, r := range fake.Plan.Routes {
		got = append(got, r.Prefix.String()+" by "+r.Machine+" "+r.Via.String())
	}
	want := "fd00::a:0:7/128 by b 192.0.2.2, fd00::b:0:0/96 by b 192.0.2.2, fd00::c:0:0/96 by c 192.0.2.3"
	if strings.Join(got, ", ") != want {
		t.Errorf("got  %s\nwant %s", strings.Join(got, ", "), want)
	}
	for _, bad := range []string{`["192.0.2.2","wireguard:K="]`, `["192.0.2.2","wireguard::1"]`, `{}`, `["here","fd00::/96"]`, `["192.0.2.2","there"]`, `[]`} {
		in := kindtest.Inputs(api.Fields{"cluster.routes.b": bad, "cluster.routes.c": `["192.0.2.3","fd00::c:0:0/96"]`})
		_, err := route(context.Background(), fake, in)
		if r := fake.Plan.Routes; err != nil || len(r) != 1 || r[0].Machine != "c" {
			t.Errorf("b says that its routes are %s: got %+v (%v), want the route to c", bad, r, err)
		}
	}
}

func TestDeriveMachine(t *testing.T) {
	tests := []struct {
		name   string
		change func(*kindtest.Cluster)
		want   api.Fields
	}{
		{"another machine's prefix", func(*kindtest.Cluster) {}, api.Fields{"cluster.routes.b": `["192.0.2.2","fd00::b:0:0/96"]`}},
		{"a pod at home needs no route of its own", func(c *kindtest.Cluster) {
			c.All = append(c.All, podOn("b", "fd00::b:0:1", "b"))
		}, api.Fields{"cluster.routes.b": `["192.0.2.2","fd00::b:0:0/96"]`}},
		{"a pod that moved", func(c *kindtest.Cluster) {
			c.All = append(c.All, podOn("b", "fd00::a:0:1", "b"))
		}, api.Fields{"cluster.routes.b": `["192.0.2.2","fd00::a:0:1/128","fd00::b:0:0/96"]`}},
		{"a pod that is about to move stays where it is connected", func(c *kindtest.Cluster) {
			c.All = append(c.All, podOn("b", "fd00::a:0:1", "a"))
		}, api.Fields{"cluster.routes.b": `["192.0.2.2","fd00::b:0:0/96"]`}},
		{"a machine with a tunnel's end", func(c *kindtest.Cluster) { tunnelled(c, "b") }, api.Fields{"cluster.routes.b": `["192.0.2.2","fd00::b:0:0/96","wireguard:K=:51820"]`}},
		{"a machine that was removed", func(c *kindtest.Cluster) { c.Dead["b"] = lifecycle.Member{Removed: true} }, api.Fields{}},
		{"a silent machine keeps its route", func(c *kindtest.Cluster) { c.Dead["b"] = lifecycle.Member{Silent: true} }, api.Fields{"cluster.routes.b": `["192.0.2.2","fd00::b:0:0/96"]`}},
	}
	for _, tt := range tests {
		c := kindtest.NewCluster()
		tt.change(c)
		if got := RoutesBut(RoutesOf(c, c.Objects("Pod")), "a"); !maps.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

// Routes do not depend on the order of the objects.
func TestDeriveIsPure(t *testing.T) {
	c := kindtest.NewCluster()
	c.All = append(c.All, kindtest.Machine("c", nil), podOn("b", "fd00::a:0:1", "b"), podOn("b", "fd00::a:0:2", "b"))
	before := RoutesBut(RoutesOf(c, c.Objects("Pod")), "a")
	slices.Reverse(c.All[1:])
	if after := RoutesBut(RoutesOf(c, c.Objects("Pod")), "a"); !maps.Equal(before, after) {
		t.Errorf("got %v, and in another order %v", before, after)
	}
}

// podOn returns a pod that is placed on a machine and has an address. If connected is not empty,
// that machine has set up its network.
func podOn(machine, address, connected string) *lifecycle.Object {
	o := &lifecycle.Object{
		Key: api.Key{Kind: "Pod", Namespace: "default", Name: "web"}, ID: "id", Fields: api.Fields{},
		Results: map[string]lifecycle.Result{
			"schedule": {Phase: lifecycle.PhaseDone, Outputs: lifecycle.Outputs{"status.machine": api.Str(machine)}},
			"address":  {Phase: lifecycle.PhaseDone, Outputs: lifecycle.Outputs{"status.address": api.Str(address)}},
		},
	}
	if connected != "" {
		o.Results["network"] = lifecycle.Result{Phase: lifecycle.PhaseDone, Executor: connected}
	}
	return o
}
