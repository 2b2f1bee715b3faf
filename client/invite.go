package client

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
)

// InviteMachine is like Invite, but fails if an older peer has ignored the request for a member. Its token would admit a manager.
func InviteMachine(ctx context.Context, c apiv1connect.StarlingClient, req *apiv1.InviteRequest) (*apiv1.InviteResponse, error) {
	got, err := c.Invite(ctx, req)
	if err == nil && req.GetMember() && !got.GetMember() {
		return nil, api.Errorf(api.Invalid, "the peer is too old for a cluster with members; run `peer upgrade`")
	}
	if err == nil && req.GetCall() != "" && got.GetCall() == "" {
		return nil, api.Errorf(api.Invalid, "the peer is too old to call a new machine; run `peer upgrade`")
	}
	return got, err
}
