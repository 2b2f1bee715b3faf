package server

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/internal/data/loss"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/vault"
	"starling.dev/starling/volumes/record"
)

// PlanLoss says what would happen if machines died now.
func (s *Server) PlanLoss(ctx context.Context, req *apiv1.PlanLossRequest) (*apiv1.PlanLossResponse, error) {
	refusal := access.CallerOf(ctx).May(access.Need{Right: access.Read})
	switch {
	case refusal != nil && req.GetBrief(): // each `peer status` asks, and the journal is for real refusals
		return &apiv1.PlanLossResponse{}, nil
	case refusal != nil:
		return nil, wire.Error(refusal)
	case req.GetBrief() && len(req.GetLose()) == 0:
		return s.weakPoints.Get(ctx, func(ctx context.Context) (*apiv1.PlanLossResponse, error) { return s.planLoss(ctx, req) })
	}

	if err := s.refuseOnMember(ctx, "ask the other machines for their copies and images"); err != nil {
		return nil, wire.Error(err)
	}
	return s.planLoss(ctx, req)
}

func (s *Server) planLoss(ctx context.Context, req *apiv1.PlanLossRequest) (*apiv1.PlanLossResponse, error) {
	out := &apiv1.PlanLossResponse{}
	var cases []loss.Case
	secrets := map[api.Key][]string{} // with the machines that may hold each
	err := s.read(ctx, func(c *peer.Core) (fault *api.Error) {
		out.View = sources.View(c)
		if cases, fault = loss.Cases(c, req.GetLose()); fault != nil || req.GetBrief() {
			return fault
		}
		var machines []string
		for _, each := range cases {
			machines = append(machines, each.Machines...)
		}
		for _, key := range loss.Secrets(c.Cluster(nil), machines) {
			for _, m := range vault.Holders(c, key) {
				secrets[key] = append(secrets[key], m.Name)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	var facts loss.Facts
	if !req.GetBrief() {
		if facts, err = s.askForFacts(ctx, secrets, out.View); err != nil {
			return nil, err
		}
	}
	facts.Carried = loss.CarriedLinks(s.board.All(out.View.GetMachine()))

	forecasts := make([]loss.Forecast, len(cases))
	for i, each := range cases { // one at a time, so that the core can work in between
		if err := s.cfg.Driver.Query(ctx, func(c *peer.Core) { forecasts[i] = loss.Predict(c, each.Machines, facts) }); err != nil {
			return nil, wire.Error(err)
		}
		out.Losses = append(out.Losses, lossTo(each.Name, forecasts[i], req.GetBrief()))
	}
	out.WeakPoints = loss.WeakPoints(cases, forecasts)
	return out, nil
}

// askForFacts asks all machines for their copies, their images, and the values of some secrets. It adds those that don't answer to a view.
func (s *Server) askForFacts(ctx context.Context, secrets map[api.Key][]string, v *apiv1.View) (loss.Facts, error) {
	facts := loss.Facts{Copies: map[api.Key]map[string]time.Time{}, Images: map[string][]string{}, Secrets: s.confirmHolders(ctx, secrets)}
	if err := s.board.Refresh(ctx, observe.Scope{}); err != nil {
		return facts, wire.Error(err)
	}

	images, err := s.Images(ctx, &apiv1.ImagesRequest{})
	if err != nil {
		return facts, err
	}
	for _, i := range images.GetImages() {
		for _, id := range []string{i.GetDigest(), i.GetName()} {
			if !i.GetArriving() && i.GetMissing() == 0 && !slices.Contains(facts.Images[id], i.GetMachine()) {
				facts.Images[id] = append(facts.Images[id], i.GetMachine())
			}
		}
	}

	data, err := s.Volumes(ctx, &apiv1.VolumesRequest{}) // last, since copies age
	for _, d := range data.GetData() {
		if key := wire.KeyOf(d.GetKey()); d.GetRole() == string(record.Copy) {
			if facts.Copies[key] == nil {
				facts.Copies[key] = map[string]time.Time{}
			}
			facts.Copies[key][d.GetMachine()] = time.UnixMilli(d.GetTimeMs())
		}
	}

	all := slices.Concat(v.GetUnreachable(), images.GetView().GetUnreachable(), data.GetView().GetUnreachable())
	slices.Sort(all)
	v.Unreachable = slices.Compact(all)
	return facts, err
}

// secretsAtOnce is how many secrets are checked at once. Each check asks all machines of its secret at once.
const secretsAtOnce = 8

// confirmHolders returns those of the machines of each secret that confirm that they have its values.
func (s *Server) confirmHolders(ctx context.Context, secrets map[api.Key][]string) map[api.Key][]string {
	confirmed := map[api.Key][]string{}
	var mu sync.Mutex
	fanout.Each(slices.Collect(maps.Keys(secrets)), secretsAtOnce, func(key api.Key) {
		got, _ := s.secrets.Check(ctx, &apiv1.CheckSecretRequest{Key: wire.KeyTo(key)}, false) // a secret that is gone is no machine's fault
		mu.Lock()
		defer mu.Unlock()
		confirmed[key] = slices.DeleteFunc(secrets[key], func(m string) bool { return slices.Contains(got.GetBehind(), m) })
	})
	return confirmed
}

func lossTo(name string, f loss.Forecast, brief bool) *apiv1.Loss {
	out := &apiv1.Loss{Name: name, Machines: f.Lost, Survives: f.Survives(), VotersLeft: uint32(f.Voters), Voters: uint32(f.AllVoters)}
	if brief {
		return out
	}

	for _, s := range f.Statements {
		statement := &apiv1.LossStatement{
			Subject: s.Subject, Parent: s.Parent, Fate: string(s.Fate), AfterMs: s.After.Milliseconds(), Copy: s.Heir, Why: s.Why,
		}
		if s.Subject == "" {
			statement.Key = wire.KeyTo(s.Object)
		}
		if !s.CopyTime.IsZero() {
			statement.LostMs = max(time.Since(s.CopyTime).Milliseconds(), 0)
		}
		out.Statements = append(out.Statements, statement)
	}
	return out
}
