package updater

import (
	"context"
	"errors"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// Author names the updater in histories. No user can have such a name.
const Author = "loop-update"

// Voters asks the voters before an updater's change is written.
type Voters struct {
	Read sources.Read
	// StatusOn passes a request to any machine, this one included.
	StatusOn func(ctx context.Context, machine string, req *apiv1.StatusRequest) (*apiv1.StatusResponse, error)
}

// Confirm fails unless a majority of the voters has a deployment's current revision. So a machine that was just cut off, or has just
// returned, does not repeat the update of another.
func (v Voters) Confirm(ctx context.Context, key api.Key) error {
	var self string
	var all []string
	err := v.Read(ctx, func(c *peer.Core) *api.Error {
		self, all = c.Self().Name, voters(c.Cluster(nil))
		return nil
	})
	if err != nil {
		return err
	}

	revisions := fanout.Map(all, fanout.All, func(machine string) string { return v.revisionOn(ctx, machine, key) })
	if !agree(v.revisionOn(ctx, self, key), revisions) {
		return errors.New("too few voters answer, or they have different revisions of it")
	}
	return nil
}

// agree reports whether a majority has a revision, and nobody has another. "" stands for no answer.
func agree(own string, revisions []string) bool {
	answers := slices.DeleteFunc(slices.Clone(revisions), func(r string) bool { return r == "" })
	return len(answers) > len(revisions)/2 && !slices.ContainsFunc(answers, func(r string) bool { return r != own })
}

// revisionOn returns the deployment's revision on a machine, or "" if that does not answer.
func (v Voters) revisionOn(ctx context.Context, machine string, key api.Key) string {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()

	got, err := v.StatusOn(ctx, machine, &apiv1.StatusRequest{Key: wire.KeyTo(key)})
	if err != nil || len(got.GetObjects()) == 0 {
		return ""
	}
	return got.GetObjects()[0].GetObject().GetRev()
}
