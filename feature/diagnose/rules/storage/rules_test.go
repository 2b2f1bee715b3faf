package storage

import (
	"testing"

	"starling.dev/starling/feature/diagnose/rules/rulestest"
)

func TestRules(t *testing.T) {
	rulestest.Run(t, VolumeRules)
	rulestest.Run(t, OutageRules)
}
