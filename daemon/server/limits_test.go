package server

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
)

// imageLister returns an endless list of images, as a hostile member might.
type imageLister struct {
	apiv1connect.UnimplementedStarlingHandler
}

func (imageLister) Images(context.Context, *apiv1.ImagesRequest) (*apiv1.ImagesResponse, error) {
	return &apiv1.ImagesResponse{Images: []*apiv1.Image{{Name: strings.Repeat("a", maxAnswer+1)}}}, nil
}

// A few compressed kilobytes can become any amount of memory.
func TestMembersCannotSendHugeMessages(t *testing.T) {
	_, hostile := apiv1connect.NewStarlingHandler(imageLister{})
	here := httptest.NewTLSServer((&Server{forMachines: true}).Handler())
	there := httptest.NewTLSServer(hostile)
	defer here.Close()
	defer there.Close()
	_, err := NewMemberClient(there.Client(), there.Listener.Addr().String()).Images(t.Context(), &apiv1.ImagesRequest{})
	if err == nil || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("a huge answer: %v", err)
	}
	caller := apiv1connect.NewStarlingClient(here.Client(), here.URL, connect.WithSendGzip())
	_, err = caller.Explain(t.Context(), &apiv1.ExplainRequest{Path: strings.Repeat("a", maxRequest+1)})
	if connect.CodeOf(err) != connect.CodeResourceExhausted {
		t.Errorf("a huge request: %v", err)
	}
}
