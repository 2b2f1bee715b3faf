package remote

import (
	"errors"
	"testing"
)

func TestAFailedJoinIsKnownByItsCode(t *testing.T) {
	for _, c := range []struct{ out, message, want string }{
		{"welcome\ncode: MachineUnreachable\n", "in other words", "MachineUnreachable"},
		{"code: TokenInvalid\n", "no peer to join through", "TokenInvalid"},
		{"", "m2: no peer to join through", ""},
	} {
		if got := joinCodeOf(withJoinCode(c.out, errors.New(c.message))); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
