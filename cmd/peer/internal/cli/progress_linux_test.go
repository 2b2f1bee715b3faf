package cli

import (
	"bufio"
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"golang.org/x/term"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

func TestASlowCommandSaysWhatItWaitsFor(t *testing.T) {
	keyboard, terminal := openTerminal(t)
	screen := bufio.NewReader(keyboard)
	f := &fake{watch: func(_ context.Context, s *connect.ServerStream[apiv1.ObjectState]) error {
		if got, err := screen.ReadString('('); got != "\rwaiting for pod/web (" {
			t.Errorf("the terminal shows %q: %v", got, err)
		}
		return s.Send(podAt("converged", "ready"))
	}}

	var out buffer
	wait := typed{args: []string{"wait", "pod/web", "--for=converged"}}
	if code := wait.run(f.serve(t), &out, terminal); code != exit.OK || out.String() != "" {
		t.Errorf("it exits with %d, and prints %q", code, out.String())
	}
	_, _ = io.WriteString(terminal, "$")
	if rest, _ := screen.ReadString('$'); !strings.HasSuffix(rest, "   \r$") {
		t.Errorf("the line is not erased: %q", rest)
	}
}

func TestNoProgressOnARawTerminal(t *testing.T) {
	_, screen := openTerminal(t)
	fd := int(screen.Fd())
	before := terminal.IsOurs(fd)
	if _, err := term.MakeRaw(fd); err != nil || !before || terminal.IsOurs(fd) {
		t.Errorf("it may draw before: %v, and afterwards: %v; %v", before, terminal.IsOurs(fd), err)
	}
}

func TestActivitiesBelongToCommands(t *testing.T) {
	root := rootCommand(quiet(func(string) string { return "" }))
	for _, name := range slices.Concat(slices.Collect(maps.Keys(activities)), withoutProgress) {
		if cmd, _, err := root.Find(strings.Fields(name)); err != nil || cmd.CommandPath() != "peer "+name {
			t.Errorf("there is no command %q", name)
		}
	}

	logs, _, _ := root.Find([]string{"logs"})
	if err := logs.ParseFlags([]string{"-f"}); err != nil {
		t.Fatal(err)
	}
	if activity, _ := activityOf(logs, nil); activity != "" {
		t.Errorf("a stream without an end is %q", activity)
	}
}
