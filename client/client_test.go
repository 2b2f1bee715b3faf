package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
)

// echo is a peer that answers Why with err, and returns the input of Exec.
type echo struct {
	apiv1connect.UnimplementedStarlingHandler
	err error
}

func (e echo) Why(context.Context, *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
	return &apiv1.WhyResponse{}, e.err
}

func (e echo) Exec(_ context.Context, s *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
	for {
		in, err := s.Receive()
		if err != nil {
			return nil
		}
		if err := s.Send(&apiv1.ExecOutput{Stdout: in.GetStdin()}); err != nil {
			return err
		}
	}
}

// serve starts a peer of an older version, which supports only HTTP/2.
// serve starts a peer.
func serve(t *testing.T, e echo) *Client {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle(apiv1connect.NewStarlingHandler(e))
	server := &http.Server{Handler: mux, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	socket := filepath.Join(t.TempDir(), "peer.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- server.Serve(l) }()
	c := New(socket)
	t.Cleanup(func() {
		c.Close()
		server.Close()
		<-done
	})
	return c
}

// A stream works in both directions at once: each answer arrives before the next message is sent.
func TestBothWaysAtOnce(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	stream, err := serve(t, echo{}).Exec(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		said := fmt.Sprintf("word %d", i)
		if err := stream.Send(&apiv1.ExecInput{Stdin: []byte(said)}); err != nil {
			t.Fatal(err)
		}
		heard, err := stream.Receive()
		if err != nil || string(heard.GetStdout()) != said {
			t.Fatalf("the answer to %q is %q (%v)", said, heard.GetStdout(), err)
		}
	}
	if err := stream.CloseRequest(); err != nil {
		t.Error(err)
	}
}

func TestErrorsKeepCodeAndProblems(t *testing.T) {
	sent := connect.NewError(connect.CodeInvalidArgument, &api.Error{
		Code: api.SpecInvalid, Message: "pod/web is not valid",
		Problems: []api.Problem{{Path: "spec.restart", Message: "it is one of: always, never"}, {Message: "and: the whole is wrong"}},
	})
	sent.Meta().Set(apiv1.CodeHeader, api.SpecInvalid)
	_, err := serve(t, echo{err: sent}).Why(t.Context(), &apiv1.WhyRequest{})
	if !Is(err, api.SpecInvalid) || Is(err, api.NotFound) {
		t.Errorf("the code of %v is lost", err)
	}
	got := (*api.Error)(nil)
	if !errors.As(AsError(err), &got) {
		t.Fatalf("%v is no *api.Error", err)
	}
	want := []api.Problem{{Path: "spec.restart", Message: "it is one of: always, never"}, {Message: "and: the whole is wrong"}}
	if got.Message != "pod/web is not valid" || !reflect.DeepEqual(got.Problems, want) {
		t.Errorf("got %q and %+v, want %+v", got.Message, got.Problems, want)
	}
	if again := AsError(fmt.Errorf("wrapped: %w", got)); again.Error() != "wrapped: "+got.Error() {
		t.Errorf("reading an error twice makes it %q", again)
	}
}

func TestNoPeer(t *testing.T) {
	dir := t.TempDir()
	dead := filepath.Join(dir, "dead.sock")
	l, err := net.Listen("unix", dead)
	if err != nil {
		t.Fatal(err)
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	l.Close()
	file := filepath.Join(dir, strings.Repeat("x", 200))
	for socket, want := range map[string]string{
		filepath.Join(dir, "none.sock"): "no peer is running at",
		dead:                            "no peer is running at",
		file:                            "connect to the peer at",
	} {
		_, err := New(socket).Why(t.Context(), &apiv1.WhyRequest{})
		if got := AsError(err); !strings.HasPrefix(got.Error(), want) || !strings.Contains(got.Error(), socket) {
			t.Errorf("%s: got %q, want %q and the socket", socket, got, want)
		}
	}
	denied := &NoPeerError{Socket: dead, Err: os.ErrPermission}
	if !strings.Contains(denied.Error(), "sudo") {
		t.Errorf("a socket of root's says %q, and not to use sudo", denied)
	}
}

func TestEndedPeer(t *testing.T) {
	for _, gone := range []error{
		connect.NewError(connect.CodeUnavailable, errors.New("unexpected EOF")),
		connect.NewError(connect.CodeCanceled, syscall.ECONNRESET), // package connect takes it for a client that left
	} {
		if got := AsError(gone); !strings.Contains(got.Error(), "ended before it answered") || !errors.Is(got, gone) {
			t.Errorf("a peer that went away says %q", got)
		}
		if once, twice := AsError(gone), AsError(AsError(gone)); once.Error() != twice.Error() {
			t.Errorf("converted twice, it says %q", twice)
		}
	}
	if got := AsError(nil); got != nil {
		t.Errorf("no error becomes %v", got)
	}
}
