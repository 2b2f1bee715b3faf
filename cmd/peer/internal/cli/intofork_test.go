package cli

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/kinds/project/fork"
)

func TestTheFilesOfASourceChangeOnlyItsFork(t *testing.T) {
	enterFiles(t, map[string]string{
		"compose.yaml": "{name: shop, services: {db: {image: a}}}",
		"more.yaml": strings.Join([]string{
			"{kind: Namespace, name: shop}", "{kind: Config, name: named, namespace: shop}", "{kind: Config, name: loose}",
			"{kind: Config, name: board, namespace: monitoring}", `{kind: Alert, name: ops, namespace: shop, spec: {ntfy: "${secret/a:url}"}}`,
		}, "\n---\n"),
	})
	var got *apiv1.ApplyRequest
	f := having(taker(&got), "namespace/pr config/loose config/pr/named config/pr/loose config/pr/compose-objects", "")
	list := f.get
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		found, err := list(r)
		if r.GetKind() == "Namespace" {
			found.GetObjects()[0].Fields = fork.Fork{Source: "shop"}.Fields()
		}
		return found, err
	}

	const own = "config/pr/named config/pr/loose"
	for line, want := range map[string]string{
		"apply -n pr":                         own + " alert/pr/ops",
		"apply -f compose.yaml --project pr":  own + " alert/pr/ops config/pr/compose-objects deployment/pr/db service/pr/db",
		"delete -f compose.yaml --project pr": own + " config/pr/compose-objects",
	} {
		o := f.run(t, strings.Fields(line+" -f more.yaml")...)

		o.wantErr(t, exit.OK, "namespace/shop is skipped, since it is outside of the fork pr")
		if editedKeys(got) != want {
			t.Errorf("%s changes %s, want %s", line, editedKeys(got), want)
		}
	}
}
