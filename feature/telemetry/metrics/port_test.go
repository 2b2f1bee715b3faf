package metrics

import (
	"encoding/json"
	"net/netip"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
)

func TestOnlyThoseInTheListMayRead(t *testing.T) {
	settings, _ := machine.MetricsOf(api.Fields{"spec.metrics.allow": api.List("192.0.2.0/24", "192.0.2.2", "2001:db8::/32", "namespace/ops")})
	open := readers{settings, routing.Ranges{netip.MustParsePrefix("192.0.2.1/32"), netip.MustParsePrefix("192.0.2.2/32")}}
	podIn := func(namespace string) service.Owner {
		return service.Owner{Pod: &service.Pod{Key: api.Key{Namespace: namespace}}}
	}

	for _, c := range []struct {
		from  string
		owner service.Owner
		want  bool
	}{
		{"192.0.2.200", service.Owner{}, true},
		{"198.51.100.1", service.Owner{}, false},
		{"127.0.0.1", service.Owner{}, false},
		{"192.0.2.1", service.Owner{}, false},
		{"192.0.2.2", service.Owner{}, true},
		{"2001:db8::2", service.Owner{Machine: "m1"}, false},
		{"2001:db8::1", podIn("shop"), false},
		{"fd00::1", podIn("ops"), true},
	} {
		from := netip.MustParseAddr(c.from)
		if open.admit(from, c.owner, true) != c.want || (readers{}).admit(from, c.owner, true) {
			t.Errorf("%s, of %+v: want %t, and false without a list", c.from, c.owner, c.want)
		}
	}
}

func machineWith(spec, status api.Fields) *lifecycle.Object {
	return &lifecycle.Object{Fields: spec, Results: map[string]lifecycle.Result{"inventory": {Outputs: status}}}
}

func TestNoRangeAdmitsAPodThatIsNotKnown(t *testing.T) {
	self := machineWith(nil, api.Fields{"status.lan": api.Str("2001:db8:1::/64")})
	settings, _ := machine.MetricsOf(api.Fields{"spec.metrics.allow": api.List("0.0.0.0/0", "::/0")})
	open := readers{settings, insideOf(netip.MustParsePrefix("fd00:1:2::/48"), self, nil)}

	for from, want := range map[string]bool{
		"10.63.4.5": false, "172.16.0.9": false, "fd00:1:2:3::4": false, "2001:db8:1::7": false, "10.1.2.3": true, "2001:db8:2::7": true,
	} {
		a := netip.MustParseAddr(from)
		if open.admit(a, service.Owner{}, true) != want || open.admit(a, service.Owner{}, false) {
			t.Errorf("%s: want %t, and false until the pods are known", from, want)
		}
	}
}

func TestMemberLocksOutNoReaderIfEitherAddressIsNamed(t *testing.T) {
	const reader = "192.0.2.50"
	for entry, spec := range map[string]api.Fields{reader: nil, "192.0.2.0/24": {"spec.address": api.Str("192.0.2.3")}} {
		liar := machineWith(spec, api.Fields{"status.address": api.Str(reader)})
		settings, _ := machine.MetricsOf(api.Fields{"spec.metrics.allow": api.List(entry)})
		open := readers{settings, insideOf(netip.Prefix{}, machineWith(nil, nil), []*lifecycle.Object{liar})}
		if !open.admit(netip.MustParseAddr(reader), service.Owner{}, true) {
			t.Errorf("with %s and the spec %v, the reader is refused", entry, spec)
		}
	}
}

func TestOnlyAMachineItselfSaysThatItsPortFails(t *testing.T) {
	about := func(name, by, check string) finding.Finding {
		return finding.Finding{
			Object: api.Key{Kind: "Machine", Name: name}, Machine: by, Code: finding.MachineCheck,
			Details: finding.Details{Check: check},
		}
	}
	got := failedPorts([]finding.Finding{about("m1", "m1", portCheck), about("m2", "m3", portCheck), about("m3", "m3", "disk")})
	if len(got) != 1 || !got["m1"] {
		t.Errorf("got %v", got)
	}
}

func TestDiscoveryListsThePodsThatCanBeScraped(t *testing.T) {
	good := service.Pod{
		Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "web-0"}, Address: netip.MustParseAddr("fd00::7"), Machine: "m1", Running: true,
		Parent: "deployment/shop/web", Ports: map[string]uint16{"metrics": 9100}, Labels: map[string]string{"example.com/tier": "front"},
	}
	sleeper, stopped, portless := good, good, good
	sleeper.Sleeps, stopped.Running, portless.Ports = true, false, nil
	pods := []service.Pod{sleeper, good, stopped, portless}

	got, _ := json.Marshal([][]group{podGroups(pods, "metrics", ""), podGroups(pods, "metrics", "other")})
	const want = `[[{"targets":["[fd00::7]:9100"],"labels":{"__meta_starling_label_example_com_tier":"front","instance":"shop/web-0",` +
		`"machine":"m1","namespace":"shop","pod":"web-0","workload":"web"}}],[]]`
	if string(got) != want {
		t.Errorf("got %s", got)
	}
}

func TestRouteIsAHistogram(t *testing.T) {
	shop := sites.Site{Key: api.Key{Kind: "Site", Namespace: "default", Name: "shop"}, Routes: []sites.Route{{Path: "/"}, {Path: `/"new"`}}}
	var counts traffic.Counts
	counts.Record(false, time.Millisecond)
	counts.Record(true, time.Hour)

	s := newScrape(OfMachine())
	addSite(s, "m1", shop, map[traffic.Series]traffic.Counts{{Of: shop.Key, Path: "/"}: counts})
	text, err := s.text()
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{
		`_bucket{$"/",le="0.0005"} 0`, `_bucket{$"/",le="0.001"} 1`, `_bucket{$"/",le="16.384"} 1`, `_bucket{$"/",le="+Inf"} 2`,
		`_sum{$"/"} 3600.001`, `_errors_total{$"/"} 1`, `_count{$"/\"new\""} 0`, "# TYPE starling_volume_used_bytes gauge",
	} {
		want = strings.ReplaceAll(want, "$", `machine="m1",namespace="default",site="shop",path=`)
		if !strings.Contains(string(text), want+"\n") {
			t.Errorf("%s is missing in\n%s", want, text)
		}
	}
}
