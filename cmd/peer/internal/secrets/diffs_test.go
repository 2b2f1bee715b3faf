package secrets

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// storedValues reveals values by their names or references.
type storedValues map[string]string

func (v storedValues) Reveal(_ context.Context, r *apiv1.RevealRequest) (*apiv1.RevealResponse, error) {
	if value, found := v[r.GetName()]; found {
		return &apiv1.RevealResponse{Value: value}, nil
	}
	return nil, api.Errorf(api.NotFound, "no value")
}

func TestDifferencesBecomeReadable(t *testing.T) {
	variables, web := secret.Key("shop", secret.Variables), api.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}
	conf := secret.Key("shop", "compose-conf-zip")
	r := Revealer{
		Peer: storedValues{
			"LEVEL@1": `say "a"`, "sealed-1": "old",
			"sealed-a": config.Pack(map[string]string{"same": "1", "sub/b": "1"}, nil),
			"sealed-b": config.Pack(map[string]string{"same": "1", "sub/b": "2"}, nil),
		},
		Planned: []*apiv1.Edit{{Key: client.KeyTo(variables), Fields: api.Fields{
			api.Child(secret.Values, "LEVEL@2"): `"warn"`, api.Child(secret.Values, "WORD"): `"new"`,
		}}},
	}

	for _, tt := range []struct {
		key                  api.Key
		path, old, new, want string
	}{
		{web, "env.A", "x${secret/variables:LEVEL@1}", "${secret/variables:LEVEL@2}", `env.A "xsay \"a\"" "warn"`},
		{web, "env.A", "${secret/variables:GONE@1}", "1", `env.A "${secret/variables:GONE@1}" "1"`},
		{variables, "spec.values.WORD", "sealed-1", "sealed-2", `spec.values.WORD "old" "new"`},
		{variables, api.Child(secret.Values, secret.Settings), "sealed-1", "sealed-2", ""},
		{conf, "spec.values.files", "sealed-a", "sealed-b", api.Child("spec.values.files", "sub/b") + ` "1" "2"`},
	} {
		diff, err := r.Diff(t.Context(), tt.key, []*apiv1.FieldDiff{{Path: tt.path, Old: api.Str(tt.old), New: api.Str(tt.new)}})
		var lines []string
		for _, d := range diff {
			lines = append(lines, fmt.Sprint(d.GetPath(), " ", d.GetOld(), " ", d.GetNew()))
		}
		if got := strings.Join(lines, "\n"); got != tt.want || err != nil {
			t.Errorf("%s of %s: got %s and %v, want %s", tt.path, tt.key, got, err, tt.want)
		}
	}
}
