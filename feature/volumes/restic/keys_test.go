package restic

import (
	"strings"
	"testing"
)

func TestS3NeedsKeys(t *testing.T) {
	t.Setenv("PATH", "")
	r := Repository{Name: "s3:http://127.0.0.1:1/b", Cache: t.TempDir()}
	if _, err := r.Snapshots(t.Context()); err == nil || !strings.Contains(err.Error(), "AWS_ACCESS_KEY_ID") {
		t.Errorf("got %v, want an error that names the keys", err)
	}
}
