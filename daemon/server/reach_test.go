package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/logs/podlogs"
)

// Connection errors name the machine. Errors that the machine returns are passed on unchanged.
func TestFaultsOnTheWayNameTheMachine(t *testing.T) {
	m, ctx := reach("m3"), context.Background()
	lost := m.fault(ctx, connect.NewError(connect.CodeUnavailable, errors.New("http2: client connection lost")))
	if want := "machine m3 can't be reached: http2: client connection lost"; lost == nil || connect.CodeOf(lost) != connect.CodeUnavailable {
		t.Fatalf("got %v, want %q", lost, want)
	} else if said := new(connect.Error); !errors.As(lost, &said) || said.Message() != want || said.Meta().Get(apiv1.CodeHeader) != api.MachineUnreachable {
		t.Errorf("got %q, want %q", said.Message(), want)
	}
	gone, cancel := context.WithCancel(ctx)
	cancel()
	own := connect.NewError(connect.CodeCanceled, context.Canceled)
	answer := connect.NewWireError(connect.CodeNotFound, errors.New("pod/web does not exist"))
	for _, err := range []error{nil, io.EOF, answer} {
		if got := m.fault(ctx, err); got != err {
			t.Errorf("%v became %v", err, got)
		}
	}
	if got := m.fault(gone, own); got != own {
		t.Errorf("%v became %v", own, got)
	}
	late, cancel := context.WithTimeout(ctx, 0)
	defer cancel()
	slow := m.fault(late, connect.NewError(connect.CodeDeadlineExceeded, context.DeadlineExceeded))
	if want := "machine m3 did not answer in time"; rpc.Message(slow) != want {
		t.Errorf("got %q, want %q", rpc.Message(slow), want)
	}
}

func TestAStreamThatBreaksOffSaysThatTheConnectionWasLost(t *testing.T) {
	// The answer ends within the five bytes that precede a message, or within the message.
	for _, sent := range []string{"\x00\x00", "\x00\x00\x00\x00\x09cut"} {
		machine := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", r.Header.Get("Content-Type"))
			w.Header().Set("Content-Length", "100")
			_, _ = io.WriteString(w, sent)
		}))
		defer machine.Close()

		name := machine.Listener.Addr().String()
		err := podlogs.Pass(t.Context(), NewMemberClient(machine.Client(), name), &apiv1.LogsRequest{}, nil)
		if want := "the connection to machine " + name + " was lost"; err == nil || rpc.Message(err) != want {
			t.Errorf("after %q, got %v, want %q", sent, err, want)
		} else if code := api.CodeOf(err); code != api.MachineUnreachable {
			t.Errorf("after %q, the code is %s", sent, code)
		}
	}
}
