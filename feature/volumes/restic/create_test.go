//go:build system

package restic

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// The step that creates a repository is canceled when somebody asks for a backup.
func TestCreationIsNotCanceledHalfway(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	backend := s3mem.New()
	must(t, backend.CreateBucket("shop"))
	bucket := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		bucket.ServeHTTP(w, r)
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/keys/") {
			cancel()
		}
	}))
	defer server.Close()

	secret := map[string]string{Password: "open sesame", "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"}
	r := Repository{Name: "s3:" + server.URL + "/shop/default.db", Secret: secret, Cache: t.TempDir()}
	must(t, r.Open(ctx, true), r.Open(t.Context(), false))
	if ctx.Err() == nil {
		t.Error("no key was written")
	}
}
