package server

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/vault"
)

// CheckSecret lists the machines that lack current values of a secret, or have not erased deleted ones. Apart from those, it lists
// the members that may not have the secret, but have not confirmed that they lack it.
func (s *Server) CheckSecret(ctx context.Context, req *apiv1.CheckSecretRequest) (*apiv1.CheckSecretResponse, error) {
	return s.secrets.Check(ctx, req, true)
}

// ExportSecret sends the values of a secret that this machine has to another machine. A member gets only those that it uses.
func (s *Server) ExportSecret(ctx context.Context, req *apiv1.ExportSecretRequest) (*apiv1.ExportSecretResponse, error) {
	if len(req.GetRefs()) > vault.MaxAsked {
		return nil, rpc.Error(api.Errorf(api.Unauthorized, "a machine can fetch at most %d values at once", vault.MaxAsked))
	}

	key, wanted := rpc.KeyOf(req.GetKey()), req.GetRefs()
	if caller := auth.CallerOf(ctx); caller.Kind != auth.Manager {
		var err error
		if wanted, err = s.cfg.Vault.Shareable(ctx, key, wanted, caller.Machine); err != nil {
			return nil, rpc.Error(err)
		}
	}

	out, room := &apiv1.ExportSecretResponse{}, vault.MaxAnswer
	for _, ref := range wanted {
		if item, ok := s.cfg.Vault.Get(key, ref); ok {
			out.Salted = append(out.Salted, item.Salted)
			if room -= len(item.Salted); room < 0 {
				break // the machine asks again for the others
			}
		}
	}
	return out, nil
}

// Reveal returns the current value of a secret with a name, or that of any revision with a reference. It logs who asked.
func (s *Server) Reveal(ctx context.Context, req *apiv1.RevealRequest) (*apiv1.RevealResponse, error) {
	key := rpc.KeyOf(req.GetKey())
	who, _ := s.authors.Of(ctx, req.GetAuthor()) // a malformed name only leaves the line in the log without one
	if err := s.checkReach(ctx, rpc.KeyTo(key)); err != nil {
		return nil, err
	}

	refuse := func(withheld error) error {
		return cmp.Or(s.refuseOnMember(ctx, "reveal the secrets of namespace/"+key.Namespace), rpc.Error(withheld))
	}
	if withheld := s.cfg.Vault.MayHold(key); withheld != nil {
		return nil, refuse(withheld)
	}

	refs, err := s.cfg.Vault.Refs(ctx, key)
	ref, ok := refs.Current[req.GetName()]
	if !ok {
		ref, ok = req.GetName(), slices.Contains(refs.Kept, req.GetName())
	}
	if !ok {
		_, missing := s.Get(ctx, &apiv1.GetRequest{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name})
		noValue := api.Errorf(api.NotFound, "%s has no value %q; see `peer get %[1]s -o yaml`", key, req.GetName())
		return nil, cmp.Or(rpc.Error(err), missing, rpc.Error(noValue))
	}
	if withheld := s.cfg.Vault.MayHoldValue(key, refs, ref); withheld != nil {
		return nil, refuse(withheld)
	}

	if err := s.trail.Before(ctx, audit.Of("reveal", key, req.GetName())); err != nil {
		return nil, rpc.Error(err)
	}
	s.cfg.Logger.Info("revealing a secret", "object", key, "value", req.GetName(), "to", strings.TrimPrefix(who, auth.PersonAuthor))
	item, err := s.cfg.Vault.Read(ctx, key, ref)
	return &apiv1.RevealResponse{Value: item.Value()}, rpc.Error(err)
}
