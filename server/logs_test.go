package server

import (
	"context"
	"net"
	"net/http"
	"testing"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
)

// interrupted is a server that is told to stop during each call for logs.
type interrupted struct {
	apiv1connect.UnimplementedStarlingHandler
	stop context.CancelFunc
}

func (i interrupted) Logs(ctx context.Context, req *apiv1.LogsRequest, out *connect.ServerStream[apiv1.LogLine]) error {
	i.stop()
	return (&Server{member: true}).Logs(ctx, req, out)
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
	err = passLogs(t.Context(), other, &apiv1.LogsRequest{All: true, Follow: true}, nil)
	if connect.CodeOf(err) != connect.CodeUnavailable {
		t.Errorf("got %v", err)
	}

	stop()
	if err := <-served; err != nil {
		t.Error(err)
	}
}
