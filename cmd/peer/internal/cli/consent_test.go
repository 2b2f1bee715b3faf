package cli

import (
	"os"
	"path/filepath"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

func TestWithoutATerminalOnlyYesConfirms(t *testing.T) {
	const loss = "volume/shop/data will be deleted"
	for _, line := range [][]string{
		{"delete", "volume/shop/data"}, {"delete", "project/shop", "--with-data"}, {"volume", "rm", "shop/data"},
		{"switch", "volume/shop/data", "deleted"},
	} {
		written := false
		f := having(&fake{apply: func(req *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
			if !req.GetConfirmed() {
				return nil, refusal(connect.CodeFailedPrecondition, api.Errorf(api.Unconfirmed, "confirm\n%s", loss))
			}
			written = true
			return &apiv1.ApplyResponse{}, nil
		}}, "volume/shop/data", "")

		f.run(t, line...).wantErr(t, exit.Error, loss, "add --yes")
		if written {
			t.Errorf("%q has deleted the volume", line)
		}
		f.run(t, append(line, "--yes")...).wantErr(t, exit.OK, loss)
		if !written {
			t.Errorf("%q with --yes has not deleted the volume", line)
		}
	}
}

func TestAFileDeletesItsDataOnlyOnRequest(t *testing.T) {
	file := filepath.Join(t.TempDir(), "shop.yaml")
	specs := "{kind: Volume, name: data, namespace: shop, spec: {}}\n---\n{kind: Config, name: app, namespace: shop, spec: {}}"
	if err := os.WriteFile(file, []byte(specs), 0o600); err != nil {
		t.Fatal(err)
	}

	for flag, want := range map[string]string{"--yes": "config/shop/app", "--with-data": "volume/shop/data config/shop/app"} {
		var got *apiv1.ApplyRequest
		having(taker(&got), "volume/shop/data config/shop/app", "").run(t, "delete", "-f", file, flag).wantOut(t)
		if keys := editedKeys(got); keys != want {
			t.Errorf("with %s, it deletes %s, want %s", flag, keys, want)
		}
	}
}
