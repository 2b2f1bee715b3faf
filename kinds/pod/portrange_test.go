package pod

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack"
)

func TestRangesAreHostPorts(t *testing.T) {
	f := api.Fields{FieldPortRanges: api.List("30000-30001:10000-10001", "40000-65535")}
	ports := HostPorts(f)
	if len(ports) != 25537 || ports[1] != (netstack.PodPort{Host: 30001, Pod: 10001}) || Reservation(f).Ports[65535] != 1 {
		t.Errorf("%d ports, beginning with %v", len(ports), ports[:2])
	}
}

func TestInvalidRangesAreRefused(t *testing.T) {
	for ranges, want := range map[string]string{
		"10-20 21-30:1-10": "",
		"20-10":            "not a range",
		"0-10":             "not a range",
		"1-65536":          "not a range",
		"10":               "not a range",
		"10-20:10-21":      "not a range",
		"10-20 20-30":      "host port 20 twice",
		"70-90":            "host port 80 twice",
		"1-60000 1-60000":  "overlap",
	} {
		f := api.Fields{FieldPortRanges: api.List(strings.Fields(ranges)...), "spec.containers.app.hostPorts.http": "80"}
		got := ""
		portRangeRules(f, func(_, format string, args ...any) { got += fmt.Sprintf(format, args...) })
		if !strings.Contains(got, want) || (want == "") != (got == "") {
			t.Errorf("%s: %q, want %q", ranges, got, want)
		}
	}
}
