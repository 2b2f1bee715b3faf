package network

import (
	"testing"

	"starling.dev/starling/feature/diagnose/rules/rulestest"
)

func TestRules(t *testing.T) {
	rulestest.Run(t, PortsRules)
	rulestest.Run(t, LookupsRules)
	rulestest.Run(t, AttemptRules)
	rulestest.Run(t, ConnectionsRules)
	rulestest.Run(t, PoolAddressRules)
	rulestest.Run(t, OpenProjectRules)
	rulestest.Run(t, FirewalledRules)
}
