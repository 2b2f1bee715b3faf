package cli

import (
	"errors"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

type lineStream = connect.ServerStream[apiv1.LogLine]

func TestMergedLogsAreAskedOfThePeer(t *testing.T) {
	var got *apiv1.LogsRequest
	f := having(&fake{}, "deployment/web", "")
	f.logs = func(r *apiv1.LogsRequest, s *lineStream) error {
		got = r
		return errors.Join(
			s.Send(&apiv1.LogLine{Pod: "web-0", Container: "app", Line: []byte("one")}),
			s.Send(&apiv1.LogLine{Pod: "web-1", Container: "proxy", Line: []byte("two")}))
	}

	web, shop := &apiv1.Key{Kind: "Deployment", Namespace: "default", Name: "web"}, &apiv1.Key{Namespace: "shop"}
	for _, c := range []struct {
		args []string
		want *apiv1.LogsRequest
	}{
		{[]string{"web", "--all", "--grep", "o"}, &apiv1.LogsRequest{All: true, Key: web, Grep: "o"}},
		{[]string{"web", "--all", "--tail", "3"}, &apiv1.LogsRequest{All: true, Key: web, Tail: 3, TailEach: true}},
		{[]string{"namespace/shop", "--all", "--tail", "3"}, &apiv1.LogsRequest{All: true, Key: shop, Tail: 3}},
		{[]string{"namespace/shop", "--tail", "0", "-f"}, &apiv1.LogsRequest{All: true, Key: shop, Tail: -1, Follow: true}},
		{[]string{"namespace/shop", "-l", "a=b"}, &apiv1.LogsRequest{All: true, Key: shop, Labels: map[string]string{"a": "b"}}},
		{[]string{"project/shop"}, &apiv1.LogsRequest{All: true, Key: shop}},
		{[]string{"project/shop", "--all", "-n", "shop"}, &apiv1.LogsRequest{All: true, Key: shop}},
		{[]string{"-l", "a=b"}, &apiv1.LogsRequest{All: true, Key: &apiv1.Key{Namespace: "default"}, Labels: map[string]string{"a": "b"}}},
	} {
		f.run(t, append([]string{"logs"}, c.args...)...).wantOut(t, "web-0 | one\nweb-1/proxy | two\n")
		if !proto.Equal(got, c.want) {
			t.Errorf("%q asks for %v, want %v", c.args, got, c.want)
		}
	}
}

func TestIncompleteLogsFail(t *testing.T) {
	f := &fake{logs: func(_ *apiv1.LogsRequest, s *lineStream) error {
		return errors.Join(
			s.Send(&apiv1.LogLine{Stream: "notice", Line: []byte("the lines of m2 are missing")}),
			s.Send(&apiv1.LogLine{Pod: "web-1", Container: "app", Line: []byte("hello")}),
			errors.New("the output is incomplete"))
	}}
	o := f.run(t, "logs", "deployment/web", "--all")
	if o.code != exit.Error || o.out != "web-1 | hello\n" || o.errs != "the lines of m2 are missing\npeer: the output is incomplete\n" {
		t.Errorf("got %+v", o)
	}
}

func TestUntilIncludesTheTimeThatItNames(t *testing.T) {
	var got *apiv1.LogsRequest
	f := &fake{logs: func(r *apiv1.LogsRequest, _ *lineStream) error {
		got = r
		return nil
	}}
	for text, length := range map[string]int64{"2030-01-02": 86400e3, "2030-01-02 15:04": 60e3, "2030-01-02T15:04:05.678Z": 1} {
		f.run(t, "logs", "pod/web", "--since", text, "--until", text).wantOut(t, "")
		if ms := got.GetUntilMs() - got.GetSinceMs(); ms != length {
			t.Errorf("%s lasts %d ms, want %d", text, ms, length)
		}
	}
	f.run(t, "logs", "pod/web", "--until", "noon").wantErr(t, exit.Error, "--until: ")
}

func TestLogsAsJSON(t *testing.T) {
	f := &fake{logs: func(_ *apiv1.LogsRequest, s *lineStream) error {
		return errors.Join(
			s.Send(&apiv1.LogLine{Stream: "notice", Line: []byte("waiting for m2")}),
			s.Send(&apiv1.LogLine{TimeNs: 1e9, Stream: "stdout", Pod: "web-0", Container: "app", Machine: "m1", Line: []byte("<a>\x1b\n")}),
			s.Send(&apiv1.LogLine{TimeNs: 1e9 + 1, Stream: "stderr", Pod: "web-1", Container: "app", Machine: "m2", Line: []byte("\xff")}))
	}}
	want := `{"time":"1970-01-01T00:00:01.000000000Z","stream":"stdout","pod":"web-0","container":"app","machine":"m1","line":"<a>\u001b"}
{"time":"1970-01-01T00:00:01.000000001Z","stream":"stderr","pod":"web-1","container":"app","machine":"m2",` +
		`"line":"\ufffd","lineBase64":"/w=="}` + "\n"
	o := having(f, "deployment/web", "").run(t, "logs", "namespace/shop", "-o", "json", "-t")
	if got := strings.ReplaceAll(o.out, "\ufffd", `\ufffd`); got != want || o.errs != "waiting for m2\n" {
		t.Errorf("got %+v, want the output %s", o, want)
	}
	f.run(t, "logs", "namespace/shop", "-o", "yaml").wantErr(t, exit.Error, "json")
}

func TestLogsOfAPodThatHasEnded(t *testing.T) {
	f := &fake{logs: func(r *apiv1.LogsRequest, s *lineStream) error {
		if !r.GetAll() {
			return refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "pod/web does not exist"))
		}
		return s.Send(&apiv1.LogLine{Pod: "web", Container: "app", Line: []byte("last words")})
	}}
	o := f.run(t, "logs", "pod/web")
	if o.code != exit.OK || o.out != "last words\n" || o.errs != "pod/web is not running; this is its output from before\n" {
		t.Errorf("got %+v", o)
	}
}

