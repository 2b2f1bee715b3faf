//go:build system

package e2e

import (
	"testing"

	"starling.dev/starling/test/bench/outages"
)

// A shop with PostgreSQL goes through planned events. Their targets are counts of failed requests and lost rows.
func TestMaintenanceFailsNoRequestAndLosesNoRow(t *testing.T) {
	takeCores(t)
	if err := built.command(t.Context(), "lab", "down", "--name", labName); err != nil {
		t.Fatal(err)
	}
	shop, err := outages.Open(t.Context(), outages.Config{Program: built.peer, Lab: labName, Layout: outages.Three})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := shop.Close(); err != nil {
			t.Error(err)
		}
	}()

	for _, name := range []string{"drain-solo", "drain-db", "reboot-60s-db"} {
		event, err := outages.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		result, err := shop.Run(t.Context(), event)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, miss := range event.Target.Misses(result) {
			t.Errorf("%s: %s", name, miss)
		}
	}
}
