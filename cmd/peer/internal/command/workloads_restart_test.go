package command

import (
	"context"
	"errors"
	"slices"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
)

// shrinking is a peer whose pods vanish during a restart: the first before its edit, and the others after it.
type shrinking struct {
	apiv1connect.StarlingClient
	edited []string
}

var errGone = api.Errorf(api.NotFound, "it does not exist")

func (*shrinking) Get(_ context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	if r.GetKind() != "Pod" {
		return &apiv1.GetResponse{Objects: []*apiv1.Object{{Id: "web"}}}, nil
	}

	var pods []*apiv1.Object
	for _, name := range []string{"a", "b", "c"} {
		fields := api.Fields{"spec.parent.id": api.Str("web")}
		pods = append(pods, &apiv1.Object{Key: &apiv1.Key{Kind: "Pod", Name: name}, Fields: fields, Verdict: "converged"})
	}
	return &apiv1.GetResponse{Objects: pods}, nil
}

func (p *shrinking) Apply(_ context.Context, r *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
	name := r.GetEdits()[0].GetKey().GetName()
	if name == "a" {
		return nil, errGone
	}
	p.edited = append(p.edited, name)
	return &apiv1.ApplyResponse{}, nil
}

func (*shrinking) Status(context.Context, *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	return nil, errGone
}

func TestRestartSkipsPodsThatTheDeploymentRemoves(t *testing.T) {
	p := &shrinking{}
	s, ignore := Workloads{Peer: &client.Client{StarlingClient: p}}, func(*apiv1.ApplyResponse) {}

	err := s.Restart(t.Context(), &apiv1.Key{Kind: "Deployment", Name: "web"}, ignore)
	if err != nil || !slices.Equal(p.edited, []string{"b", "c"}) {
		t.Errorf("restarted %v, with the error %v", p.edited, err)
	}
	if err := s.Restart(t.Context(), &apiv1.Key{Kind: "Pod", Name: "a"}, ignore); !errors.Is(err, errGone) {
		t.Errorf("the restart of the pod itself returned %v", err)
	}
}
