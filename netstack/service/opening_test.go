package service

import (
	"net/netip"
	"testing"

	"starling.dev/starling/api"
)

func TestAPodGetsNoConnectionsBeforeItHasOpenedTheUsualPorts(t *testing.T) {
	http, both := []string{"http"}, []string{"admin", "http"}
	for name, tt := range map[string]struct {
		pods []Opening
		want string
	}{
		"a slow starter":             {[]Opening{{Open: http}, {Awaited: http}}, "a"},
		"all are starting":           {[]Opening{{Awaited: http}, {Awaited: http}}, "ab"},
		"one port of two is late":    {[]Opening{{Open: both}, {Open: http, Awaited: both[:1]}}, "a"},
		"an unused port":             {[]Opening{{Open: http, Closed: both[:1]}, {Open: http, Awaited: both[:1]}}, "ab"},
		"a port of the leader alone": {[]Opening{{Open: http}, {Closed: http}, {Awaited: http}}, "a"},
		"a sidecar of the leader":    {[]Opening{{Open: http, Probed: true}, {Closed: http, Probed: true}}, "ab"},
		"one never opens its port":   {[]Opening{{Open: http}, {Closed: http}}, "a"},
		"none does":                  {[]Opening{{Closed: http}, {Closed: http}}, "ab"},
		"a pod that is not watched":  {[]Opening{{Open: http}, {}}, "ab"},
	} {
		change := Change{Services: []Spec{{Key: api.Key{Name: "web"}}}}
		for i, opening := range tt.pods {
			address := netip.AddrFrom16([16]byte{0xfd, byte(i)})
			change.Pods = append(change.Pods, Pod{Key: api.Key{Name: "abc"[i : i+1]}, Address: address, Serving: true, Opening: opening})
		}
		d := NewDirectory()
		d.Update(change)

		s, _ := d.Service(api.Key{Name: "web"})
		got := ""
		for _, e := range s.Endpoints {
			got += e.Pod
		}
		if got != tt.want || len(s.Running) != len(tt.pods) {
			t.Errorf("%s: connections go to %q, and %d pods run; want %q and all", name, got, len(s.Running), tt.want)
		}
	}
}
