package command

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
)

// Workloads runs jobs, and restarts and spreads pods, through one peer.
type Workloads struct {
	Peer   *client.Client
	Author string
	// Out gets results, and Say progress.
	Out io.Writer
	Say func(format string, args ...any)
}

const poll = 250 * time.Millisecond

func (s Workloads) get(ctx context.Context, key *apiv1.Key) (*apiv1.Object, error) {
	got, err := s.Peer.Status(ctx, &apiv1.StatusRequest{Key: key})
	return append(got.GetObjects(), nil)[0].GetObject(), err
}

func (s Workloads) patch(message string, key *apiv1.Key, f api.Fields, unset ...string) *apiv1.ApplyRequest {
	return &apiv1.ApplyRequest{Author: s.Author, Message: message, Edits: []*apiv1.Edit{{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: key, Fields: f, Unset: unset}}}
}

// Run asks for a run of a job. With follow, it prints the output of the pods, and returns the exit code of a failure.
func (s Workloads) Run(ctx context.Context, key *apiv1.Key, follow bool) (exit int, err error) {
	o, err := s.get(ctx, key)
	n := job.NextRun(o.GetFields(), o.GetStatus())
	if err == nil {
		_, err = s.Peer.Apply(ctx, s.patch("run", key, api.Fields{job.FieldRun: api.Int(n)}))
	}
	if err != nil {
		return 0, err
	}
	s.Say("%s: %s was requested", client.KeyOf(key), job.Requested(n))
	if !follow {
		return 0, nil
	}
	for f := (follower{Workloads: s, printed: map[string]position{}}); syncs.After(ctx, poll); {
		if o, err = s.get(ctx, key); err != nil {
			return 0, err
		}
		f.look(ctx, o, job.Requested(n))
		status := api.Fields(o.GetStatus())
		switch run := status.Sub("status.runs." + job.Requested(n)); {
		case o.GetDeleting():
			return 0, fmt.Errorf("%s is being deleted", client.KeyOf(key))
		case run.String("state") == job.Succeeded:
			return 0, nil
		case run.String("state") == job.Failed:
			return int(run.Int("exit")), fmt.Errorf("%s failed: %s", client.KeyOf(key), run.String("message"))
		case run.String("state") == job.Replaced, len(run) == 0 && status.Int("status.seen.run") >= n:
			return 0, fmt.Errorf("a later run of %s has replaced this one", client.KeyOf(key))
		}
	}
	return 0, ctx.Err()
}

// Cancel ends the runs of a job that are in progress or queued.
func (s Workloads) Cancel(ctx context.Context, key *apiv1.Key) error {
	o, err := s.get(ctx, key)
	runs := job.Open(o.GetStatus())
	if len(runs) == 0 {
		return cmp.Or(err, fmt.Errorf("%s has no run in progress", client.KeyOf(key)))
	}
	if _, err = s.Peer.Apply(ctx, s.patch("cancel", key, api.Fields{job.FieldCancel: api.List(runs...)})); err == nil {
		s.Say("%s: canceled %s", client.KeyOf(key), strings.Join(runs, ", "))
	}
	return err
}

// pods returns the pods of a deployment or a job.
func (s Workloads) pods(ctx context.Context, parent *apiv1.Object) ([]*apiv1.Object, error) {
	key := client.KeyOf(parent.GetKey())
	got, err := s.Peer.Get(ctx, &apiv1.GetRequest{Kind: "Pod", Namespace: key.Namespace, Parent: key.String()})
	return slices.DeleteFunc(got.GetObjects(), func(p *apiv1.Object) bool { return client.ParentID(p) != parent.GetId() }), err
}

// follower prints the output of a run.
type follower struct {
	Workloads
	printed map[string]position // by pod and container
	said    string
}

// position is the millisecond of the last printed line, and the number of printed lines from that one on.
type position struct{ ms, lines int64 }

// look prints the new lines, and why the run is held up. After an error, the next call continues.
func (f *follower) look(ctx context.Context, parent *apiv1.Object, run string) {
	pods, _ := f.pods(ctx, parent)
	pods = slices.DeleteFunc(pods, func(p *apiv1.Object) bool {
		return !strings.HasPrefix(api.Fields(p.GetFields()).String(pod.FieldTicket), run+"-")
	})

	isQueued := api.Fields(parent.GetStatus()).Sub("status.runs."+run).String("state") == job.Queued
	if isQueued || (parent.GetVerdict() == "blocked" && parent.GetPhase() != "failed" && len(pods) == 0) {
		f.sayWhy(ctx, parent)
	}
	for _, p := range pods {
		if p.GetVerdict() == "blocked" || p.GetVerdict() == "failed" {
			f.sayWhy(ctx, p)
		}
		for _, container := range api.Fields(p.GetStatus()).Keys("status.containers") {
			f.print(ctx, p, container)
		}
	}
}

// sayWhy says what holds an object up, once for each phase.
func (f *follower) sayWhy(ctx context.Context, o *apiv1.Object) {
	if o.GetPhase() == f.said {
		return
	}
	why, _ := f.Peer.Why(ctx, &apiv1.WhyRequest{Key: o.GetKey()})
	f.Say("%s", why.GetSentence())
	f.said = o.GetPhase()
}

func (f *follower) print(ctx context.Context, p *apiv1.Object, container string) {
	at := f.printed[p.GetId()+container]
	req, skip := &apiv1.LogsRequest{Key: p.GetKey(), Container: container, SinceMs: at.ms}, at.lines
	_ = rpc.ReadLogs(ctx, f.Peer, req, func(lines []*apiv1.LogLine) error { // the next look continues
		var text strings.Builder
		for _, l := range lines[min(skip, int64(len(lines))):] {
			if ms := l.GetTimeNs() / 1e6; ms > at.ms {
				at = position{ms, 1}
			} else if ms == at.ms {
				at.lines++
			}
			fmt.Fprintln(&text, strings.TrimSuffix(string(l.GetLine()), "\n"))
		}

		skip = max(0, skip-int64(len(lines)))
		fmt.Fprint(f.Out, text.String())
		return nil
	})
	f.printed[p.GetId()+container] = at
}
