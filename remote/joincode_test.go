package remote

import (
	"errors"
	"testing"
)

func TestTheCodeOfAJoinPrecedesItsMessage(t *testing.T) {
	for _, c := range []struct{ out, message, want string }{
		{"welcome\ncode: MachineUnreachable\n", "in other words", "MachineUnreachable"},
		{"code: TokenInvalid\n", "no peer to join through", "TokenInvalid"},
		{"", "m2: no peer to join through", "MachineUnreachable"},
		{"welcome\n", `/data belongs to cluster c1 already (as machine "m2")`, "AlreadyExists c1"},
		{"", "the machine that answered belongs to cluster c2", ""},
	} {
		if got := joinCodeOf(withJoinCode(c.out, errors.New(c.message))); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
