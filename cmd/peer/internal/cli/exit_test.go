package cli

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// Each error is one clear message, followed by the remedy of its code if the message has none.
func TestErrorsSayWhatAndWhatToDo(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string
	}{
		{refusal(connect.CodeResourceExhausted, api.Errorf(api.DiskFull, "the disk of m1 is full")), "peer: the disk of m1 is full\nFree some space. The peer then resumes writing.\n"},
		{refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "pod/web does not exist; list the existing objects with `peer get pods`")), "peer: pod/web does not exist; list the existing objects with `peer get pods`\n"},
		{refusal(connect.CodeUnknown, api.Errorf(api.DiskFull, "`peer up` can't write")), "peer: `peer up` can't write\nFree some space."},
		{unknown(), "peer: the peer does not know this command; it runs another version of the program"},
		{connect.NewError(connect.CodeInternal, errors.New("it broke")), "peer: it broke\n"},
	} {
		f := &fake{why: func(*apiv1.WhyRequest) (*apiv1.WhyResponse, error) { return nil, c.err }}
		o := f.run(t, "why", "pod/web")
		if o.code != exit.Error || o.out != "" || !strings.HasPrefix(o.errs, c.want) {
			t.Errorf("%v: got %+v, want code 1 and %q", c.err, o, c.want)
		}
	}
}

func TestNoPeerIsSaid(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "none.sock")
	execute(t, socket, typed{args: []string{"get"}}).wantErr(t, exit.Error, "no peer is running at "+socket+"; start one with `peer up`")
	execute(t, socket, typed{args: []string{"get", "--socket", "/nowhere", "--lab", "2"}}).wantErr(t, exit.Error, "give one of them")
}

func TestWrongWordsAreSaid(t *testing.T) {
	for line, want := range map[string]string{
		"frobnicate":      `unknown command "frobnicate"`,
		"rollback":        "name the object: peer rollback OBJ",
		"why a b":         `"a b" is read as KIND NAME: unknown kind "a"`,
		"why pod a b":     `unexpected argument "b"`,
		"why frob/web":    "unknown kind",
		"status --frob":   "`peer status` has no flag --frob",
		"explain":         "name a kind or a field",
		"explain frob":    "begin with a kind",
		"switch web":      "name an object and a target",
		"exec web":        "name a pod and a command",
		"exec web sh -c":  "put -- before that command",
		"forward web":     "name a pod and its ports",
		"forward web a:b": "write two ports",
		"machine drain":   "name one machine",
		"image load":      "name the archive",
		"apply web.yaml":  "put -f before each file: peer apply -f web.yaml",
		"plan -f a b c":   "peer plan -f a -f b -f c",
		"run z hello:1":   "put --image before the image: peer run z --image hello:1\n",
		"run z hello a":   "peer run z --image hello -- a",
		"apply -f":        "flag needs an argument",
	} {
		(&fake{}).run(t, strings.Fields(line)...).wantErr(t, exit.Error, want)
	}
}

// An interrupted command prints no error.
func TestInterruptionIsQuiet(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	f := &fake{watch: func(ctx context.Context, _ *connect.ServerStream[apiv1.ObjectState]) error {
		cancel()
		<-ctx.Done()
		return ctx.Err()
	}}
	o := execute(t, f.serve(t), typed{args: []string{"wait", "web"}, ctx: ctx})
	if o.code != exit.Interrupted || o.errs != "" {
		t.Errorf("an interrupted wait ends with %+v, want code %d and silence", o, exit.Interrupted)
	}
}

func TestAPeersProblemsAreShownInTheirDocument(t *testing.T) {
	const file = "kind: Config\nname: a\n---\nkind: Config\nname: b\n"
	f := &fake{apply: func(*apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
		said := &api.Error{Code: api.SpecInvalid, Message: "in any words", Problems: []api.Problem{{Path: "name", Message: "it is wrong"}}}
		err := connect.NewError(connect.CodeInvalidArgument, said)
		err.Meta().Set(apiv1.CodeHeader, said.Code)
		err.Meta().Set(apiv1.ObjectHeader, "Config/default/b")
		return nil, err
	}}
	line := typed{args: []string{"apply", "-f", "-"}, in: strings.NewReader(file)}
	execute(t, f.serve(t), line).wantErr(t, exit.Error, "standard input:5:")
}
