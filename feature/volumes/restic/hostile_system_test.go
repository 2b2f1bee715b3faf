//go:build system

package restic

import (
	"os"
	"testing"
)

// Whoever has the password can add a backup. The peer would mount its link data, and truncate the target of reserve.
func TestForgedBackup(t *testing.T) {
	ctx, from, into := t.Context(), t.TempDir(), t.TempDir()
	r := Repository{Name: t.TempDir(), Secret: map[string]string{Password: "p"}, Cache: t.TempDir()}
	must(t, os.Symlink(from, from+"/data"), os.Symlink(from, from+"/reserve"), r.Open(ctx, true))
	_, err := r.run(ctx, from, "backup", "data", "reserve")
	if must(t, err); r.Restore(ctx, "latest", into) == nil {
		t.Error("a link was restored as the data")
	}
	if _, err := os.Lstat(into + "/reserve"); err == nil {
		t.Error("a file beside the data was restored")
	}
}
