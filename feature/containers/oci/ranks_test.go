//go:build system

package oci

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/remote"

	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/internal/syncs"
)

func untrusted(m imagestore.Member) imagestore.Member {
	m.Untrusted = true
	return m
}

func TestOnlyManagersSayWhatATagMeans(t *testing.T) {
	manager, liar := newNode(t, "a"), newNode(t, "b")
	want, forged := manager.push(t, 0), liar.push(t, 1)
	asMember := untrusted(member(t, liar.Images().ForMembers()))

	third := newNode(t, "c", asMember)
	if got, err := third.Images().Ensure(third.ctx, "localhost/app:1"); err == nil {
		t.Errorf("a member has given the tag to %s", got)
	}

	manager.knows(asMember)
	manager.resolves(t, want)
	if got, _ := imagestore.Latest(manager.ctx, manager.Images(), "localhost/app:1"); got != want {
		t.Errorf("the latest image is %s, want %s", got, want)
	}

	if _, err := manager.Images().Ensure(manager.ctx, "localhost/app@"+forged); err != nil {
		t.Errorf("a member delivers no image by digest: %v", err)
	}
	manager.resolves(t, want)
}

func TestAMemberOnlyPulls(t *testing.T) {
	manager := newNode(t, "a")
	want, forMembers := manager.push(t, 0), imagestore.ForUntrusted(manager.Images())
	for _, request := range []string{"POST copies/1", "POST news/1", "PUT manifests/1", "POST blobs/uploads/"} {
		method, path, _ := strings.Cut(request, " ")
		answer := httptest.NewRecorder()
		forMembers.ServeHTTP(answer, httptest.NewRequest(method, "/v2/app/"+path, nil))
		if answer.Code != http.StatusMethodNotAllowed {
			t.Errorf("%s: got %d %s", request, answer.Code, answer.Body)
		}
	}

	n := &node{fixture: newBareFixture(t, func(c *Config) {
		c.Namespace += "-b"
		c.Members, c.Untrusted = members(member(t, forMembers)), func() bool { return true }
	})}
	n.resolves(t, want)

	registry := httptest.NewServer(n.Images().Registry())
	defer registry.Close()
	n.host = registry.Listener.Addr().String()
	if err := remote.Write(n.tag().Tag("2"), probeImage(t, "")); err == nil || !strings.Contains(err.Error(), "on a manager") {
		t.Errorf("a push to a member ends with %v", err)
	}
}

func TestTheSecondCopyIsOnAManager(t *testing.T) {
	first := newNode(t, "a")
	source := member(t, first.Images().ForMembers())
	worker, second := newNode(t, "b", source), newNode(t, "c", source)
	first.knows(untrusted(member(t, worker.Images().ForMembers())), member(t, second.Images().ForMembers()))
	want := first.push(t, 0)

	second.knows()
	second.resolves(t, want)
}

func TestAMemberCannotHoldUpAPull(t *testing.T) {
	holder := newNode(t, "a")
	want := holder.push(t, 1)
	slow := holder.through(t, func(w http.ResponseWriter, r *http.Request, body []byte) {
		if len(body) <= layerSize {
			w.Write(body)
			return
		}
		for piece := range slices.Chunk(body, 16<<10) { // enough not to count as stalled
			w.Write(piece)
			if !syncs.After(r.Context(), time.Second) {
				return
			}
		}
	})

	n := newNode(t, "b", untrusted(slow))
	if _, err := n.Images().Ensure(n.ctx, "localhost/app@"+want); err == nil || n.ctx.Err() != nil {
		t.Errorf("the pull does not give up by itself, but ends with %v", err)
	}
}
