package gossip

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/crdt"
)

func TestStalledHandshakeIsNamed(t *testing.T) {
	p := startPlaces(t, 2)
	p.open(1, 2).silence() // TCP connects, and nothing else arrives
	paths := PathsOf(p.m[1].Transport)

	hurried, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := p.m[1].DialGossip(hurried, keyID(2)); err == nil || len(paths.Stalled()) > 0 {
		t.Errorf("a caller in a hurry got %v, and %v are stalled", err, paths.Stalled())
	}

	patient, cancel := context.WithTimeout(t.Context(), p.m[1].cfg.Timing.Dial)
	defer cancel()
	if _, err := p.m[1].DialGossip(patient, keyID(2)); err == nil || !strings.Contains(err.Error(), "MSS") {
		t.Errorf("got %v", err)
	}
	if got := paths.Stalled(); !slices.Equal(got, []crdt.MachineID{keyID(2)}) {
		t.Errorf("stalled: %v", got)
	}

	p.open(1, 2)
	p.connect(1, 2)
	if got := paths.Stalled(); len(got) > 0 {
		t.Errorf("stalled after the repair: %v", got)
	}
}
