//go:build system

package lan

import (
	"os"
	"testing"
)

// Without its own socket for a family, a netlink handle uses the namespace of the caller.
func TestRoutersGetTheirOwnNetfilterSocket(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	l, err := New(Config{Name: "router", Namespaces: t.TempDir(), Places: "cloud"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Remove(); err != nil {
			t.Error(err)
		}
	})

	r, err := l.newRouter(l.places()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer r.close()
	if sockets, err := r.nl.GetSocketReceiveBufferSize(); err != nil || len(sockets) != 2 {
		t.Errorf("it has %d sockets, want those for routing and netfilter; error %v", len(sockets), err)
	}
}
