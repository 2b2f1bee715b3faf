package users

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/sources"
)

// List describes all users and tokens to a caller. enabled says whether the cluster has users.
func List(ctx context.Context, c *peer.Core) (list []*apiv1.UserInfo, enabled bool) {
	users := c.Trust().Users()
	if users == nil {
		return nil, false
	}
	for _, user := range users.List() {
		list = append(list, userTo(ctx, user))
	}
	return list, true
}

func userTo(ctx context.Context, user identity.User) *apiv1.UserInfo {
	out := &apiv1.UserInfo{
		Name: user.Name, Token: user.IsToken(), ExpiresMs: rpc.Millis(user.Expires), Creator: user.Creator, CreatedMs: rpc.Millis(user.Created),
		Self: auth.CallerOf(ctx).User.Name == user.Name,
		Keys: fingerprints(user.Keys), WaitingKeys: fingerprints(user.Waiting), Waiting: len(user.Waiting) > 0,
	}
	for _, role := range user.Roles {
		out.Roles = append(out.Roles, &apiv1.UserRole{Role: role.Name, Namespace: role.Namespace})
	}
	return out
}

func fingerprints(keys []string) (list []string) {
	for _, key := range keys {
		if fingerprint := login.Fingerprint(key); fingerprint != "" {
			list = append(list, fingerprint)
		}
	}
	return list
}

// Changed returns the answer to a change of a user, with its warnings. addresses are where users can reach the cluster.
func Changed(ctx context.Context, c *peer.Core, name string, addresses []string) *apiv1.ChangeUserResponse {
	out := &apiv1.ChangeUserResponse{View: sources.View(c)}
	for _, m := range c.Members() {
		if !m.Alive {
			out.Warnings = append(out.Warnings, fmt.Sprintf("machine %s is silent; it learns of this change when it is back", m.Name))
		}
	}

	users := c.Trust().Users()
	if !auth.HasAdmin(users, time.Now()) {
		out.Warnings = append(out.Warnings, "no admin of the cluster is left; only root on a manager can add one, with `peer user add`")
	}
	if user, exists := users.ByName(name); exists {
		out.User, out.Invitation = userTo(ctx, user), login.Invitation(c.Trust().Cluster(), user.Record, addresses).String()
	}
	return out
}
