package traffic

import (
	"testing"

	"starling.dev/starling/feature/diagnose/rules/rulestest"
)

func TestRules(t *testing.T) {
	rulestest.Run(t, SiteRules)
	rulestest.Run(t, RouteRules)
	rulestest.Run(t, HostsRules)
	rulestest.Run(t, SetupRules)
	rulestest.Run(t, ProbeRules)
}
