package client

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/project/fork"
)

// ForkNamed returns the fork of a name. The result has no name if the namespace is no fork, or if the caller may not read it.
func ForkNamed(ctx context.Context, peer *Client, name string) (fork.Fork, error) {
	if name == "" {
		return fork.Fork{}, nil
	}

	got, err := peer.Get(ctx, &apiv1.GetRequest{Kind: fork.Key(name).Kind, Name: name})
	if Is(err, api.NotFound) || Is(err, api.Forbidden) || Is(err, api.Invalid) { // an older cluster lacks the kind
		return fork.Fork{}, nil
	}
	if err != nil || len(got.GetObjects()) == 0 {
		return fork.Fork{}, err
	}
	f, _ := fork.Read(name, got.GetObjects()[0].GetFields())
	return f, nil
}

// IsOrWasFork reports whether a namespace is a fork, or has the name of a deleted one. Only the latter refuses the plan of any spec.
func IsOrWasFork(ctx context.Context, peer *Client, name string) (bool, error) {
	if f, err := ForkNamed(ctx, peer, name); err != nil || f.Name != "" || name == "" {
		return f.Name != "", err
	}

	empty := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: &apiv1.Key{Kind: "Config", Namespace: name, Name: "fork-check"}}
	_, err := peer.Plan(ctx, &apiv1.ApplyRequest{Edits: []*apiv1.Edit{empty}}) // the caller's own request meets any other error
	return Is(err, api.Invalid), nil
}
