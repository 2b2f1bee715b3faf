package server

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/feature/logs/logtest"
	"starling.dev/starling/feature/logs/podlogs"
)

// interrupted is a server that is told to stop during each call for logs.
type interrupted struct {
	apiv1connect.UnimplementedStarlingHandler
	stop context.CancelFunc
}

func (i interrupted) Logs(ctx context.Context, req *apiv1.LogsRequest, out *connect.ServerStream[apiv1.LogLine]) error {
	i.stop()
	return (&Server{forMachines: true}).Logs(ctx, req, out)
}

func TestAFollowedLogDoesNotEndSilentlyWithItsPeer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	_, handler := apiv1connect.NewStarlingHandler(interrupted{stop: stop})
	served := make(chan error)
	go func() { served <- Serve(ctx, l, handler) }()

	other := apiv1connect.NewStarlingClient(http.DefaultClient, "http://"+l.Addr().String())
	err = podlogs.Pass(t.Context(), other, &apiv1.LogsRequest{All: true, Follow: true}, nil)
	if connect.CodeOf(err) != connect.CodeUnavailable {
		t.Errorf("got %v", err)
	}

	stop()
	if err := <-served; err != nil {
		t.Error(err)
	}
}

func TestOnlyLongLinesAreCompressedForAnotherMachine(t *testing.T) {
	for text, want := range map[string]bool{"a short line": false, strings.Repeat("long", 2000): true} {
		machine := logtest.New(t, 1<<20)
		machine.Say("web-1", text)

		// A message begins with its flags, of which the lowest says that it is compressed, and its length.
		query := `{"all":true,"key":{"namespace":"shop"}}`
		message := append([]byte{0, 0, 0, 0, byte(len(query))}, query...)
		req := httptest.NewRequest(http.MethodPost, apiv1connect.StarlingLogsProcedure, bytes.NewReader(message))
		req.Header.Set("Content-Type", "application/connect+json")
		req.Header.Set("Connect-Accept-Encoding", "gzip")
		answer := httptest.NewRecorder()
		(&Server{cfg: Config{Logs: machine.Store}}).ForMembers().Handler().ServeHTTP(answer, req)

		count := answer.Body.Next(5) // the number of lines comes first
		answer.Body.Next(int(count[4]))
		flags, err := answer.Body.ReadByte()
		if err != nil || flags > 1 {
			t.Fatalf("the answer has no line: flags %d, %q, %v", flags, answer.Body, err)
		}
		if compressed := flags == 1; compressed != want {
			t.Errorf("a line of %d bytes: compressed is %t", len(text), compressed)
		}
	}
}

func TestAnotherMachineGetsLinesInBatchesIfItAsks(t *testing.T) {
	const lines = 5000
	machine := logtest.New(t, 1<<20)
	machine.Write("web-1", 1, 1, slices.Repeat([]string{logtest.Line(time.Now(), "hello")}, lines)...)
	server := httptest.NewTLSServer((&Server{cfg: Config{Logs: machine.Store}}).ForMembers().Handler())
	defer server.Close()

	other := NewMemberClient(server.Client(), strings.TrimPrefix(server.URL, "https://"))
	req := &apiv1.LogsRequest{All: true, Key: &apiv1.Key{Namespace: "shop"}}
	messages, got := 0, 0
	err := rpc.ReadLogs(t.Context(), other, req, func(batch []*apiv1.LogLine) error {
		messages++
		got += len(batch)
		return nil
	})
	if err != nil || got != 1+lines || messages > lines/10 { // their number comes first
		t.Errorf("got %d lines in %d messages (%v), want %d in few", got, messages, err, 1+lines)
	}

	single, err := other.Logs(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	defer single.Close()
	for got = 0; single.Receive(); {
		got++
	}
	if got != 1+lines {
		t.Errorf("a caller that knows no batches got %d messages, want %d", got, 1+lines)
	}
}
