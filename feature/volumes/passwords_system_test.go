//go:build system

package volumes

import (
	"context"
	"errors"
	"iter"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/restic"
	"starling.dev/starling/kinds/host"
)

// rotating is a volume with one backup, and the history of its password.
type rotating struct {
	*Store
	volume   host.Volume
	settings host.Backup
	history  []string // the latest first
}

func backedUpWith(t *testing.T, password string) *rotating {
	s, k, _ := holding(t)
	r := &rotating{s, k.Live.Volume, host.Backup{Repository: t.TempDir() + "/r", Create: true}, []string{password}}
	s.Secret = func(context.Context, api.Key) (map[string]string, error) {
		return map[string]string{restic.Password: r.history[0]}, nil
	}
	s.Earlier = func(context.Context, api.Key, string, string) iter.Seq[string] { return slices.Values(r.history) }
	r.step(t)
	r.settings.OpenOnly = true
	return r
}

func (r *rotating) set(password string) { r.history = slices.Insert(r.history, 0, password) }

func (r *rotating) step(t *testing.T) host.Saved {
	t.Helper()
	saved, err := r.Backup(t.Context(), r.volume, r.settings)
	must(t, err)
	return saved
}

// opens reports whether a person can read the backups with restic and a password.
func (r *rotating) opens(password string) bool {
	cmd := exec.Command("restic", "--no-cache", "--no-lock", "-r", r.settings.Repository, "ls", "latest")
	cmd.Env = append(os.Environ(), "RESTIC_PASSWORD="+password)
	return cmd.Run() == nil
}

func TestAnEarlierPasswordWorksUntilItIsRevoked(t *testing.T) {
	r := backedUpWith(t, "first")
	r.set("never used")
	r.set("third\n") // as from a file
	must(t, r.Repository(t.Context(), r.volume.Key, r.settings, func(repo restic.Repository) error {
		_, err := repo.Snapshots(t.Context())
		return err
	}))

	saved := r.step(t)
	if len(saved.OtherKeys) != 1 || saved.KeyFailure != "" || !r.opens("first") || !r.opens("third") {
		t.Fatalf("after a change: %+v; want that the first and the third password work", saved)
	}

	r.settings.Revoked = saved.OtherKeys
	if saved := r.step(t); len(saved.OtherKeys) != 0 || saved.KeyFailure != "" || r.opens("first") {
		t.Fatalf("after revoking: %+v; want only the third password", saved)
	}

	r.set("first") // a rollback of the secret
	if saved := r.step(t); len(saved.OtherKeys) != 1 || !r.opens("first") {
		t.Errorf("after a rollback: %+v; want that the first password works again", saved)
	}

	r.history = []string{"third"} // a cluster that was restored from an earlier backup
	r.settings.Revoked = r.step(t).OtherKeys
	if saved := r.step(t); !strings.Contains(saved.KeyFailure, "is newer") || !r.opens("first") {
		t.Errorf("after revoking a newer key: %+v; want that it stays", saved)
	}

	r.history = []string{"of another cluster"}
	if _, err := r.Backup(t.Context(), r.volume, r.settings); !errors.Is(err, restic.ErrWrongPassword) {
		t.Errorf("without any password that works: %v", err)
	}
}

func TestAPasswordThatCannotBeAddedPreventsNoBackup(t *testing.T) {
	r := backedUpWith(t, "first")
	r.set(" ")
	r.settings.OpenOnly = false
	if saved := r.step(t); saved.Snapshot == "" || !strings.Contains(saved.KeyFailure, "white space") {
		t.Errorf("got %+v; want a backup, and the reason why the password is missing", saved)
	}
}
