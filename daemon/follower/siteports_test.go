package follower

import (
	"testing"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/site"
)

func TestWhenAMachineLacksThePortsOfSites(t *testing.T) {
	for name, test := range map[string]struct {
		report   site.Report
		hostPort uint16
		want     int64
	}{
		"a pod on another port": {hostPort: 8080},
		"a pod on 443":          {hostPort: 443, want: 443},
		"a program on 80":       {report: site.Report{Failed: "in use"}, want: 80},
		"a program on 443":      {report: site.Report{NoHTTPS: "in use"}, want: 443},
	} {
		if got := lackedSitePort(test.report, []netstack.HostPort{{Host: test.hostPort}}); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}
