package facts

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/diagnose/rules/deadlines"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
)

// Deadlines looks at the copies that this machine sends, at the histories and the data that it has set aside, and at the tokens that
// log in here.
type Deadlines struct {
	Core    *peer.Driver
	Volumes *volumes.Store
	// LastUse returns when a token last logged in, or the zero time.
	LastUse func(identity.User) time.Time
}

func (d *Deadlines) check() observe.Check {
	return observe.NewCheck("copies and tokens", 30*time.Second, func(ctx context.Context) ([]finding.Finding, error) {
		var copies []deadlines.Copy
		var users *identity.Users
		var self string
		now := time.Now()
		err := d.Core.Query(ctx, func(c *peer.Core) { copies, users, self = d.copies(c, now), c.Trust().Users(), c.Self().Name })
		if err != nil {
			return nil, err
		}

		return slices.Concat(
			deadlines.CopyRules.Judge(copies...),
			deadlines.AsideRules.Judge(d.aside(ctx, self)...),
			deadlines.HistoryRules.Judge(d.histories(ctx)...),
			deadlines.TokenRules.Judge(d.tokens(users, now)...),
		), nil
	})
}

// aside returns the data that was set aside on this machine.
func (d *Deadlines) aside(ctx context.Context, self string) (list []deadlines.Aside) {
	for _, i := range volumes.SetAside(ctx, d.Volumes) {
		list = append(list, deadlines.Aside{
			Volume: i.Key, Name: self + "/" + i.Name, Version: i.Claim.Version(i.Volume), Bytes: i.Used, Current: i.Time,
		})
	}
	return list
}

// histories returns the state of the histories of this machine's volumes.
func (d *Deadlines) histories(ctx context.Context) (list []deadlines.History) {
	for key, s := range volumes.HistoryStates(ctx, d.Volumes) {
		h := deadlines.History{Volume: key, IsPlain: s.IsPlain, Rest: s.Rest, Work: s.Work, Pause: s.Pause}
		if s.Obstacle != nil {
			h.Obstacle = s.Obstacle.Error()
		}
		if s.Failure != nil {
			h.Failure = s.Failure.Error()
		}
		list = append(list, h)
	}
	return list
}

// copies returns the periodic copies of this machine's volumes.
func (d *Deadlines) copies(c *peer.Core, now time.Time) (list []deadlines.Copy) {
	cluster := c.Cluster(nil)
	for _, o := range cluster.Objects("Volume") {
		v := volume.In(cluster, o)
		if o.Deleted || v.Claim.Sync || v.Fields.Int("spec.copies") == 0 || v.Claim.Machine != c.Self().Name {
			continue
		}

		for _, machine := range v.Status.Strings("status.copies") {
			if at := d.Volumes.CopiedAt(v.Volume, machine); !at.IsZero() {
				list = append(list, deadlines.Copy{
					Now: now, Volume: v.Key, Machine: machine, Every: volume.Every(v.Fields), Current: at,
					First:  !slices.Contains(v.Status.Strings("status.copied"), machine) && o.Results[volume.StepCopy].Failures == 0,
					Placed: o.Results["spread"].Finished, Bytes: d.Volumes.Sending(v.Volume),
				})
			}
		}
	}
	return list
}

// tokens returns the tokens that were used here. users is nil for a cluster without any.
func (d *Deadlines) tokens(users *identity.Users, now time.Time) (list []deadlines.Token) {
	if users == nil {
		return nil
	}

	for _, user := range users.List() {
		if used := d.LastUse(user); !used.IsZero() {
			list = append(list, deadlines.Token{Now: now, Name: user.Name, Created: user.Created, Used: used, Expires: user.Expires})
		}
	}
	return list
}
