//go:build system

package restic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"golang.org/x/sys/unix"
)

// refusingS3 returns a repository in a bucket whose server refuses the selected requests.
func refusingS3(t *testing.T, status int, code, message string, selected func(*http.Request) bool) Repository {
	backend := s3mem.New()
	must(t, backend.CreateBucket("shop"))
	working := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !selected(r) {
			working.ServeHTTP(w, r)
			return
		}
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
	}))
	t.Cleanup(server.Close)

	secret := map[string]string{Password: "open sesame", "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"}

	return Repository{Name: "s3:" + server.URL + "/shop/default.db", Secret: secret, Cache: t.TempDir()}
}

func TestAWrongKeyOrBucketIsReportedInResticsWords(t *testing.T) {
	for code, status := range map[string]int{"SignatureDoesNotMatch": http.StatusForbidden, "NoSuchBucket": http.StatusNotFound} {
		for _, create := range []bool{false, true} {
			t.Run(fmt.Sprint(code, create), func(t *testing.T) {
				t.Parallel()
				r := refusingS3(t, status, code, "the server's reason", func(*http.Request) bool { return true })

				err := r.Open(t.Context(), create)
				if err == nil || errors.Is(err, errNoAnswer) || !strings.Contains(err.Error(), "the server's reason") {
					t.Errorf("got %v", err)
				}
			})
		}
	}
}

func TestATimeoutKeepsTheCauseOfResticsRetries(t *testing.T) {
	var full atomic.Bool
	writes := func(r *http.Request) bool { return full.Load() && r.Method == http.MethodPut }
	r := refusingS3(t, http.StatusBadRequest, "QuotaExceeded", "the bucket is full", writes)
	must(t, r.Open(t.Context(), true))
	full.Store(true)

	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	err := r.runWith(ctx, "", &messages{onRetry: func(int) { cancel(context.DeadlineExceeded) }}, io.Discard, "check")
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "the bucket is full") {
		t.Errorf("got %v", err)
	}
}

func TestABackupIsSavedAlthoughFilesVanish(t *testing.T) {
	ctx, from, into := t.Context(), t.TempDir()+"/data", t.TempDir()
	r := Repository{Name: t.TempDir() + "/r", Secret: map[string]string{Password: "open sesame"}, Cache: t.TempDir()}
	must(t, r.Open(ctx, true), os.Mkdir(from, 0o700), os.WriteFile(from+"/a", []byte("kept"), 0o600), os.WriteFile(from+"/z", nil, 0o600))
	for n := range 1000 {
		must(t, os.WriteFile(fmt.Sprint(from, "/m", n), []byte("between"), 0o600))
	}

	// When restic opens the first file, it has listed the last one, and has yet to reach it.
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	must(t, err)
	events := os.NewFile(uintptr(fd), "events")
	defer events.Close()
	_, err = unix.InotifyAddWatch(fd, from+"/a", unix.IN_OPEN)
	must(t, err)
	go func() {
		if _, err := events.Read(make([]byte, 4096)); err == nil {
			os.Remove(from + "/z")
		}
	}()

	id, err := r.Backup(ctx, from, "m1", "id", false)
	must(t, err, r.Restore(ctx, id, into))
	if got, err := os.ReadFile(into + "/data/a"); string(got) != "kept" {
		t.Errorf("restored %q, %v", got, err)
	}
}
