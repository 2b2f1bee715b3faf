package network

import (
	"testing"

	"starling.dev/starling/feature/sites"
	"starling.dev/starling/netstack"
)

func TestWhenAMachineLacksThePortsOfSites(t *testing.T) {
	for name, test := range map[string]struct {
		report   sites.Report
		hostPort uint16
		want     int64
	}{
		"a pod on another port": {hostPort: 8080},
		"a pod on 443":          {hostPort: 443, want: 443},
		"a program on 80":       {report: sites.Report{Failed: "in use"}, want: 80},
		"a program on 443":      {report: sites.Report{NoHTTPS: "in use"}, want: 443},
	} {
		if got := lackedSitePort(test.report, []netstack.HostPort{{Host: test.hostPort}}); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}
