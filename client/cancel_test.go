package client

import (
	"context"
	"net"
	"net/http"
	"path/filepath"
	"testing"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
)

func TestAnOpenStreamEndsWithItsContext(t *testing.T) {
	ended := make(chan struct{})
	handler := connect.NewBidiStreamHandler(apiv1connect.StarlingExecProcedure,
		func(ctx context.Context, s *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
			defer close(ended)
			err := s.Send(&apiv1.ExecOutput{})
			<-ctx.Done()
			return err
		})

	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler, Protocols: new(http.Protocols)}
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(listener)
	defer server.Close()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream, err := New(socket).Exec(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Receive(); err != nil {
		t.Fatal(err)
	}

	cancel()
	<-ended
	if _, err := stream.Receive(); connect.CodeOf(err) != connect.CodeCanceled {
		t.Errorf("the stream ends with %v, want it canceled", err)
	}
}
