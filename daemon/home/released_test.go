package home

import (
	"bytes"
	"log/slog"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/backup"
	"starling.dev/starling/peer/vault"
)

// Version 0.1.0 wrote the files in testdata, on a lab of two machines. Never change them.

func TestReleasedDataDirectoryIsRead(t *testing.T) {
	cfg := Config{Data: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	if out, err := exec.Command("tar", "-C", cfg.Data, "-xf", "testdata/v0.1.0/data.tar.gz").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	checkReleased(t, cfg, 2)
}

func TestReleasedBackupIsRestored(t *testing.T) {
	cfg := Config{Data: t.TempDir(), Name: "new", Logger: slog.New(slog.DiscardHandler)}
	file, err := os.ReadFile("testdata/v0.1.0/backup.gz")
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{len(file) - 100, len(file)} {
		from, err := backup.NewReader(bytes.NewReader(file[:size]))
		if err != nil {
			t.Fatal(err)
		}
		if err := Restore(t.Context(), cfg, from); (err == nil) != (size == len(file)) {
			t.Fatalf("with %d of %d bytes: %v", size, len(file), err)
		}
	}
	checkReleased(t, cfg, 1)
}

func checkReleased(t *testing.T, cfg Config, members int) {
	h, member, err := Open(cfg)
	if err != nil || !member {
		t.Fatal(member, err)
	}
	defer h.Store.Close()
	core, _, err := (&Opener{Home: h, Verifier: peer.NewVerifier(crdt.VerifyEd25519), Scanned: new(atomic.Bool)}).Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	web, ok := core.See(api.Key{Kind: "Deployment", Namespace: "default", Name: "web"})
	if !ok || web.Object.Rev != 2 || web.Object.Status().Int("status.ready") != 2 || len(core.Objects("Pod")) != 2 || len(core.Members()) != members {
		t.Errorf("the deployment is %+v, with %d pods on %d machines", web.Object, len(core.Objects("Pod")), len(core.Members()))
	}
	v, err := vault.Open(cfg.Data, h.Key)
	if err != nil {
		t.Fatal(err)
	}
	door := secret.Key("default", "door")
	if item, _ := v.Get(door, vault.RefsOf(core.Incarnations(door)).Current["word"]); item.Value() != "open sesame" {
		t.Errorf("the secret is %q", item.Value())
	}
}
