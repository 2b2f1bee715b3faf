package cli

import (
	"errors"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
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
		{[]string{"namespace/shop", "--tail", "0", "-f"}, &apiv1.LogsRequest{All: true, Key: shop, Tail: -1, Follow: true}},
		{[]string{"namespace/shop", "-l", "a=b"}, &apiv1.LogsRequest{All: true, Key: shop, Labels: map[string]string{"a": "b"}}},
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
	if o.code != exitError || o.out != "web-1 | hello\n" || o.errs != "the lines of m2 are missing\npeer: the output is incomplete\n" {
		t.Errorf("got %+v", o)
	}
}

func TestAnOlderPeerDoesNotSeemToMergeOrSearch(t *testing.T) {
	f := &fake{oldLogs: true, logs: func(_ *apiv1.LogsRequest, s *lineStream) error { return s.Send(&apiv1.LogLine{Line: []byte("hello")}) }}
	f.run(t, "logs", "pod/web", "--all").wantErr(t, exitError, "older release")
	f.run(t, "logs", "pod/web", "--grep", "x").wantErr(t, exitError, "older release")
	f.run(t, "logs", "pod/web").wantOut(t, "hello\n")
}

func TestLogsOfAPodThatHasEnded(t *testing.T) {
	f := &fake{logs: func(r *apiv1.LogsRequest, s *lineStream) error {
		if !r.GetAll() {
			return refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "pod/web does not exist"))
		}
		return s.Send(&apiv1.LogLine{Pod: "web", Container: "app", Line: []byte("last words")})
	}}
	o := f.run(t, "logs", "pod/web")
	if o.code != exitOK || o.out != "last words\n" || o.errs != "pod/web is not running; this is its output from before\n" {
		t.Errorf("got %+v", o)
	}
}

func TestARunningPodWithSeveralContainersHasNotEnded(t *testing.T) {
	pair := &apiv1.Object{Key: web(), Fields: map[string]string{"spec.containers.a.image": `"a"`, "spec.containers.b.image": `"b"`}}
	f := &fake{get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
		return &apiv1.GetResponse{Objects: []*apiv1.Object{pair}}, nil
	}}
	f.logs = func(r *apiv1.LogsRequest, s *lineStream) error {
		if !r.GetAll() {
			return refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "pod/web has several containers; name one with -c"))
		}
		return s.Send(&apiv1.LogLine{Pod: "web", Container: "a", Line: []byte("hello")})
	}
	f.run(t, "logs", "pod/web").wantErr(t, exitError, "name one with -c")
}
