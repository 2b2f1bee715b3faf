package local

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
)

// applyingPeer is a peer without objects that accepts all edits.
type applyingPeer struct {
	apiv1connect.StarlingClient
	edits []*apiv1.Edit
}

func (*applyingPeer) Get(context.Context, *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	return &apiv1.GetResponse{}, nil
}

func (p *applyingPeer) Apply(_ context.Context, req *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
	p.edits = append(p.edits, req.GetEdits()...)
	return &apiv1.ApplyResponse{}, nil
}

func TestLoginsOfRegistryAuthReachTheSecret(t *testing.T) {
	applied := &applyingPeer{}
	peer := &client.Client{StarlingClient: applied}
	f := &authFile{path: t.TempDir() + "/auth.json", peer: peer, log: slog.New(slog.DiscardHandler), copied: map[string]string{}}

	const first = `{"auths": {
		"https://hub.example/v1/": {"auth": "YTpi"}, "http://r.example:5000": {"username": "c", "password": "d:e"},
		"helper.example": {}, "q.example/one": {"auth": "YTpi"}}}`
	for _, step := range []struct{ content, want string }{
		{"", "<nil>"}, // the file does not exist yet
		{first, `secret/registries map[spec.values."hub.example":"a:b"] secret/registries map[spec.values."r.example:5000":"c:d:e"] <nil>`},
		{first, "<nil>"},
		{strings.Replace(first, "d:e", "new", 1), `secret/registries map[spec.values."r.example:5000":"c:new"] <nil>`},
		{`{"auths": {"x": {"auth": "YQ=="}}}`, `auths["x"].auth must be the base64 of USER:PASSWORD`},
		{"{", "the file is not valid; write it with `podman login --authfile " + f.path + " REGISTRY`"},
	} {
		if step.content != "" {
			if err := os.WriteFile(f.path, []byte(step.content), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		applied.edits = nil
		err := f.copy(t.Context())
		got := ""
		for _, e := range applied.edits {
			got += fmt.Sprintf("%s %v ", client.KeyOf(e.GetKey()), e.GetFields())
		}
		if got += fmt.Sprint(err); got != step.want {
			t.Errorf("%s:\n got %s\nwant %s", step.content, got, step.want)
		}
	}
}
