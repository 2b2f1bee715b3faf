package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// enterFiles changes to a new directory with some files.
func enterFiles(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, content := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheProjectFlagTakesSpecsWithoutANamespace(t *testing.T) {
	enterFiles(t, map[string]string{
		"compose.yaml": "{name: shop, services: {db: {image: a}}}",
		"more.yaml":    "{kind: Volume, name: data, spec: {copies: 1}}\n---\n{kind: Config, name: registries}",
	})

	for _, c := range []struct{ flags, existing, want, warning string }{
		{"--project my_shop", "", "volume/my-shop/data config/registries ", ""},
		{"--project shop", "volume/data", "volume/data config/registries ", "since it exists there already; add -n shop"},
		{"", "", "volume/data config/registries ", "not in the project shop, since its spec names no namespace; add --project shop"},
	} {
		var got *apiv1.ApplyRequest
		o := having(taker(&got), c.existing, "").run(t, strings.Fields("apply -f compose.yaml -f more.yaml "+c.flags)...)

		o.wantErr(t, exit.OK, c.warning)
		if !strings.HasPrefix(editedKeys(got), c.want) || strings.Count(o.errs, "warning:") != min(len(c.warning), 1) {
			t.Errorf("%+v changes %s, and says %q", c, editedKeys(got), o.errs)
		}
	}
}

func TestComposeFileNamesTheFiles(t *testing.T) {
	enterFiles(t, map[string]string{
		".env":                "COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=ops/compose.yaml,production.yaml\nMODE=production",
		"ops/.env":            "MODE=development\nTAG=2",
		"ops/compose.yaml":    "{name: shop, services: {web: {image: 'a:${TAG}'}}}",
		"production.yaml":     "services: {web: {environment: {MODE: '${MODE}'}}}",
		"broken/.env":         "COMPOSE_FILE=lost.yaml",
		"broken/compose.yaml": "services: {web: {image: a}}",
	})
	var got *apiv1.ApplyRequest
	f := having(taker(&got), "deployment/shop/web", "")
	f.plan = func(r *apiv1.ApplyRequest) (*apiv1.PlanResponse, error) {
		got = r
		return &apiv1.PlanResponse{}, nil
	}

	f.run(t, "deploy", "--dry-run").wantOut(t)
	for _, want := range []string{"a:2", "production"} {
		if !strings.Contains(got.String(), want) {
			t.Errorf("the plan lacks %q: %v", want, got)
		}
	}

	f.run(t, "compose", "stop").wantOut(t)
	if editedKeys(got) != "deployment/shop/web" {
		t.Errorf("compose stop changes %s, want deployment/shop/web", editedKeys(got))
	}
	f.run(t, "compose", "down").wantErr(t, exit.Error, "the project shop is not deployed")
	f.run(t, "deploy", "broken").wantErr(t, exit.Error, `COMPOSE_FILE names "broken/lost.yaml", which is no file`)
}

func TestAnApplyFindsTheStoredVariablesOfTheProjectThatItsFileNames(t *testing.T) {
	enterFiles(t, map[string]string{"compose.yaml": "{name: my_shop, services: {web: {image: a, environment: {A: '${MAIL_TOKEN}'}}}}"})
	var got *apiv1.ApplyRequest
	f := taker(&got)
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		if r.GetKind() != "Secret" || r.GetNamespace() != "my-shop" {
			return &apiv1.GetResponse{}, nil
		}
		return &apiv1.GetResponse{Objects: []*apiv1.Object{{Fields: map[string]string{"spec.values.MAIL_TOKEN": `"sealed-1"`}}}}, nil
	}

	f.run(t, "apply", "-f", "compose.yaml").wantErr(t, exit.OK, "MAIL_TOKEN is not set, and keeps its stored value")
	if !strings.Contains(got.String(), "${secret/variables:MAIL_TOKEN}") {
		t.Errorf("no spec refers to the stored value: %v", got)
	}
}
