package terminal

import (
	"testing"

	"starling.dev/starling/api"
)

func TestACompleteMessageGetsNoSecondRemedy(t *testing.T) {
	if got := remedy(api.Errorf(api.AlreadyExists, "the host belongs to site/a; give each site its own")); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestAMembersRefusalGetsNoAdviceAboutCredentials(t *testing.T) {
	if advice := remedy(api.Errorf(api.Unauthorized, "m4 is a member, and only managers can vote; run the command on m1")); advice != "" {
		t.Error(advice)
	}
}
