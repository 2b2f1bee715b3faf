package specs

import (
	"errors"
	"fmt"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
)

func TestARefusalOfSeveralLinesQuotesNoFile(t *testing.T) {
	const file = "{kind: Pod, name: a, spec: {containers: {app: {image: a, env: {DB_PASSWORD: made-up}}}}}"
	parsed, err := kinds.Catalog().ParseYAML("x.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}

	const text = "pod/a: DB_PASSWORD has a password; store the value with\n  peer secret set a DB_PASSWORD\nand write:\n  DB_PASSWORD: x"
	refusal := connect.NewError(connect.CodeInvalidArgument, errors.New(text))
	refusal.Meta().Set(apiv1.CodeHeader, api.Invalid)
	if got := located(refusal, []specFile{{Spec: parsed[0]}}).Error(); got != text {
		t.Errorf("the refusal became:\n%s", got)
	}
}

func TestAFileIsReadOnce(t *testing.T) {
	var file []byte
	for i := range 50 {
		file = fmt.Appendf(file, "---\n{kind: Config, name: c%d, namespace: shop, spec: {values: {a: b}}}\n", i)
	}

	once := testing.AllocsPerRun(3, func() { _, _ = kinds.Catalog().ParseYAML("x.yaml", file) })
	got := testing.AllocsPerRun(3, func() {
		read := api.ReadYAML("x.yaml", file)
		if _, err := kindsFor(t.Context(), nil, read).Specs(read); err != nil {
			t.Fatal(err)
		}
	})
	if got > 1.2*once {
		t.Errorf("finding the kinds and parsing take %v allocations, and parsing alone %v", got, once)
	}
}
