package updater

import (
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/spec/update"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// subject is a deployment that follows its tags, at one instant.
type subject struct {
	key     api.Key
	id      string
	fields  api.Fields
	status  api.Fields
	history *crdt.Object

	// settled means that all pods are ready with the newest revision, and that a further one would reach them all.
	settled bool
	// held means that a person has paused the rollout, or limited it to some pods.
	held      bool
	running   map[string][]string // the digests of the pods, by container
	started   time.Time           // the last start of a container
	completed time.Time           // when all pods were first ready with the newest revision
	trouble   lifecycle.StepState // the failed step of a pod with the most failures, or zero

	// last is the last update, or zero.
	last crdt.Rev
	// onTrial means that it is in effect, and has not proved to work yet. undone means that the last revision has undone it.
	onTrial, undone bool
	// rejection says why the pods have gone back from it, or is "".
	rejection string
	// point has its snapshots, if it is on trial or undone.
	point rollback.Point
}

// voters returns the names of the voters, sorted.
func voters(c lifecycle.Cluster) (names []string) {
	for _, m := range c.Objects("Machine") {
		if c.Member(m.Key.Name).Voter {
			names = append(names, m.Key.Name)
		}
	}
	slices.Sort(names)
	return names
}

// followers returns the deployments that follow their tags, if this machine is the one that updates them.
func followers(c *peer.Core) (keys []api.Key) {
	for _, o := range c.Objects("Deployment") {
		if o.Fields.Has(update.FieldSchedule) {
			keys = append(keys, o.Key)
		}
	}
	if len(keys) == 0 {
		return nil
	}

	cluster := c.Cluster(nil)
	alive := slices.DeleteFunc(voters(cluster), func(name string) bool { return !cluster.Member(name).Alive })
	if slices.Index(alive, c.Self().Name) != 0 || deployment.Isolated(cluster) {
		return nil
	}
	return keys
}

// subjectOf returns a deployment, or nil unless it should run and follows its tags.
func subjectOf(c *peer.Core, key api.Key) *subject {
	seen, ok := c.See(key)
	if !ok || seen.Object.Deleted || seen.Eval.Goal != api.TargetReady || !seen.Object.Fields.Has(update.FieldSchedule) {
		return nil
	}

	o := seen.Object
	s := &subject{key: key, id: o.ID, fields: o.Fields.Clone(), history: seen.Folded, running: map[string][]string{}}
	s.status = o.Status().Clone()
	s.held = o.Fields.Bool(deployment.FieldPaused) || o.Fields.Int(deployment.FieldPercent) < 100
	s.settled = seen.Eval.Verdict == lifecycle.Converged && !s.held
	for _, child := range c.Cluster(nil).Children(o, deployment.LoopDeployment) {
		s.addPod(child)
	}

	s.readHistory()
	if s.onTrial || s.undone {
		s.point, _ = rollback.FindSet(c, rollback.SetOf(s.last)) // an update without volumes has no snapshots
	}

	result := o.Results[deployment.StepPods]
	s.completed = result.Outputs.Time("status.trial.complete")
	rejected := uint64(result.Outputs.Int("status.trial.rejected"))
	if result.Code == api.RolledBack && rejected == s.last.Number && rejected == o.Revisions.Newest {
		s.rejection = result.Outputs.String("status.trial.failure")
	}
	return s
}

func (s *subject) addPod(child lifecycle.ChildState) {
	status := child.Object.Status()
	for _, container := range status.Keys("status.images") {
		s.running[container] = append(s.running[container], status.String(api.Child("status.images", container)))
		if started := status.Time(api.Child("status.containers", container) + ".started"); started.After(s.started) {
			s.started = started
		}
	}
	if child.Trouble.Code != "" && child.Trouble.Result.Failures >= s.trouble.Result.Failures {
		s.trouble = child.Trouble
	}
}

func (s *subject) readHistory() {
	for _, rev := range s.history.Revs() {
		if !rev.IsRev || rev.Refused != "" || len(rev.Parents) == 0 { // the first revision may be the export of another deployment
			continue
		}
		if sets(rev, update.FieldTrial) {
			s.last = rev
		}
		s.undone = sets(rev, update.FieldFailure)
	}

	inEffect := func(op crdt.Op) bool { return api.Below(op.Path, update.Images) && s.fields[op.Path] == op.Value }
	s.onTrial = s.fields.Has(update.FieldTrial) && slices.ContainsFunc(s.last.Ops, inEffect)
}

func sets(rev crdt.Rev, path string) bool {
	return slices.ContainsFunc(rev.Ops, func(op crdt.Op) bool { return op.Kind == crdt.OpSet && op.Path == path })
}

// hasTried reports whether an update has ever given a container an image.
func (s *subject) hasTried(container, image string) bool {
	path, value := api.Child(update.Images, container), api.Str(image)
	return slices.ContainsFunc(s.history.Revs(), func(rev crdt.Rev) bool {
		return rev.Refused == "" && slices.ContainsFunc(rev.Ops, func(op crdt.Op) bool { return op.Path == path && op.Value == value })
	})
}

// replaced returns the digests that an earlier revision ran, and the newest one does not. A stale mirror may still name them.
func (s *subject) replaced() (list []string) {
	newest := pod.DigestsAt(s.status, deployment.LoopDeployment, s.history.Number())
	for _, rev := range s.history.Revs() {
		for _, digest := range pod.DigestsAt(s.status, deployment.LoopDeployment, rev.Number) {
			if !slices.Contains(newest, digest) && !slices.Contains(list, digest) {
				list = append(list, digest)
			}
		}
	}
	return list
}

// editor returns the author of the last revision that no loop has written, or else the creator.
func (s *subject) editor() string {
	for _, rev := range slices.Backward(s.history.Revs()) {
		if rev.IsRev && rev.Refused == "" && !strings.HasPrefix(rev.Author, api.ProgramAuthor) {
			return rev.Author
		}
	}
	return s.history.Creator()
}

// found returns the new image that was recorded for a container, and when it was first seen. The image is "" if there is none.
func (s *subject) found(container string) (image string, since time.Time) {
	parts := s.fields.Strings(api.Child(update.Found, container))
	if len(parts) != 2 || !update.IsBuildOf(update.Tag(s.fields, container), parts[0]) {
		return "", since
	}

	since, err := time.Parse(time.RFC3339, parts[1])
	if err != nil {
		return "", since
	}
	return parts[0], since
}

func (s *subject) onlyReports() bool { return s.fields.String(update.FieldMode) == update.ModeReport }

// updatedAt returns the time of the last update.
func (s *subject) updatedAt() time.Time { return time.UnixMilli(crdt.Millis(s.last.HLC)) }

// patch returns an empty patch, which fails if the deployment has changed since this instant.
func (s *subject) patch() peer.Edit {
	return peer.Edit{Kind: peer.EditPatch, Key: s.key, Fields: api.Fields{}, Base: s.history.Heads()[0]}
}
