package server

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/changes"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

// Judge returns the verdict on a rollout. It writes nothing.
func (s *Server) Judge(ctx context.Context, req *apiv1.JudgeRequest) (*apiv1.JudgeResponse, error) {
	rollout := projects.Rollout{Set: req.GetChangeSet(), Revs: map[api.Key]string{}}
	for _, o := range req.GetOutcomes() {
		rollout.Revs[rpc.KeyOf(o.GetKey())] = o.GetRev()
	}
	for _, key := range req.GetWorkloads() {
		rollout.Workloads = append(rollout.Workloads, rpc.KeyOf(key))
	}
	for _, key := range slices.AppendSeq(slices.Clone(rollout.Workloads), maps.Keys(rollout.Revs)) {
		if fault := auth.CallerOf(ctx).May(auth.NeedFor(auth.Read, key)); fault != nil {
			return nil, rpc.Error(fault)
		}
	}

	patience := projects.Patience{
		Idle: time.Duration(req.GetIdleMs()) * time.Millisecond, Limit: time.Duration(req.GetLimitMs()) * time.Millisecond,
		IsAttended: true, NeedsImages: req.GetNeedsImages(),
	}
	var v projects.Verdict
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		if req.GetAgeMs() > 0 {
			rollout.Since = c.Cluster(nil).Now().Add(-time.Duration(req.GetAgeMs()) * time.Millisecond)
		}
		v = projects.Standing(c, rollout, patience)
		return nil
	})

	out := &apiv1.JudgeResponse{State: string(v.State), Reason: v.Reason}
	if v.Object != (api.Key{}) {
		out.Object = rpc.KeyTo(v.Object)
	}
	return out, err
}

// errRecorded ends the plan of a failure that needs no write.
var errRecorded = errors.New("there is no failure to record")

// FailRevision records that the rollout of a change set has failed, and undoes it if that is asked for and safe.
func (s *Server) FailRevision(ctx context.Context, req *apiv1.FailRevisionRequest) (*apiv1.FailRevisionResponse, error) {
	var out *apiv1.FailRevisionResponse
	var change projects.Change
	done, err := s.changes.WritePlanned(ctx, func() (changes.Set, error) { // the cluster may record the failure meanwhile
		err := s.read(ctx, func(c *peer.Core) (fault *api.Error) {
			change, out, fault = planFailure(ctx, c, req)
			return fault
		})
		if err == nil && change.Record.Ends == "" {
			err = errRecorded
		}
		return changes.SetOf(req.GetAuthor(), change), err
	})
	if errors.Is(err, errRecorded) {
		return out, nil
	}
	if err != nil {
		return nil, err
	}

	if out.Undone {
		s.nameRestored(ctx, done.Outcomes, change.Edits)
		out.Applied = done
	}
	return out, nil
}

// planFailure returns the change that records a failure, which is zero if none is due, and the answer after it.
func planFailure(ctx context.Context, c *peer.Core, req *apiv1.FailRevisionRequest) (
	change projects.Change, out *apiv1.FailRevisionResponse, fault *api.Error,
) {
	r, end, fault := revisionToEnd(ctx, c, req.GetChangeSet())
	if fault != nil {
		return change, nil, fault
	}
	if req.GetReason() != "" && !end.Outcome.HasFailed() {
		change, fault = r.Fail(c, req.GetReason(), req.GetGoBack())
		end = change.Record
	}

	out = &apiv1.FailRevisionResponse{}
	if state := end.Outcome; state.HasFailed() {
		out.Reason, out.Undone, out.Report = end.Detail, state == verdict.Undone, strings.Join(r.Report(c, end), "\n")
	}
	return change, out, fault
}

// revisionToEnd returns a change set with its recorded outcome. It fails unless the caller may change all its objects.
func revisionToEnd(ctx context.Context, c *peer.Core, set string) (projects.Revision, audit.Record, *api.Error) {
	r, fault := projects.Find(c, set)
	if fault != nil {
		return r, audit.Record{}, fault
	}
	for _, key := range r.Keys() {
		if fault := auth.CallerOf(ctx).May(auth.NeedFor(auth.Change, key)); fault != nil {
			return r, audit.Record{}, fault
		}
	}
	return r, r.End(c), nil
}

// revisionsOf returns the revisions of a project. entries is its history.
func revisionsOf(ctx context.Context, c *peer.Core, key api.Key, entries []*apiv1.HistoryEntry) ([]*apiv1.Revision, *api.Error) {
	if key.Namespace == "" || key.Name != "" {
		return nil, api.Errorf(api.Invalid, "only a project has such revisions; name a namespace and no object")
	}
	revisions := projects.Revisions(c, key.Namespace)
	if len(revisions) == 0 {
		return nil, projects.NoSuch(key.Namespace)
	}

	outcomes := projects.Outcomes(c, revisions)
	for i, o := range outcomes {
		if o.Failure != "" && o.Namespace != key.Namespace && !auth.CallerOf(ctx).Has(auth.Need{Right: auth.Read}) {
			outcomes[i].Failure = "its change set has changed other projects too"
		}
	}
	return present.Revisions(revisions, outcomes, entries), nil
}
