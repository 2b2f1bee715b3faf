package updater

import (
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Author names the updater in histories. No user can have such a name.
const Author = "loop-update"

// Voters asks the voters before a change that no person has asked for is written.
type Voters struct {
	Read sources.Read
	// StatusOn passes a request to any machine, this one included.
	StatusOn func(ctx context.Context, machine string, req *apiv1.StatusRequest) (*apiv1.StatusResponse, error)
}

// Confirm fails unless a majority of the voters has the current revisions of some objects. So a machine that was just cut off, or has
// just returned, does not repeat the change of another. Deleted objects don't count.
func (v Voters) Confirm(ctx context.Context, keys []api.Key) error {
	var self string
	var all []string
	err := v.Read(ctx, func(c *peer.Core) *api.Error {
		self, all = c.Self().Name, projects.Voters(c.Cluster(nil))
		keys = slices.DeleteFunc(slices.Clone(keys), func(key api.Key) bool {
			o, exists := c.Cluster(nil).Object(key)
			return !exists || o.Deleted
		})
		return nil
	})
	if err != nil {
		return err
	}

	agreed := syncs.Map(keys, syncs.All, func(key api.Key) bool {
		revisions := syncs.Map(all, syncs.All, func(machine string) string { return v.revisionOn(ctx, machine, key) })
		return agree(v.revisionOn(ctx, self, key), revisions)
	})
	if i := slices.Index(agreed, false); i >= 0 {
		return fmt.Errorf("too few voters answer, or they have different revisions of %s", keys[i])
	}
	return nil
}

// agree reports whether a majority has a revision, and nobody has another. "" stands for no answer.
func agree(own string, revisions []string) bool {
	answers := slices.DeleteFunc(slices.Clone(revisions), func(r string) bool { return r == "" })
	return len(answers) > len(revisions)/2 && !slices.ContainsFunc(answers, func(r string) bool { return r != own })
}

// revisionOn returns an object's revision on a machine, or "" if that does not answer. It adds the settings of a fork,
// since they have no revisions.
func (v Voters) revisionOn(ctx context.Context, machine string, key api.Key) string {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()

	got, err := v.StatusOn(ctx, machine, &apiv1.StatusRequest{Key: rpc.KeyTo(key)})
	if err != nil || len(got.GetObjects()) == 0 {
		return ""
	}
	o := got.GetObjects()[0].GetObject()
	return fmt.Sprint(o.GetRev(), api.Fields(o.GetFields()).Sub(fork.Group))
}
