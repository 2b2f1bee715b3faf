package machines

import (
	"context"
	"crypto/ed25519"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func TestNewcomerIsCalledOnlyAtAnAddress(t *testing.T) {
	r := Roster{Call: func(string, ed25519.PublicKey) error { return nil }}
	for given, want := range map[string]string{
		"203.0.113.5": "203.0.113.5:7947", "front.example:9000": "front.example:9000", "2001:db8::5": "[2001:db8::5]:7947",
		"root@203.0.113.5": "", "203.0.113.5:0": "", "203.0.113.5:http": "", ":7947": "", "0.0.0.0": "", "ff02::1": "", "a b": "",
		"203.0.113.999": "",
	} {
		if got, err := r.callAddress(given); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v", given, got, err)
		}
	}
}

func TestRefusedCallLeavesNoToken(t *testing.T) {
	r := Roster{ // without a Core, which would write the token
		Addresses: func(context.Context) ([]string, error) { return []string{"127.0.0.1:7947"}, nil },
		Call:      func(string, ed25519.PublicKey) error { return nil },
		CanCall:   func(string) error { return api.Errorf(api.Invalid, "too many calls") },
	}
	if _, err := r.Invite(t.Context(), &apiv1.InviteRequest{Call: "127.0.0.1"}); err == nil || !strings.Contains(err.Error(), "too many") {
		t.Errorf("got %v", err)
	}
}
