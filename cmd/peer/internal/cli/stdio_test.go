package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// talkative returns a peer with a pod that has output, and whose commands run until their input ends.
func talkative() *fake {
	f := watching(podAt("converged", "ready"))
	f.get = func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
		return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: web()}}}, nil
	}
	f.logs = func(_ *apiv1.LogsRequest, s *connect.ServerStream[apiv1.LogLine]) error {
		return s.Send(&apiv1.LogLine{Line: []byte("hello")})
	}
	f.exec = func(s *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
		for {
			in, err := s.Receive()
			if err != nil {
				return err
			}
			if in.GetCloseStdin() {
				return s.Send(&apiv1.ExecOutput{Stdout: []byte("dump"), Exited: true})
			}
		}
	}
	f.load = func(s *connect.ClientStream[apiv1.Chunk]) (*apiv1.ImagesResponse, error) {
		for s.Receive() {
		}
		return &apiv1.ImagesResponse{}, s.Err()
	}
	return f
}

// Copy discards its input, and sends nothing.
func (f *fake) Copy(_ context.Context, s *connect.BidiStream[apiv1.CopyData, apiv1.CopyData]) error {
	for {
		if _, err := s.Receive(); err != nil {
			return nil
		}
		f.copied.Add(1)
	}
}

func TestSmallFilesShareAMessage(t *testing.T) {
	dir, peer := t.TempDir(), talkative()
	for i := range 100 {
		if err := os.WriteFile(filepath.Join(dir, strconv.Itoa(i)), []byte("small"), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	execute(t, peer.serve(t), typed{args: []string{"cp", dir, "pod/web:/"}}).wantOut(t)
	if got := peer.copied.Load(); got != 2 {
		t.Errorf("100 small files take %d messages, want the request and one more", got)
	}
}

func TestCommandsFailOnAFullDisk(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	socket := talkative().serve(t)

	for _, line := range []string{
		"exec pod/web -- dump", "logs pod/web", "get pods", "get pods -o json", "get pods -w", "why pod/web", "help",
	} {
		var errs bytes.Buffer
		code := typed{args: strings.Fields(line)}.run(socket, full, &errs)
		if code != exit.Error || !strings.Contains(errs.String(), "no space left") {
			t.Errorf("%s: exit code %d, and it said %q", line, code, &errs)
		}
	}
}

func TestExecFailsIfItsInputDoes(t *testing.T) {
	line := typed{args: strings.Fields("exec -i pod/web -- restore"), in: iotest.ErrReader(syscall.EIO)}
	execute(t, talkative().serve(t), line).wantErr(t, exit.Error, "the input is incomplete")
}

// blocked is a terminal or pipe that never answers. The user presses Ctrl-C once a command waits for it.
type blocked struct {
	interrupt func()
	end       <-chan struct{}
}

func (b blocked) Read([]byte) (int, error) {
	b.interrupt()
	<-b.end
	return 0, io.ErrClosedPipe
}

func (b blocked) Write(data []byte) (int, error) { return b.Read(data) }

func TestCtrlCEndsBlockedCommands(t *testing.T) {
	socket := talkative().serve(t)
	for _, line := range []string{"plan -f -", "secret set db password", "image load -f -", "cp - pod/web:/", "logs pod/web"} {
		ctx, interrupt := context.WithCancel(t.Context())
		stuck := blocked{interrupt, t.Context().Done()}

		var errs bytes.Buffer
		if code := (typed{args: strings.Fields(line), in: stuck, ctx: ctx}).run(socket, stuck, &errs); code != exit.Interrupted {
			t.Errorf("%s: exit code %d, and it said %q", line, code, &errs)
		}
		interrupt()
	}
}

func TestCtrlCEndsTheReadingOfAComposeProject(t *testing.T) {
	dir := t.TempDir()
	variables := filepath.Join(dir, "variables")
	err := errors.Join(syscall.Mkfifo(variables, 0o600), os.WriteFile(dir+"/compose.yaml", []byte("services: {a: {image: a}}"), 0o600))
	if err != nil {
		t.Fatal(err)
	}

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	go func() {
		silent, _ := os.OpenFile(variables, os.O_WRONLY, 0) // returns once the command reads it
		interrupt()
		<-t.Context().Done()
		silent.Close()
	}()

	var errs bytes.Buffer
	command := typed{args: []string{"plan", "-f", dir + "/compose.yaml", "--env-file", variables}, ctx: ctx}
	if code := command.run(talkative().serve(t), &errs, &errs); code != exit.Interrupted {
		t.Errorf("exit code %d, and it said %q", code, &errs)
	}
}

type endless struct{}

func (endless) Read(to []byte) (int, error) { return len(to), nil }

func TestEndlessInputIsRefused(t *testing.T) {
	execute(t, talkative().serve(t), typed{args: []string{"plan", "-f", "-"}, in: endless{}}).wantErr(t, exit.Error, "limit of 16 MiB")
}

func TestTailZeroPrintsOnlyNewLines(t *testing.T) {
	f := talkative()
	f.logs = func(r *apiv1.LogsRequest, s *connect.ServerStream[apiv1.LogLine]) error {
		err := s.Send(&apiv1.LogLine{TimeNs: 5e9, Line: []byte("old")})
		if err != nil || !r.GetFollow() {
			return err
		}
		return s.Send(&apiv1.LogLine{TimeNs: 5e9 + 1, Line: []byte("new")})
	}

	for flags, want := range map[string]string{"--tail 0": "", "--tail 0 -f": "new\n", "--tail -1": "old\n", "-f": "old\nnew\n"} {
		if o := f.run(t, strings.Fields("logs pod/web "+flags)...); o.code != exit.OK || o.out != want {
			t.Errorf("%s: %+v", flags, o)
		}
	}
}

func TestWaitSaysThatAnObjectDoesNotExist(t *testing.T) {
	o := watching(gone(), podAt("converged", "ready")).run(t, "wait", "pod/web", "--for", "converged")
	o.wantErr(t, exit.OK, "pod/web does not exist")
}

func TestTimesAsPeopleWriteThem(t *testing.T) {
	c := terminal.Clock{Now: func() time.Time { return at.In(time.FixedZone("", 3600)) }}
	for text, want := range map[string]string{
		"3":                    "3",
		"2026-12-26":           "2026-12-26T23:59:59.999+01:00",
		"2026-12-26 14:30":     "2026-12-26T14:30:59.999+01:00",
		"2026-12-26T14:30:05Z": "2026-12-26T14:30:05Z",
		"26.12.2026":           "",
		"2026-13-01":           "",
	} {
		if got, err := c.RevisionOrTime(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}

	if ms, _ := c.Since("1970-01-02"); ms != 23*3600*1000 {
		t.Errorf("--since begins at %d ms", ms)
	}
}
