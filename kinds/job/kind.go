package job

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

const stepRuns = "runs"

// Kind returns the kind Job.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table:   table,
		Targets: []lifecycle.Target{{Name: api.TargetReady, Goal: true, Requires: []string{"runs"}, Doc: "No run is in progress, and the last one has not failed."}},
		Loops: []lifecycle.Loop{{Name: loop, Steps: []lifecycle.Step{{
			Name:     stepRuns,
			Reads:    codec.Paths[reads](),
			Outputs:  codec.Paths[status](),
			Own:      fieldSucceeded,
			Keep:     keptOverDeletion,
			Timeout:  7 * 24 * time.Hour,
			Children: "Pod",
			Manage:   manage,
		}}}},
		Exclusive: pod.Published, Sharing: pod.Sharing,
		Explainer: explainer(),

		Derive:  func(o *lifecycle.Object, c lifecycle.Cluster) api.Fields { return codec.Encode(derive(o, c)) },
		Works:   succeeded,
		Needs:   pod.Volumes,
		Rollout: &lifecycle.Rollout{Covers: own.Covers},
		Sources: pod.Sources,
		Uses: func(f api.Fields, source api.Key, changed func(string) bool) []string {
			if len(pod.Effects(f, source, changed)) == 0 {
				return nil
			}
			return []string{"its next run gets the new values"}
		},
	}
}

// keptOverDeletion returns the digests in a status, for the rollback that brings the job back.
func keptOverDeletion(out lifecycle.Outputs) lifecycle.Outputs {
	return codec.Encode(status{Digests: codec.Decode[status](out).Digests})
}

// manage implements [lifecycle.Step.Manage].
func manage(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, []lifecycle.Child, error) {
	s := state{Key: in.Key, ID: in.ID, Executor: in.Machine, reads: codec.Decode[reads](in.Fields), Last: codec.Decode[status](in.Previous)}
	if s.Isolated {
		return nil, nil, &lifecycle.Error{Code: api.NoMajority, Wait: true, Message: "no run starts without a majority of the voters"}
	}
	if o, exists := v.Cluster().Object(in.Key); exists {
		s.Images = *imagesOf(o, v.Cluster())
		s.Succeeded = successesOf(o)
	}
	s.KillReason = func(key api.Key) string { return killReason(key, v.Cluster()) }
	s.StuckPod = func(run string) (api.Key, string, bool) { return stuckPod(in.Key, run, v.Cluster()) }
	return decide(s, v.Now()).Encode()
}

func killReason(key api.Key, c lifecycle.Cluster) (reason string) {
	if p, exists := c.Object(key); exists {
		_, reason = pod.Killed(p.Status())
	}
	return reason
}

func stuckPod(job api.Key, run string, c lifecycle.Cluster) (key api.Key, reason string, found bool) {
	o, exists := c.Object(job)
	if !exists {
		return key, "", false
	}

	for _, child := range c.Children(o, loop) {
		if runOf(ticketOf(child.Object)) == run && isStuck(child) {
			return child.Object.Key, child.Trouble.Message, true
		}
	}
	return key, "", false
}

// Done reports whether a job has no run that is due or in progress, and the last one has not failed.
func Done(o *lifecycle.Object) bool {
	return o.Results[stepRuns].Phase == lifecycle.PhaseDone && statusOf(o).Seen().Revision() >= int64(o.Revisions.Newest)
}

// Completed reports whether the last run of a job has succeeded.
func Completed(o *lifecycle.Object) bool { return statusOf(o).Last() == Succeeded }

// succeeded implements [lifecycle.Kind.Works]. A manual or scheduled job converges before its first run.
func succeeded(o *lifecycle.Object, converged bool) bool { return converged && statusOf(o).HasLast() }
