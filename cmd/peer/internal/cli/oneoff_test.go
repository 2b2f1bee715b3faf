package cli

import (
	"strings"
	"testing"

	"starling.dev/starling/cmd/peer/internal/exit"
)

func TestAOneOffCommandRefusesWhatItCannotMean(t *testing.T) {
	for line, want := range map[string]string{
		"run --like web --image= -- sh":  "--image is empty",
		"run --like web --cpu 1 -- sh":   "--cpu is for a pod that stays",
		"compose run web":                "no Compose file; name the project with -n",
		"compose run -n a --build web":   "need a Compose file",
		"compose run -n a --pull x web":  "write always or missing",
		"run --like web -d -- sh":        "--detach is for a pod that stays",
		"run --like web --dry-run -- sh": "--dry-run",
		"run --like web console -- sh":   `"console": a one-off pod takes no name`,
		"run --like= -- sh":              "the name is empty",
		"run --like web -t -- sh":        "-t needs a terminal",
		"run --like web -w tmp -- sh":    "not an absolute path",
		"run web --image a --volumes":    "--volumes needs --like APP",
		"compose run -n shop":            "name a service",
		"run --like web -- sh":           "peer: the peer does not know this command; it runs another version of the program: unimpl",
	} {
		having(&fake{}, "deployment/web", "").run(t, strings.Fields(line)...).wantErr(t, exit.Error, want)
	}
}
