package mesh

import (
	"net/netip"
	"slices"
	"testing"

	"starling.dev/starling/crdt"
)

func TestAForgedAddressDoesNotHideAMachine(t *testing.T) {
	var book addressBook
	id := crdt.MachineID{1}
	book.logged.Store(&map[crdt.MachineID]netip.Addr{id: netip.MustParseAddr("192.0.2.1")})

	for hinted, want := range map[string][]string{
		"192.0.2.1:7947": {"192.0.2.1:7947"},
		"192.0.2.9:7947": {"192.0.2.9:7947", "192.0.2.1:7947"},
		"192.0.2.1:1":    {"192.0.2.1:1", "192.0.2.1:7947"},
		"192.0.2.9:8000": {"192.0.2.9:8000", "192.0.2.1:7947", "192.0.2.1:8000"},
	} {
		if got := book.complete(id, []string{hinted}, 7947); !slices.Equal(got, want) {
			t.Errorf("for %s, got %v, want %v", hinted, got, want)
		}
	}
	if got := book.complete(crdt.MachineID{2}, nil, 7947); len(got) > 0 {
		t.Errorf("an unknown machine is at %v", got)
	}
}
