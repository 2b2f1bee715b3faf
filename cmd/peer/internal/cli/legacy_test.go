package cli

import (
	"os"
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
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
		o.wantErr(t, exit.OK, "left out: services.web.platform: ")

		var edits []*apiv1.Edit
		execute(t, applying(&edits).serve(t), typed{args: []string{"apply", "-f", "-"}, in: strings.NewReader(o.out)}).wantOut(t)
		for _, key := range want {
			if !slices.ContainsFunc(edits, func(e *apiv1.Edit) bool { return client.KeyOf(e.GetKey()).String() == key }) {
				t.Errorf("import %s lacks %s:\n%s", flags, key, o.out)
			}
		}
	}
	execute(t, "", typed{args: []string{"import", file + ".none"}}).wantErr(t, exit.Error, "no such file")
}

func TestRegistryAuthIsAFlagOfPeers(t *testing.T) {
	root := rootCommand(quiet(os.Getenv))
	for _, name := range []string{"up", "join"} {
		cmd, _, _ := root.Find([]string{name})
		if f := cmd.Flag("registry-auth"); f == nil || !f.Hidden {
			t.Errorf("peer %s --registry-auth is %+v", name, f)
		}
	}
}
