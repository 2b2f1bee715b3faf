package server

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/auth/audit"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/diagnose/inspect"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/vault"
)

// discard erases the items of a change that failed, unless the log has it after all.
func (s *Server) discard(ctx context.Context, items []vault.Item) {
	for _, i := range items {
		if refs, err := s.cfg.Vault.Refs(ctx, i.Secret); err == nil && !slices.Contains(refs.Kept, i.Ref()) {
			_ = s.cfg.Vault.Erase(i.Secret, i.Ref()) // the caller reports the first error
		}
	}
}

// confirm waits until the other machines have followed a change of secrets, and says in the answer which have not.
func (s *Server) confirm(ctx context.Context, out *apiv1.ApplyResponse) {
	deadline := time.Now().Add(confirmTime + time.Second)
	for _, o := range out.GetOutcomes() {
		key := wire.KeyOf(o.GetKey())
		if !admit.Sealed(key) || o.GetResult() == "unchanged" {
			continue
		}

		limited, cancel := context.WithDeadline(ctx, deadline)
		got, err := s.checkSecret(limited, &apiv1.CheckSecretRequest{Key: o.GetKey()}, o.GetResult() == "deleted")
		cancel()
		if err != nil || slices.Contains(got.GetBehind(), out.GetHeldBy()) && o.GetResult() != "deleted" {
			out.HeldBy = ""
		}

		behind := got.GetBehind()
		if got.GetDeleted() {
			behind = append(behind, got.GetMayHold()...)
		}
		if err != nil || len(behind) > 0 {
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s: not yet %s on %s; see `peer secret check %[1]s`",
				key, o.GetResult(), cmp.Or(strings.Join(behind, ", "), "all machines")))
		}
	}
}

// confirmTime is how long a machine may take to fetch or erase values. It opens its own connection while it is being called.
const confirmTime = rpc.ConnectTime + 2*time.Second

// CheckSecret lists the machines that lack current values of a secret, or have not erased deleted ones. Apart from those, it lists
// the members that may not have the secret, but have not confirmed that they lack it.
func (s *Server) CheckSecret(ctx context.Context, req *apiv1.CheckSecretRequest) (*apiv1.CheckSecretResponse, error) {
	return s.checkSecret(ctx, req, true)
}

// checkSecret asks the machines that are allowed to have a secret. If everyone is true, it also asks the others.
func (s *Server) checkSecret(ctx context.Context, req *apiv1.CheckSecretRequest, everyone bool) (*apiv1.CheckSecretResponse, error) {
	key, out := wire.KeyOf(req.GetKey()), &apiv1.CheckSecretResponse{}
	ctx, cancel := context.WithTimeout(ctx, confirmTime)
	defer cancel()
	if s.member {
		return out, wire.Error(s.awaitSecret(ctx, req))
	}
	var machines, holders []peer.MemberInfo
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		if !admit.Sealed(key) || len(c.Incarnations(key)) == 0 {
			return inspect.NoSuch(c, key)
		}
		refs := vault.RefsOf(c.Incarnations(key))
		req.Current, req.Erased = slices.Collect(maps.Values(refs.Current)), refs.Erased
		machines, holders = c.Members(), vault.Holders(c, key)
		out.View, out.Deleted = sources.View(c), refs.Current == nil
		return nil
	})
	if err != nil {
		return nil, err
	}

	isHolder := func(m peer.MemberInfo) bool {
		return slices.ContainsFunc(holders, func(h peer.MemberInfo) bool { return h.ID == m.ID })
	}
	if !everyone {
		machines = holders
	}

	errs := fanout.Map(machines, fanout.All, func(m peer.MemberInfo) (err error) {
		question := req
		if !isHolder(m) {
			question = &apiv1.CheckSecretRequest{Key: req.GetKey(), Withheld: true}
		}

		if m.ID == s.self() {
			err = s.awaitSecret(ctx, question)
		} else if m.Alive {
			_, err = s.memberClient(m.ID, m.Name).CheckSecret(ctx, question)
		}
		return err
	})

	for i, m := range machines {
		switch {
		case errs[i] == nil && m.Alive:
		case isHolder(m):
			out.Behind = append(out.Behind, m.Name)
		default:
			out.MayHold = append(out.MayHold, m.Name)
		}
	}
	return out, nil
}

