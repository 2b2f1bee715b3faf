package diagnose

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/diagnose/loss"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
	"starling.dev/starling/peer/vault"
)

// LossPlanner predicts the loss of machines.
type LossPlanner struct {
	Read sources.Read
	// Findings returns the findings of all machines, as this one knows them. Refresh fetches those that it lacks.
	Findings func(self string) []finding.Finding
	Refresh  func(context.Context) error
	// Images and Volumes list those of all reachable machines.
	Images  func(context.Context, *apiv1.ImagesRequest) (*apiv1.ImagesResponse, error)
	Volumes func(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error)
	// CheckSecret asks the machines that may have a secret, or with everyone all, whether they are up to date.
	CheckSecret func(ctx context.Context, req *apiv1.CheckSecretRequest, everyone bool) (*apiv1.CheckSecretResponse, error)
}

// Plan says what would happen if machines died now. It checks no rights.
func (p LossPlanner) Plan(ctx context.Context, req *apiv1.PlanLossRequest) (*apiv1.PlanLossResponse, error) {
	out := &apiv1.PlanLossResponse{}
	var cases []loss.Case
	secrets := map[api.Key][]string{} // with the machines that may hold each
	err := p.Read(ctx, func(c *peer.Core) (fault *api.Error) {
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
		if facts, err = p.askForFacts(ctx, secrets, out.View); err != nil {
			return nil, err
		}
	}
	facts.Carried = loss.CarriedLinks(p.Findings(out.View.GetMachine()))

	forecasts := make([]loss.Forecast, len(cases))
	for i, each := range cases { // one at a time, so that the core can work in between
		err := p.Read(ctx, func(c *peer.Core) *api.Error {
			forecasts[i] = loss.Predict(c, each.Machines, facts)
			return nil
		})
		if err != nil {
			return nil, err
		}
		out.Losses = append(out.Losses, lossTo(each.Name, forecasts[i], req.GetBrief()))
	}
	out.WeakPoints = loss.WeakPoints(cases, forecasts)
	return out, nil
}

// askForFacts asks all machines for their copies, their images, and the values of some secrets. It adds those that don't answer to a view.
func (p LossPlanner) askForFacts(ctx context.Context, secrets map[api.Key][]string, v *apiv1.View) (loss.Facts, error) {
	facts := loss.Facts{Images: map[string][]string{}, Secrets: p.confirmHolders(ctx, secrets)}
	if err := p.Refresh(ctx); err != nil {
		return facts, rpc.Error(err)
	}

	images, err := p.Images(ctx, &apiv1.ImagesRequest{})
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

	data, err := p.Volumes(ctx, &apiv1.VolumesRequest{}) // last, since copies age
	facts.Copies, facts.Empty = copiesOf(data.GetData())

	all := slices.Concat(v.GetUnreachable(), images.GetView().GetUnreachable(), data.GetView().GetUnreachable())
	slices.Sort(all)
	v.Unreachable = slices.Compact(all)
	return facts, err
}

// copiesOf returns the fields Copies and Empty of [loss.Facts].
func copiesOf(data []*apiv1.VolumeData) (times map[api.Key]map[string]time.Time, empty map[api.Key][]string) {
	times, empty = map[api.Key]map[string]time.Time{}, map[api.Key][]string{}
	for _, d := range data {
		key, role := rpc.KeyOf(d.GetKey()), record.Role(d.GetRole())
		if role != record.Copy && role != record.Empty {
			continue
		}

		if times[key] == nil {
			times[key] = map[string]time.Time{}
		}
		times[key][d.GetMachine()] = time.UnixMilli(d.GetTimeMs())
		if role == record.Empty {
			empty[key] = append(empty[key], d.GetMachine())
		}
	}
	return times, empty
}

// secretsAtOnce is how many secrets are checked at once. Each check asks all machines of its secret at once.
const secretsAtOnce = 8

// confirmHolders returns those of the machines of each secret that confirm that they have its values.
func (p LossPlanner) confirmHolders(ctx context.Context, secrets map[api.Key][]string) map[api.Key][]string {
	confirmed := map[api.Key][]string{}
	var mu sync.Mutex
	syncs.Each(slices.Collect(maps.Keys(secrets)), secretsAtOnce, func(key api.Key) {
		got, _ := p.CheckSecret(ctx, &apiv1.CheckSecretRequest{Key: rpc.KeyTo(key)}, false) // a secret that is gone is no machine's fault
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
			statement.Key = rpc.KeyTo(s.Object)
		}
		if !s.CopyTime.IsZero() {
			statement.LostMs = max(time.Since(s.CopyTime).Milliseconds(), 1) // only a copy in sync lacks nothing
		}
		out.Statements = append(out.Statements, statement)
	}
	return out
}
