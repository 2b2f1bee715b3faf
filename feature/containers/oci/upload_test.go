//go:build system

package oci

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/opencontainers/go-digest"
)

// call makes a request to the node's registry. Headers are pairs of a name and a value.
func (n *node) call(ctx context.Context, method, path string, body io.Reader, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(ctx, method, path, body)
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}

	answer := httptest.NewRecorder()
	n.Images().Registry().ServeHTTP(answer, r)

	return answer
}

// hangUp is the end of a request whose client has gone.
type hangUp struct{ cancel context.CancelFunc }

func (h hangUp) Read([]byte) (int, error) {
	h.cancel()
	return 0, io.ErrUnexpectedEOF
}

func TestAnInterruptedUploadIsResumed(t *testing.T) {
	n := newNode(t, "a")
	for _, method := range []string{http.MethodPatch, http.MethodPut} {
		blob := make([]byte, 3<<20)
		rand.Read(blob)
		d, half := digest.FromBytes(blob).String(), len(blob)/2
		location := n.call(n.ctx, http.MethodPost, "/v2/app/blobs/uploads/", nil).Header().Get("Location")
		query := map[string]string{http.MethodPut: "?digest=" + d}[method]

		ctx, cancel := context.WithCancel(n.ctx)
		n.call(ctx, method, location+query, io.MultiReader(bytes.NewReader(blob[:half]), hangUp{cancel}))
		cancel()

		want := fmt.Sprint("0-", half-1)
		if status := n.call(n.ctx, http.MethodGet, location, nil); status.Code != http.StatusNoContent || status.Header().Get("Range") != want {
			t.Fatalf("after a %s, the status is %d with the range %q; want %s", method, status.Code, status.Header().Get("Range"), want)
		}

		wrong := n.call(n.ctx, http.MethodPatch, location, bytes.NewReader(blob), "Content-Range", fmt.Sprint("0-", len(blob)-1))
		if wrong.Code != http.StatusRequestedRangeNotSatisfiable || wrong.Header().Get("Range") != want || wrong.Header().Get("Location") == "" {
			t.Errorf("a chunk at the wrong place gets %d, %v", wrong.Code, wrong.Header())
		}

		n.call(n.ctx, http.MethodPatch, location, bytes.NewReader(blob[half:half+10]),
			"Content-Range", fmt.Sprintf("bytes %d-%d/*", half, half+9))
		last := n.call(n.ctx, http.MethodPut, location+"?digest="+d, bytes.NewReader(blob[half+10:]),
			"Content-Range", fmt.Sprint(half+10, "-", len(blob)-1))
		got := n.call(n.ctx, http.MethodGet, "/v2/app/blobs/"+d, nil)
		if last.Code != http.StatusCreated || !bytes.Equal(got.Body.Bytes(), blob) {
			t.Errorf("after a %s, the upload ends with %d %s, and has %d bytes", method, last.Code, last.Body, got.Body.Len())
		}
	}
}

func TestTagsComeInPages(t *testing.T) {
	n := newNode(t, "a")
	n.push(t, 0)
	image, err := remote.Get(n.tag())
	if err != nil {
		t.Fatal(err)
	}
	for _, tag := range []string{"b", "a", "c"} {
		if err := remote.Tag(n.tag().Tag(tag), image); err != nil {
			t.Fatal(err)
		}
	}

	for query, want := range map[string][2]string{
		"":            {`["1","a","b","c"]`, ""},
		"?n=2":        {`["1","a"]`, `</v2/app/tags/list?last=a&n=2>; rel="next"`},
		"?n=2&last=a": {`["b","c"]`, ""},
		"?last=ab":    {`["b","c"]`, ""},
		"?last=c":     {`[]`, ""},
		"?n=0":        {`[]`, ""},
	} {
		page := n.call(n.ctx, http.MethodGet, "/v2/app/tags/list"+query, nil)
		if page.Body.String() != `{"name":"app","tags":`+want[0]+"}\n" || page.Header().Get("Link") != want[1] {
			t.Errorf("%q: got %s and the link %q; want %q", query, page.Body, page.Header().Get("Link"), want)
		}
	}

	if page := n.call(n.ctx, http.MethodGet, "/v2/app/tags/list?n=-1", nil); page.Code != http.StatusBadRequest {
		t.Errorf("a negative size gets %d", page.Code)
	}
	if all, err := remote.List(n.tag().Repository, remote.WithPageSize(1)); len(all) != 4 {
		t.Errorf("a client finds %q, %v", all, err)
	}
}
