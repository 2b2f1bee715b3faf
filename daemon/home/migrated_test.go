package home

import (
	"context"
	"log/slog"
	"os/exec"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/daemon/migrate"
)

// migratedHome migrates a frozen machine of release d3bf48a, and opens it.
func migratedHome(t *testing.T, machine string, joining bool) (h *Home, member bool) {
	t.Helper()
	cfg := Config{Data: t.TempDir(), Name: "hostname", Logger: slog.New(slog.DiscardHandler)}
	archive := "../../test/compat/testdata/d3bf48a/" + machine + ".tar.gz"
	if out, err := exec.Command("tar", "-C", cfg.Data, "-xf", archive).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if _, _, err := Open(cfg); err == nil || strings.Contains(err.Error(), "purge") {
		t.Fatalf("the old directory must be refused without the advice to erase it: %v", err)
	}

	err := migrate.Migrate(t.Context(), migrate.Config{
		Dir: cfg.Data, Joining: joining, Now: time.Now(), Logger: cfg.Logger, StopPods: func(context.Context, string) error { return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	h, member, err = Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Store.Close() })
	return h, member
}

func TestMigratedLeadIsTheOnlyMember(t *testing.T) {
	h, member := migratedHome(t, "m1", false)
	if !member {
		t.Fatal("it belongs to no cluster")
	}
	if name, err := h.Name(); name != "m1" || err != nil || len(h.Log.Snapshot().Members()) != 1 {
		t.Errorf("it is %q of %v: %v", name, h.Log.Snapshot().Members(), err)
	}
}

func TestMigratedMachineKeepsItsNameAndBeginsNoCluster(t *testing.T) {
	h, member := migratedHome(t, "m2", true)
	if member || h.cfg.Name != "m2" {
		t.Errorf("it would join as %q; member: %t", h.cfg.Name, member)
	}
	if err := h.Found(); err == nil || !strings.Contains(err.Error(), "`peer invite` on m1") {
		t.Errorf("got %v, want the steps to join", err)
	}
}
