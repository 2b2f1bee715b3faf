package server

import (
	"context"

	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/auth/podsocket"
)

// identifyPod returns the caller on a pod's socket. The gate treats it like a user, also in a cluster without users.
func (c callers) identifyPod(ctx context.Context, conn *podsocket.Conn) (access.Caller, error) {
	account, err := conn.Account(ctx)
	caller := access.Caller{Kind: access.User}
	if account.Pod.Name != "" {
		caller.User = access.PodUser(account.Pod, account.Role)
	}
	if c.trust != nil {
		caller.Users = c.trust().Users()
	}
	return caller, err
}

// declaringKey marks the context in which the server writes the Steps of a loop that runs in a pod.
type declaringKey struct{}

// declaration returns the context and the message for writing the Steps of a loop.
//
// The pods of one loop declare the same Steps on all machines at once, and the cluster drops such duplicates only if the loop is
// the author of all. So the message names the pod, and the author doesn't.
func declaration(ctx context.Context, loop string) (context.Context, string) {
	message := "declared by loop " + loop
	if user := access.CallerOf(ctx).User; access.IsPod(user) {
		return context.WithValue(ctx, declaringKey{}, true), message + " in " + user.Name
	}
	return ctx, message
}