// awaitSecret waits until this machine has the current values, and has erased the others. If the secret is withheld from it, it must
// know that, and have erased all.
func (s *Server) awaitSecret(ctx context.Context, req *apiv1.CheckSecretRequest) error {
	for key := wire.KeyOf(req.GetKey()); ; {
		refs, err := s.cfg.Vault.Refs(ctx, key)
		held := s.cfg.Vault.List()[key]
		lacks := func(ref string) bool { _, intact := s.cfg.Vault.Get(key, ref); return !intact }
		remains := func(ref string) bool { return slices.Contains(held, ref) || !slices.Contains(refs.Erased, ref) }
		done := !slices.ContainsFunc(req.GetCurrent(), lacks) && !slices.ContainsFunc(req.GetErased(), remains)
		if req.GetWithheld() {
			done = s.cfg.Vault.MayHold(key) != nil && len(held) == 0
		}
		if err != nil || done {
			return err
		}
		if !wake.After(ctx, 25*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// ExportSecret sends the values of a secret that this machine has to another machine. A member gets only those of the namespaces
// that allow it.
func (s *Server) ExportSecret(ctx context.Context, req *apiv1.ExportSecretRequest) (*apiv1.ExportSecretResponse, error) {
	if len(req.GetRefs()) > vault.MaxAsked {
		return nil, wire.Error(api.Errorf(api.Unauthorized, "a machine can fetch at most %d values at once", vault.MaxAsked))
	}
	if caller := access.CallerOf(ctx); caller.Kind != access.Manager {
		if err := s.cfg.Vault.MayShare(ctx, wire.KeyOf(req.GetKey()), caller.Machine); err != nil {
			return nil, wire.Error(err)
		}
	}

	out, room := &apiv1.ExportSecretResponse{}, vault.MaxAnswer
	for _, ref := range req.GetRefs() {
		if item, ok := s.cfg.Vault.Get(wire.KeyOf(req.GetKey()), ref); ok {
			out.Salted = append(out.Salted, item.Salted)
			if room -= len(item.Salted); room < 0 {
				break // the machine asks again for the others
			}
		}
	}
	return out, nil
}

// Reveal returns the current value of a secret, and logs who asked.
func (s *Server) Reveal(ctx context.Context, req *apiv1.RevealRequest) (*apiv1.RevealResponse, error) {
	key := wire.KeyOf(req.GetKey())
	who, _ := s.authors.Of(ctx, req.GetAuthor()) // a malformed name only leaves the line in the log without one
	if err := s.checkReach(ctx, wire.KeyTo(key)); err != nil {
		return nil, err
	}

	if withheld := s.cfg.Vault.MayHold(key); withheld != nil {
		return nil, cmp.Or(s.refuseOnMember(ctx, "reveal the secrets of namespace/"+key.Namespace), wire.Error(withheld))
	}

	refs, err := s.cfg.Vault.Refs(ctx, key)
	ref, ok := refs.Current[req.GetName()]
	if !ok {
		_, missing := s.Get(ctx, &apiv1.GetRequest{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name})
		noValue := api.Errorf(api.NotFound, "%s has no value %q; see `peer get %[1]s -o yaml`", key, req.GetName())
		return nil, cmp.Or(wire.Error(err), missing, wire.Error(noValue))
	}
	if err := s.trail.Before(ctx, audit.Of("reveal", key, req.GetName())); err != nil {
		return nil, wire.Error(err)
	}
	s.cfg.Logger.Info("revealing a secret", "object", key, "value", req.GetName(), "to", strings.TrimPrefix(who, access.PersonAuthor))
	item, err := s.cfg.Vault.Read(ctx, key, ref)
	return &apiv1.RevealResponse{Value: item.Value()}, wire.Error(err)
}
