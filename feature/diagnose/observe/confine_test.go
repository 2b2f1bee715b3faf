package observe

import (
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestAMemberProposesNoCommand(t *testing.T) {
	f := &apiv1.Finding{Object: &apiv1.Key{Kind: "Machine", Name: "m3"}, Fix: "reboot", Command: "peer delete deployment/db"}
	confine(f)
	if got := attributed(decode(f)).Remedy.Command + f.GetFix(); got != "" {
		t.Errorf("the finding still has %q", got)
	}
}
