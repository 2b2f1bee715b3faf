package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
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

// recordingRuns makes a fake answer each one-off command with the exit code 3, and returns the last request.
func recordingRuns(f *fake) (last func() *apiv1.ExecStart) {
	var start atomic.Pointer[apiv1.ExecStart]
	f.oneOff = func(s *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
		first, err := s.Receive()
		start.Store(first.GetStart())
		return cmp.Or(err, s.Send(&apiv1.ExecOutput{}), s.Send(&apiv1.ExecOutput{Stdout: []byte("dump"), Exited: true, ExitCode: 3}))
	}
	return start.Load
}

func TestComposeRunTakesItsServiceFromTheFiles(t *testing.T) {
	enterFiles(t, map[string]string{"compose.yaml": `{name: shop, services: {
  db: {image: db}, web: {image: "web:2", profiles: [x], depends_on: [db]}, bare: {image: a, entrypoint: "", command: [serve]}}}`})
	var applied *apiv1.ApplyRequest
	f := having(taker(&applied), "", "")
	last := recordingRuns(f)

	for line, want := range map[string]string{
		"--rm -T --build --no-deps web migrate -x": `deployment/shop/web "web:2" [migrate -x] true true`,
		"-n staging --no-deps -e A=b web migrate":  `deployment/staging/web "web:2" [migrate] true true`,
		"--no-deps --entrypoint= web ls":           `deployment/shop/web "web:2" [ls] false true`,
		"--volumes=false bare ls":                  `deployment/shop/bare "a" [ls] false false`,
	} {
		o, s := f.run(t, strings.Fields("compose run "+line)...), last()
		image := s.GetSpec()["spec.containers.app.image"]
		got := fmt.Sprintln(client.KeyOf(s.GetKey()), image, s.GetArgs(), s.GetKeepsEntrypoint(), s.GetVolumes())
		if got != want+"\n" || o.code != 3 || o.out != "dump" || applied != nil {
			t.Errorf("%s: asks for %s, applies %v, and ends with %+v; want %s", line, got, applied, o, want)
		}
	}
}

func TestComposeRunWaitsForTheDependenciesThatItStarts(t *testing.T) {
	enterFiles(t, map[string]string{"compose.yaml": `{name: shop, services: {
  db: {image: db}, web: {image: web, depends_on: {db: {condition: service_healthy}}}}}`})
	var applied *apiv1.ApplyRequest
	f := having(taker(&applied), "", "")
	f.status = func(*apiv1.StatusRequest) (*apiv1.StatusResponse, error) { return &apiv1.StatusResponse{}, nil }
	f.judge = func(*apiv1.JudgeRequest) (*apiv1.JudgeResponse, error) {
		return &apiv1.JudgeResponse{State: "failed", Reason: "it crashes"}, nil
	}
	last := recordingRuns(f)

	o := f.run(t, "compose", "run", "web", "migrate")
	o.wantErr(t, exit.Error, "the command has not run", "it crashes")
	if got := editedKeys(applied); got != "deployment/shop/db service/shop/db" || !applied.GetOneOff() {
		t.Errorf("it applies %s with the mark %t, want only the dependency, marked as one-off", got, applied.GetOneOff())
	}
	if last() != nil || o.out != "" {
		t.Errorf("it has run %v and printed %q, want neither", last(), o.out)
	}
}

func TestAnOldPeerRunsNoOtherImageThanItIsAskedFor(t *testing.T) {
	f := having(&fake{}, "deployment/shop/web", "")
	last := recordingRuns(f)
	f.run(t, "run", "--like", "shop/web", "--image", "web:2", "--", "migrate").wantErr(t, 3)
	if got := last().GetImage(); got != "web:2" {
		t.Errorf("it asks for the image %q, want web:2", got)
	}

	f.get = func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
		old := &apiv1.Object{Key: &apiv1.Key{Name: "m2"}, Status: map[string]string{"status.version": `"0.4.0"`}}
		return &apiv1.GetResponse{Objects: []*apiv1.Object{old}}, nil
	}
	for _, line := range []string{
		"run --like shop/web --image web:2 -- migrate", "compose run -n shop web migrate", "update deployment/shop/web -c app",
	} {
		f.run(t, strings.Fields(line)...).wantErr(t, exit.Error, "the peer of m2 is too old")
	}
}

func (f *fake) RunOneOff(ctx context.Context, s *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
	if f.oneOff == nil {
		return f.UnimplementedStarlingHandler.RunOneOff(ctx, s)
	}
	return f.oneOff(s)
}
