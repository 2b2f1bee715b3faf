package users

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Can tells whether a user has a right on an object, and why. Without a name, that user is the caller.
func Can(
	ctx context.Context, c *peer.Core, privileges *auth.Privileges, name string, right auth.Right, key api.Key,
) (*apiv1.CanResponse, *api.Error) {
	out := &apiv1.CanResponse{View: sources.View(c)}
	if name == "" { // the caller asks about its own role
		refusal := auth.CallerOf(ctx).May(auth.NeedFor(right, key))
		out.Allowed = refusal == nil
		if refusal != nil {
			out.Reason = refusal.Message
		}
		return out, nil
	}

	asked := auth.Caller{Kind: auth.User, Users: c.Trust().Users()}
	if asked.Users != nil {
		asked.User, _ = asked.Users.ByName(name)
	}
	if asked.User.Name == "" {
		return nil, api.Errorf(api.NotFound, "there is no user %q; list them with `peer user ls`", name)
	}

	need := auth.NeedFor(right, key)
	refusal := asked.May(need)
	if refusal == nil && right != auth.Read && key.Name != "" {
		if fault := auth.CallerOf(ctx).May(auth.NeedFor(auth.Read, key)); fault != nil {
			return nil, fault // the answer would depend on the object's spec
		}
		refusal = privileges.MayReach(asked, c, key)
	}

	switch role, _ := need.Holder(asked.User); {
	case !asked.User.Expires.IsZero() && time.Now().After(asked.User.Expires):
		out.Reason = fmt.Sprintf("the token %s has expired", asked.User.Name)
	case len(asked.User.Keys) == 0 && len(asked.User.Waiting) > 0:
		out.Reason = fmt.Sprintf("%s waits for `peer user confirm %[1]s` since the cluster was restored", asked.User.Name)
	case refusal != nil:
		out.Reason = refusal.Message
	default:
		out.Allowed, out.Reason = true, fmt.Sprintf("%s has the role %s in %s", asked.User.Name, role.Name, placeOf(role))
	}
	return out, nil
}
