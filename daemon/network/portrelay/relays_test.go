package portrelay

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/linux"
)

func listenersAt(addresses ...string) (list []linux.Listener) {
	for _, at := range addresses {
		list = append(list, linux.Listener{At: netip.MustParseAddrPort(at), Protocol: "tcp"})
	}
	return list
}

func TestListenersOnTheLoopbackStayPrivate(t *testing.T) {
	own := listenersAt("[::]:1", "0.0.0.0:1", "[::]:2", "127.0.0.1:3", "[::1]:3", "192.168.0.2:4")
	got, want := targets(own, netip.MustParseAddr("fd00::1")), listenersAt("192.0.0.7:1", "[fd00::1]:2", "192.168.0.2:4")
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestALoopbackPortIsTakenFromNobody(t *testing.T) {
	var l loopback
	now, reserved := time.Unix(1, 0), map[uint16]bool{}
	expect := func(want string, listeners []linux.Listener, namespaces ...string) {
		t.Helper()
		var claims []claim
		for _, name := range namespaces {
			claims = append(claims, claim{pod: api.Key{Namespace: name}, owner: name, port: 80})
		}
		refused := l.decide(claims, listeners, reserved, now)
		if got := l.granted[80].owner; got != want || len(refused)+len(l.granted) != len(claims) {
			t.Errorf("%q gets the port, want %q; refused: %v", got, want, refused)
		}
	}

	expect("", listenersAt("0.0.0.0:80"), "b")
	expect("", nil, "b") // the program restarts

	now = now.Add(holdOff)
	expect("", nil, "a", "b")
	expect("b", listenersAt("127.0.0.53:80"), "b")
	expect("b", listenersAt("127.0.0.1:80"), "a", "b")

	reserved[80] = true
	expect("", listenersAt("127.0.0.1:80"), "b")
}