func TestARunningPodWithSeveralContainersHasNotEnded(t *testing.T) {
	pair := &apiv1.Object{Key: web(), Fields: map[string]string{"spec.containers.a.image": `"a"`, "spec.containers.b.image": `"b"`}}
	pair.Status = map[string]string{"status.machine": `"m1"`}
	f := &fake{get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
		return &apiv1.GetResponse{Objects: []*apiv1.Object{pair}}, nil
	}}
	f.logs = func(r *apiv1.LogsRequest, s *lineStream) error {
		if !r.GetAll() {
			return refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "pod/web has several containers; name one with -c"))
		}
		return s.Send(&apiv1.LogLine{Pod: "web", Container: "a", Line: []byte("hello")})
	}
	f.run(t, "logs", "pod/web").wantErr(t, exit.Error, "name one with -c")
}

func TestAStoppedPodWithASidecarHasOutputFromBefore(t *testing.T) {
	for _, status := range []map[string]string{nil, {"status.machine": `"m1"`, "status.containers.app.id": `"1"`}} {
		spec := map[string]string{"spec.containers.app.image": `"a"`, "spec.containers.proxy.role": `"sidecar"`}
		f := &fake{get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
			return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: web(), Fields: spec, Status: status}}}, nil
		}}
		f.logs = func(r *apiv1.LogsRequest, s *lineStream) error {
			if !r.GetAll() {
				return refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "pod/web is stopped"))
			}
			return s.Send(&apiv1.LogLine{Pod: "web", Container: "app", Line: []byte("last words")})
		}
		if o := f.run(t, "logs", "pod/web"); o.code != exit.OK || o.out != "last words\n" {
			t.Errorf("with the status %v: got %+v", status, o)
		}
	}
}

// withPods returns a peer that has pods of the deployment web, as NAMESPACE/NAME. Each has its name as the label is.
func withPods(names ...string) *fake {
	var pods []*apiv1.Object
	for _, full := range names {
		namespace, name, _ := strings.Cut(full, "/")
		pods = append(pods, &apiv1.Object{
			Key:    &apiv1.Key{Kind: "Pod", Namespace: namespace, Name: name},
			Fields: map[string]string{"spec.parent.object": api.Str("deployment/web"), "spec.labels.is": api.Str(name)},
		})
	}
	return &fake{get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) { return &apiv1.GetResponse{Objects: pods}, nil }}
}

func TestALabelFindsItsNamespace(t *testing.T) {
	f := withPods("shop/cart", "shop/db", "bank/db")
	f.logs = func(r *apiv1.LogsRequest, s *lineStream) error {
		if r.GetKey().GetNamespace() != "shop" {
			return connect.NewError(connect.CodePermissionDenied, errors.New("no role"))
		}
		return s.Send(&apiv1.LogLine{Pod: "cart", Container: "app", Line: []byte("hello")})
	}
	f.run(t, "logs", "-l", "is=cart").wantOut(t, "cart | hello\n")
	f.run(t, "logs", "-l", "is=db").wantErr(t, exit.Error, "the namespaces bank, shop have pods")
	f.run(t, "logs", "-l", "is=other").wantErr(t, exit.Error, "no pod has these labels")
}
