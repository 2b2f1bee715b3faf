package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

func TestComposeHelpListsItsCommands(t *testing.T) {
	for _, line := range []string{"compose --help", "compose -h", "help compose"} {
		(&fake{}).typing(t, line, "").wantOut(t, "\n  up ", "\n  down ", "\n  run ", "\n  logs ", "-n PROJECT")
	}
}

func TestComposeSaysHowToNameAProject(t *testing.T) {
	for _, line := range []string{
		"run -p staging web", "-p staging run web", "--project-name staging exec web ls", "-p staging ps", "stop -p staging", "up -p staging",
	} {
		(&fake{}).typing(t, "compose "+line, "").wantErr(t, exit.Error, "write -n PROJECT")
	}
}

func TestComposeRunPutsTheEntrypointBeforeTheCommand(t *testing.T) {
	f := having(&fake{}, "deployment/shop/web", "")
	f.oneOff = func(s *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
		first, err := s.Receive()
		args := fmt.Appendf(nil, "%q", first.GetStart().GetArgs())
		return cmp.Or(err, s.Send(&apiv1.ExecOutput{}), s.Send(&apiv1.ExecOutput{Stdout: args, Exited: true}))
	}
	run := func(entrypoint, rest string) outcome {
		return f.run(t, append([]string{"compose", "run", "-n", "shop", "--entrypoint", entrypoint}, strings.Fields(rest)...)...)
	}

	run("sh", "web").wantOut(t, `["sh"]`)
	run(`sh -c 'echo $0'`, "web -- a").wantOut(t, `["sh" "-c" "echo $0" "a"]`)
	run("", "web ls -l").wantOut(t, `["ls" "-l"]`)
	run("", "web").wantErr(t, exit.Error, "--entrypoint is empty")
	run("sh 'a", "web").wantErr(t, exit.Error, "--entrypoint", "quotes")
	run("a && b", "web").wantErr(t, exit.Error, "--entrypoint", "sh -c")
}

func (f *fake) RunOneOff(ctx context.Context, s *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
	if f.oneOff == nil {
		return f.UnimplementedStarlingHandler.RunOneOff(ctx, s)
	}
	return f.oneOff(s)
}
