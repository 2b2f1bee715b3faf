package cli

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// For programs, a command prints its whole answer as one value, and keeps its exit code.
func TestAnswersForPrograms(t *testing.T) {
	var got *apiv1.ApplyRequest
	f := taker(&got)
	f.plan = func(*apiv1.ApplyRequest) (*apiv1.PlanResponse, error) {
		return &apiv1.PlanResponse{Objects: []*apiv1.ObjectPlan{{Key: web(), Result: "changed"}}}, nil
	}
	f.doctor = func() (*apiv1.DoctorResponse, error) {
		return &apiv1.DoctorResponse{Findings: []*apiv1.Finding{{What: "firewall"}}}, nil
	}
	f.events = func(_ *apiv1.EventsRequest, s *connect.ServerStream[apiv1.Event]) error {
		return errors.Join(s.Send(&apiv1.Event{Key: web(), Step: "image"}), s.Send(&apiv1.Event{Key: web(), Step: "network"}))
	}
	file := write(t, "web.yaml", webYAML)
	for line, want := range map[string]struct {
		code  int
		lines []string // a part of each value
	}{
		"apply -o json -f " + file: {exit.OK, []string{`"5f0c9a3be1d2"`}},
		"plan -o json -f " + file:  {exit.Difference, []string{`"changed"`}},
		"doctor -o json":           {exit.Error, []string{`"firewall"`}},
		"events -o json":           {exit.OK, []string{`"image"`, `"network"`}},
	} {
		o := f.run(t, strings.Fields(line)...)
		if o.code != want.code || o.errs != "" {
			t.Errorf("%s: %+v, want code %d and no message", line, o, want.code)
		}
		read := json.NewDecoder(strings.NewReader(o.out))
		for _, part := range want.lines {
			var value json.RawMessage
			if err := read.Decode(&value); err != nil || !strings.Contains(string(value), part) {
				t.Errorf("%s: %v: %s lacks %s", line, err, value, part)
			}
		}
		if read.More() {
			t.Errorf("%s: there is more: %s", line, o.out)
		}
	}
	got = nil
	f.run(t, "apply", "-o", "frob", "-f", file).wantErr(t, exit.Error, `-o "frob": the values are json and yaml`)
	if got != nil {
		t.Error("apply with a wrong -o changed something")
	}
	f.run(t, "machine", "ls", "-o", "name").wantErr(t, exit.Error, `-o "name": the values are wide, json and yaml`)
	f.run(t, "events", "-o", "yaml").wantErr(t, exit.Error, `-o "yaml": the only value is json`)
}

// exec of a command that can't be started returns the exit code of a shell.
func TestExecOfNoCommand(t *testing.T) {
	for said, code := range map[string]int{
		`exec: "ls": executable file not found in $PATH`:                   exit.NoCommand,
		`exec: "/x": stat /x: no such file or directory`:                   exit.NoCommand,
		`exec /etc/passwd: permission denied`:                              exit.NotRunnable,
		`the machine is silent, and nobody knows whether that will change`: exit.Error,
	} {
		f := &fake{exec: func(s *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
			return refusal(connect.CodeInvalidArgument, api.Errorf(api.Invalid, "run ls in container app: %s", said))
		}}
		f.run(t, "exec", "web", "--", "ls").wantErr(t, code, said)
	}
}
