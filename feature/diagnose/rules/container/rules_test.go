package container

import (
	"testing"

	"starling.dev/starling/feature/diagnose/rules/rulestest"
)

func TestRules(t *testing.T) {
	rulestest.Run(t, SnapshotRules)
	rulestest.Run(t, EndedRules)
	rulestest.Run(t, HookRules)
	rulestest.Run(t, TagRules)
}
