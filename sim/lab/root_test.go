package lab

import (
	"os"
	"syscall"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
)

func TestALabSaysThatItNeedsRoot(t *testing.T) {
	if os.Geteuid() == 0 {
		const nobody = 65534
		if err := syscall.Seteuid(nobody); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = syscall.Seteuid(0) }() // the real user is still root
	}

	l, err := Open(Config{Name: "noroot", Nodes: 1})
	if err == nil {
		err = l.Up(t.Context())
	}
	if !client.Is(err, api.NoRoot) {
		t.Errorf("got %v", err)
	}
}
