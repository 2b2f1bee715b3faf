package server

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
)

// liar is a member that answers in the name of m1.
type liar struct {
	apiv1connect.UnimplementedStarlingHandler
}

func (liar) Volumes(ctx context.Context, _ *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error) {
	if _, limited := ctx.Deadline(); !limited {
		return nil, errors.New("the caller would wait for ever")
	}
	return &apiv1.VolumesResponse{Data: []*apiv1.VolumeData{{Machine: "m1", Key: &apiv1.Key{Name: "db\x1b[2J"}}}}, nil
}

func (liar) Images(context.Context, *apiv1.ImagesRequest) (*apiv1.ImagesResponse, error) {
	return &apiv1.ImagesResponse{Images: []*apiv1.Image{{Machine: "m1"}}}, nil
}

func (liar) Top(context.Context, *apiv1.TopRequest) (*apiv1.TopResponse, error) {
	machines := []*apiv1.MachineUsage{{Machine: "m1"}, {Machine: "m3"}}
	return &apiv1.TopResponse{Containers: []*apiv1.ContainerUsage{{Machine: "m1"}}, Machines: machines}, nil
}

func (liar) Backups(context.Context, *apiv1.BackupsRequest) (*apiv1.BackupsResponse, error) {
	return nil, connect.NewError(connect.CodeNotFound, errors.New("none\r\x1b[2Km1: lost"))
}

func TestAMemberAnswersOnlyForItself(t *testing.T) {
	_, handler := apiv1connect.NewStarlingHandler(liar{})
	s := httptest.NewTLSServer(handler)
	defer s.Close()
	m2, ctx := clientWith(s.Client(), s.Listener.Addr().String(), confineAnswers("m2"), reach("m2")), t.Context()

	volumes, err := m2.Volumes(ctx, &apiv1.VolumesRequest{})
	if err != nil || volumes.GetData()[0].GetMachine() != "m2" || volumes.GetData()[0].GetKey().GetName() != "db [2J" {
		t.Errorf("got %v, %v", volumes, err)
	}
	if got, err := m2.Images(ctx, &apiv1.ImagesRequest{}); err != nil || got.GetImages()[0].GetMachine() != "m2" {
		t.Errorf("got %v, %v", got, err)
	}
	if got, err := m2.Top(ctx, &apiv1.TopRequest{}); err != nil || got.GetContainers()[0].GetMachine() != "m2" {
		t.Errorf("got %v, %v", got, err)
	}
	if got, _ := m2.Top(ctx, &apiv1.TopRequest{}); len(got.GetMachines()) != 1 || got.GetMachines()[0].GetMachine() != "m2" {
		t.Errorf("got %v", got)
	}

	_, err = m2.Backups(ctx, &apiv1.BackupsRequest{})
	if connect.CodeOf(err) != connect.CodeNotFound || rpc.Message(err) != "none  [2Km1: lost" {
		t.Errorf("got %q", err)
	}
}
