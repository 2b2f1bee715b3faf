package deadlines

import (
	"testing"

	"starling.dev/starling/feature/diagnose/rules/rulestest"
)

func TestRules(t *testing.T) {
	rulestest.Run(t, AsideRules)
	rulestest.Run(t, CopyRules)
	rulestest.Run(t, HistoryRules)
	rulestest.Run(t, TokenRules)
}
