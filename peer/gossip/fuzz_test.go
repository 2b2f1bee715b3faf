package gossip

import (
	"strings"
	"testing"
)

// FuzzParseMember reads metadata as anyone with the gossip key could forge it.
func FuzzParseMember(f *testing.F) {
	f.Add(strings.Repeat("a1", 16), []byte("192.0.2.1:7946\n7947\nm1"))
	f.Add(strings.Repeat("a1", 16), []byte("[::ffff:192.0.2.1]:7946\n0\n\nmore"))
	f.Fuzz(func(t *testing.T, node string, meta []byte) {
		m, err := parseMember(node, meta)
		if err != nil {
			return
		}
		if m.ID.String() == "" || !m.Addr.IsValid() || m.Addr.Port() == 0 || m.Addr.Addr().Is4In6() || len(m.Name) > maxNameBytes {
			t.Fatalf("taken: %+v", m)
		}
	})
}
