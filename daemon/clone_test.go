//go:build system

package daemon

import (
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"starling.dev/starling/daemon/home"
)

func TestACloneStaysStoppedUntilAPersonDecides(t *testing.T) {
	cfg := Config{Data: t.TempDir(), Socket: t.TempDir() + "/peer.sock", Namespace: "clone-test", Logger: slog.New(slog.DiscardHandler)}
	if _, retires := home.Removal(home.MarkClone(cfg.home(), netip.MustParseAddr("192.0.2.3"))); !retires {
		t.Error("a clone keeps its pods")
	}

	err := CheckClone(cfg)
	if !errors.Is(err, ErrCloned) || !strings.Contains(err.Error(), "192.0.2.3") || !strings.Contains(err.Error(), cfg.Data+"/cloned") {
		t.Errorf("its next start gets %v", err)
	}

	if err := errors.Join(Purge(t.Context(), cfg), CheckClone(cfg)); err != nil {
		t.Errorf("after a purge: %v", err)
	}
}
