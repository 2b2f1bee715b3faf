package users

import (
	"context"
	"crypto/ed25519"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/sources"
)

// Enabler turns users on.
type Enabler struct {
	Read  sources.Read
	Core  *peer.Driver
	Trail *auth.Trail
	// Key signs the records of the authorisation log. It is that of the machine Self.
	Key    ed25519.PrivateKey
	Self   func() crdt.MachineID
	Client func(id crdt.MachineID, name string) apiv1connect.StarlingClient
	// Alone says that another machine has passed the call on, so it must not go further.
	Alone bool

	Trust func() *identity.Snapshot
	// Caller returns the machine that has made a call, or an error for a person.
	Caller func(context.Context) (crdt.MachineID, error)
	// Describe returns the answer to a change of a user.
	Describe func(ctx context.Context, name string) (*apiv1.ChangeUserResponse, error)
	// Patience bounds the wait for the Lock of another manager.
	Patience time.Duration
}

// Enable adds the first user. A log keeps only one Lock, and two would split the cluster permanently. So the oldest manager
// issues it, and only while it is in touch with all the others.
func (e Enabler) Enable(ctx context.Context, req *apiv1.EnableUsersRequest) (*apiv1.ChangeUserResponse, error) {
	lock, err := Lock(req)
	if err != nil {
		return nil, rpc.Error(err)
	}

	var oldest identity.Machine
	err = e.Read(ctx, func(c *peer.Core) *api.Error {
		if c.Trust().Users() != nil {
			return api.Errorf(api.AlreadyExists, "the cluster has users already; run the command again to add another")
		}

		oldest = c.Trust().Managers()[0]
		lock.Admin.By = auth.RootOn(c.Trust(), e.Self())
		if id, err := e.Caller(ctx); err == nil {
			lock.Admin.By = auth.RootOn(c.Trust(), id)
		}
		return admit.ReadyForUsers(c)
	})
	switch {
	case err != nil:
		return nil, err
	case oldest.ID != e.Self() && e.Alone:
		return nil, rpc.Error(api.Errorf(api.MachineUnreachable, "the machines don't agree on the cluster's members yet; try again"))
	case oldest.ID != e.Self():
		out, err := e.Client(oldest.ID, oldest.Name).EnableUsers(ctx, req)
		if err == nil {
			e.recordFirstUser(ctx, req)
		}
		return out, rpc.Error(err)
	}

	err = e.Core.Manage(ctx, func(log *identity.Log, now time.Time) error {
		_, err := log.Lock(e.Key, identity.ClockAt(now), lock)
		return err
	})
	if err != nil {
		return nil, rpc.Error(err)
	}
	e.recordFirstUser(ctx, req)
	return e.Describe(ctx, req.GetName())
}

// recordFirstUser begins the audit trail, which is written only once this machine knows of the users.
func (e Enabler) recordFirstUser(ctx context.Context, req *apiv1.EnableUsersRequest) {
	e.awaitUsers(ctx)
	e.Trail.After(ctx, FirstRecord(req))
}

// awaitUsers waits a moment for the Lock to reach this machine, so that the caller's next command finds it here.
func (e Enabler) awaitUsers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, e.Patience)
	defer cancel()
	for {
		turned := e.Core.Turned()
		if e.Trust().Users() != nil || !syncs.Await(ctx, turned) {
			return
		}
	}
}
