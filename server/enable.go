package server

import (
	"context"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/auth/users"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/server/internal/secrets"
)

// EnableUsers adds the first user. A log keeps only one Lock, and two would split the cluster permanently. So the oldest manager
// issues it, and only while it is in touch with all the others.
func (s *Server) EnableUsers(ctx context.Context, req *apiv1.EnableUsersRequest) (*apiv1.ChangeUserResponse, error) {
	if s.cfg.Trust == nil || s.cfg.Entrances == nil {
		return nil, wire.Error(api.Errorf(api.Invalid, "this peer accepts no users"))
	}
	lock, err := users.Lock(req)
	if err != nil {
		return nil, wire.Error(err)
	}

	var oldest identity.Machine
	err = s.read(ctx, func(c *peer.Core) *api.Error {
		if c.Trust().Users() != nil {
			return api.Errorf(api.AlreadyExists, "the cluster has users already; run the command again to add another")
		}

		oldest = c.Trust().Managers()[0]
		lock.Admin.By = access.RootOn(c.Trust(), s.self())
		if id, err := callerID(ctx); err == nil {
			lock.Admin.By = access.RootOn(c.Trust(), id)
		}
		return admit.ReadyForUsers(c)
	})
	switch {
	case err != nil:
		return nil, err
	case oldest.ID != s.self() && s.member:
		return nil, wire.Error(api.Errorf(api.MachineUnreachable, "the machines don't agree on the cluster's members yet; try again"))
	case oldest.ID != s.self():
		out, err := s.memberClient(oldest.ID, oldest.Name).EnableUsers(ctx, req)
		if err == nil {
			s.recordFirstUser(ctx, req)
		}
		return out, wire.Error(err)
	}

	err = s.cfg.Driver.Manage(ctx, func(log *identity.Log, now time.Time) error {
		_, err := log.Lock(s.cfg.Key, identity.ClockAt(now), lock)
		return err
	})
	if err != nil {
		return nil, wire.Error(err)
	}
	s.recordFirstUser(ctx, req)
	return s.changedUser(ctx, req.GetName())
}

// recordFirstUser begins the audit trail, which is written only once this machine knows of the users.
func (s *Server) recordFirstUser(ctx context.Context, req *apiv1.EnableUsersRequest) {
	s.awaitUsers(ctx)
	s.trail.After(ctx, users.FirstRecord(req))
}

// awaitUsers waits a moment for the Lock to reach this machine, so that the caller's next command finds it here.
func (s *Server) awaitUsers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, secrets.ConfirmTime)
	defer cancel()
	for {
		turned := s.cfg.Driver.Turned()
		if s.cfg.Trust().Users() != nil || !wake.On(ctx, turned) {
			return
		}
	}
}
