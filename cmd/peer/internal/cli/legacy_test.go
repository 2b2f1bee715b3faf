package cli

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// applying returns a peer without objects that accepts all edits.
func applying(edits *[]*apiv1.Edit) *fake {
	return &fake{
		get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) { return &apiv1.GetResponse{}, nil },
		apply: func(r *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
			*edits = append(*edits, r.GetEdits()...)
			return &apiv1.ApplyResponse{}, nil
		},
	}
}

func TestImportPrintsSpecsThatCanBeApplied(t *testing.T) {
	file := write(t, "compose.yaml", `services:
  web: {image: localhost/hello:1, platform: linux/amd64, environment: {DB_PASSWORD: open-sesame}}
  tool: {image: localhost/hello:1, profiles: [tools]}`)
	override := write(t, "override.yaml", "services: {web: {image: localhost/hello:2}}")

	for flags, want := range map[string][]string{
		"":                        {"deployment/web", "secret/variables"},
		"-n shop --profile tools": {"deployment/shop/tool", "deployment/shop/web", "secret/shop/variables"},
	} {
		o := execute(t, "", typed{args: append([]string{"import", file, override}, strings.Fields(flags)...)})
		o.wantOut(t, "localhost/hello:2", "open-sesame")
		o.wantErr(t, exitOK, "left out: services.web.platform: ")

		var edits []*apiv1.Edit
		execute(t, applying(&edits).serve(t), typed{args: []string{"apply", "-f", "-"}, in: strings.NewReader(o.out)}).wantOut(t)
		for _, key := range want {
			if !slices.ContainsFunc(edits, func(e *apiv1.Edit) bool { return client.KeyOf(e.GetKey()).String() == key }) {
				t.Errorf("import %s lacks %s:\n%s", flags, key, o.out)
			}
		}
	}
	execute(t, "", typed{args: []string{"import", file + ".none"}}).wantErr(t, exitError, "no such file")
}

func TestRegistryAuthIsAFlagOfPeers(t *testing.T) {
	root := rootCommand(quiet(os.Getenv))
	for _, name := range []string{"up", "join", "leave"} {
		cmd, _, _ := root.Find([]string{name})
		if f := cmd.Flag("registry-auth"); f == nil || !f.Hidden {
			t.Errorf("peer %s --registry-auth is %+v", name, f)
		}
	}
}

func TestLoginsOfRegistryAuthReachTheSecret(t *testing.T) {
	var edits []*apiv1.Edit
	peer := client.New(applying(&edits).serve(t))
	defer peer.Close()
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

		edits = nil
		err := f.copy(t.Context())
		got := ""
		for _, e := range edits {
			got += fmt.Sprintf("%s %v ", client.KeyOf(e.GetKey()), e.GetFields())
		}
		if got += fmt.Sprint(err); got != step.want {
			t.Errorf("%s:\n got %s\nwant %s", step.content, got, step.want)
		}
	}
}
