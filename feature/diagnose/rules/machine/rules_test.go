package machine

import (
	"testing"

	"starling.dev/starling/feature/diagnose/rules/rulestest"
)

func TestRules(t *testing.T) {
	rulestest.Run(t, LinksRules)
	rulestest.Run(t, LoadRules)
	rulestest.Run(t, ResolversRules)
}
