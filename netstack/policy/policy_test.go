package policy

import (
	"net/netip"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/service"
)

func pod(namespace, name, machine, address string) service.Pod {
	p := service.Pod{Key: api.Key{Kind: "Pod", Namespace: namespace, Name: name}, Machine: machine, Labels: map[string]string{"app": name}}
	if address != "" {
		p.Address = netip.MustParseAddr(address)
	}
	return p
}

func key(namespace, name string) api.Key {
	return api.Key{Kind: "Allow", Namespace: namespace, Name: name}
}

// TestPlan shows that only local pods are guarded, while Allows select from all pods.
func TestPlan(t *testing.T) {
	pods := []service.Pod{
		pod("shop", "db", "m1", "fd00::2"), pod("shop", "web", "m1", "fd00::1"), pod("shop", "web2", "m2", "fd00::3"),
		pod("shop", "new", "m1", ""), pod("lab", "probe", "m2", "fd00::9"), pod("open", "x", "m1", "fd00::8"),
	}
	allows := []Allow{
		{Key: key("shop", "b"), From: Side{Namespace: "*"}, To: Side{Namespace: "shop", Labels: map[string]string{"app": "web"}},
			Ports: []Port{{"udp", 53}, {"tcp", 81}, {"tcp", 443}, {"tcp", 80}}},
		{Key: key("shop", "a"), From: Side{Namespace: "shop"}, To: Side{Namespace: "shop", Labels: map[string]string{"app": "db"}}},
		{Key: key("shop", "nobody"), From: Side{Namespace: "shop", Labels: map[string]string{"app": "none"}}, To: Side{Namespace: "shop"}},
		{Key: key("lab", "a"), From: Side{Namespace: "lab"}, To: Side{Namespace: "lab"}},
		{Key: key("open", "outside"), From: Side{Namespace: "open"}, To: Side{Namespace: "open"}, Outside: &Outside{}},
	}
	want := `pod fd00::1 namespace shop
pod fd00::2 namespace shop
namespace shop
  a: from fd00::1, fd00::2, fd00::3 to fd00::2
  b: from anyone to fd00::1 at tcp 80-81, tcp 443, udp 53
  refuse the rest
`
	if got := Make("m1", pods, allows).String(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if p := Make("m3", pods, allows); !p.Empty() || p.String() != "" {
		t.Errorf("a machine without pods is to enforce\n%s", p)
	}
}

func TestAnAddressFromAMemberIsGuardedOnce(t *testing.T) {
	own, arriving := pod("shop", "db", "m1", "fd00::2"), pod("lab", "probe", "m1", "fd00::2")
	arriving.Untrusted = true
	allows := []Allow{{Key: key("shop", "a")}, {Key: key("lab", "a")}}

	for _, pods := range [][]service.Pod{{own, arriving}, {arriving, own}} {
		if got := Make("m1", pods, allows).Pods; len(got) != 1 || got[0].Namespace != "shop" {
			t.Errorf("the guarded pods are %v, want only that of shop", got)
		}
	}
}

func TestAnUnguardedPodDoesNotTakeTheGuardOffAnAddress(t *testing.T) {
	own, arrived := pod("shop", "db", "m1", "fd00::2"), pod("lab", "probe", "m1", "fd00::2")
	own.ID, arrived.ID = "2", "1"

	if got := Make("m1", []service.Pod{own, arrived}, []Allow{{Key: key("shop", "a")}}).Pods; len(got) != 1 {
		t.Errorf("the guarded pods are %v, want that of shop", got)
	}
}
