package server

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/auth/users"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/sources"
)

// Users lists the users and tokens.
func (s *Server) Users(ctx context.Context, _ *apiv1.UsersRequest) (*apiv1.UsersResponse, error) {
	out := &apiv1.UsersResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		out.Users, out.Enabled = users.List(ctx, c)
		return nil
	})
}

// ChangeUser creates, changes or removes a user or a token.
func (s *Server) ChangeUser(ctx context.Context, req *apiv1.ChangeUserRequest) (*apiv1.ChangeUserResponse, error) {
	if s.cfg.Trust == nil || s.cfg.Entrances == nil {
		return nil, rpc.Error(api.Errorf(api.Invalid, "this peer accepts no users"))
	}
	by, fault := s.authors.Of(ctx, "")
	if fault != nil {
		return nil, rpc.Error(fault)
	}

	var tokens []string
	err := s.cfg.Driver.Manage(ctx, func(log *identity.Log, now time.Time) (err error) {
		tokens, err = users.Change(log, s.cfg.Key, auth.CallerOf(ctx), by, req, now)
		return err
	})
	if err != nil {
		return nil, rpc.Error(err)
	}
	s.trail.After(ctx, users.Record(req, tokens...))

	out, err := s.changedUser(ctx, req.GetName())
	if err != nil {
		return nil, err
	}
	out.Tokens = tokens
	return out, nil
}

// changedUser returns the answer to a change of a user.
func (s *Server) changedUser(ctx context.Context, name string) (*apiv1.ChangeUserResponse, error) {
	addresses, err := s.cfg.Entrances(ctx)
	if err != nil {
		return nil, rpc.Error(err)
	}

	var out *apiv1.ChangeUserResponse
	err = s.read(ctx, func(c *peer.Core) *api.Error {
		out = users.Changed(ctx, c, name, addresses)
		return nil
	})
	return out, err
}

// Can tells whether a user has a right on an object.
func (s *Server) Can(ctx context.Context, req *apiv1.CanRequest) (*apiv1.CanResponse, error) {
	key := api.Key{Kind: req.GetObjectKind(), Namespace: req.GetObjectNamespace(), Name: req.GetObjectName()}
	right, fault := auth.ParseRight(req.GetRight())
	if fault != nil {
		return nil, rpc.Error(fault)
	}

	var out *apiv1.CanResponse
	err := s.read(ctx, func(c *peer.Core) (fault *api.Error) {
		out, fault = users.Can(ctx, c, s.privileges, req.GetUser(), right, key)
		return fault
	})
	return out, err
}

// EnableUsers adds the first user.
func (s *Server) EnableUsers(ctx context.Context, req *apiv1.EnableUsersRequest) (*apiv1.ChangeUserResponse, error) {
	if s.cfg.Trust == nil || s.cfg.Entrances == nil {
		return nil, rpc.Error(api.Errorf(api.Invalid, "this peer accepts no users"))
	}
	return s.enabler.Enable(ctx, req)
}
