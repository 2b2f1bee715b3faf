package updater

import (
	"context"
	"errors"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/internal/data/snapshots"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/volumes/record"
)

// author names the updater in histories. No user can have such a name.
const author = "loop-update"

// Committer writes the changes of an updater.
type Committer struct {
	Snapshots snapshots.Taker
	// StatusOn passes a request to any machine, this one included.
	StatusOn func(ctx context.Context, machine string, req *apiv1.StatusRequest) (*apiv1.StatusResponse, error)
}

// Commit takes the snapshots of a change, and writes it if a majority of the voters has the deployment's current revision.
// So a machine that was just cut off, or has just returned, does not repeat the update of another.
func (c Committer) Commit(ctx context.Context, change Change) error {
	taker := c.Snapshots
	taker.Changes, taker.TagPrefix = confirmed{c, change.Edit.Key}, record.UpdateTag

	req := &apiv1.ApplyRequest{Author: author, Message: change.Message, Snapshot: change.Snapshot, NoSnapshot: !change.Snapshot}
	_, err := taker.Apply(ctx, req, []peer.Edit{change.Edit})
	return err
}

// confirmed is a writer that first asks the voters about a deployment. That must follow the snapshots, which may take long.
type confirmed struct {
	Committer
	key api.Key
}

// Write implements [snapshots.Writer].
func (w confirmed) Write(ctx context.Context, by, message string, edits []peer.Edit, mode admit.Mode) (*apiv1.ApplyResponse, error) {
	var self string
	var all []string
	err := w.Snapshots.Read(ctx, func(c *peer.Core) *api.Error {
		self, all = c.Self().Name, voters(c.Cluster(nil))
		return nil
	})
	if err != nil {
		return nil, err
	}

	revisions := fanout.Map(all, fanout.All, func(machine string) string { return w.revisionOn(ctx, machine) })
	if !agree(w.revisionOn(ctx, self), revisions) {
		return nil, errors.New("too few voters answer, or they have different revisions of it")
	}
	return w.Snapshots.Changes.Write(ctx, by, message, edits, mode)
}

// agree reports whether a majority has a revision, and nobody has another. "" stands for no answer.
func agree(own string, revisions []string) bool {
	answers := slices.DeleteFunc(slices.Clone(revisions), func(r string) bool { return r == "" })
	return len(answers) > len(revisions)/2 && !slices.ContainsFunc(answers, func(r string) bool { return r != own })
}

// revisionOn returns the deployment's revision on a machine, or "" if that does not answer.
func (w confirmed) revisionOn(ctx context.Context, machine string) string {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()

	got, err := w.StatusOn(ctx, machine, &apiv1.StatusRequest{Key: wire.KeyTo(w.key)})
	if err != nil || len(got.GetObjects()) == 0 {
		return ""
	}
	return got.GetObjects()[0].GetObject().GetRev()
}
