package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/kinds/pod"
)

const (
	poll = 250 * time.Millisecond
	// steady is how long all pods have to stay ready. A program without a probe is ready even if it soon exits.
	steady = 3 * time.Second
	// attempts is the number of consecutive failures after which a pod is broken.
	attempts = 3
	// neighbours is how long a pod may be broken while other workloads start. Many programs exit until their database answers.
	neighbours = time.Minute
	// outage is how long the peer may be unreachable.
	outage = 30 * time.Second
)

// watcher follows the pods of some workloads.
type watcher struct {
	Session
	workloads []*apiv1.Key
	old       map[string]bool   // pods with their revisions before the rollout
	said      map[string]string // the last line about each pod and transfer
	reached   map[string]bool   // earlier states and lines, which are no news
	misses    map[string]uint32 // by pod ID: the failed attempts to find its image before the rollout
	outputs   map[string]string // by workload ID: the last lines of a new pod that has failed
	grace     time.Duration     // the longest stop.grace of a pod so far; an old container stops with its own
	progress  time.Time
	check     PodCheck // optional
}

// watch notes the state before a rollout.
func (s Session) watch(ctx context.Context, workloads []*apiv1.Key) *watcher {
	w := &watcher{Session: s, workloads: workloads, old: map[string]bool{}, said: map[string]string{}, reached: map[string]bool{}}
	w.misses, w.outputs = map[string]uint32{}, map[string]string{}
	_, pods, _ := w.read(ctx) // the next call reports the error
	for _, p := range pods {
		w.old[revision(p)], w.said[revision(p)] = true, describe(p)
		w.misses[p.GetObject().GetId()] = imageMiss(p).GetFailures()
	}
	return w
}

func revision(p *apiv1.ObjectState) string { return p.GetObject().GetId() + p.GetObject().GetRev() }

// read returns the workloads that exist, and their pods.
func (w *watcher) read(ctx context.Context) (workloads, pods []*apiv1.ObjectState, err error) {
	ids, namespaces := map[string]bool{}, map[string]bool{}
	for _, key := range w.workloads {
		if state, err := w.state(ctx, key); err != nil {
			return nil, nil, err
		} else if state != nil {
			workloads, ids[state.GetObject().GetId()], namespaces[key.GetNamespace()] = append(workloads, state), true, true
		}
	}
	for namespace := range namespaces {
		got, err := w.Peer.Status(ctx, &apiv1.StatusRequest{Key: &apiv1.Key{Kind: "Pod", Namespace: namespace}})
		if err != nil {
			return nil, nil, err
		}
		pods = append(pods, slices.DeleteFunc(got.GetObjects(), func(p *apiv1.ObjectState) bool {
			return !ids[p.GetObject().GetId()] && !ids[client.ParentID(p.GetObject())]
		})...)
	}
	for _, p := range pods {
		w.grace = max(w.grace, api.Fields(p.GetObject().GetFields()).Duration("spec.stop.grace"))
	}
	return workloads, pods, nil
}

// follow prints each step until the workloads are steady. If they fail, it returns the reason.
func (w *watcher) follow(ctx context.Context) (failed string, err error) {
	w.progress = time.Now()
	var converting []*apiv1.ObjectState
	for unsteady, heard, round := w.progress, w.progress, 1; wake.After(ctx, poll); round++ {
		workloads, pods, err := w.read(ctx)
		switch {
		case err != nil && time.Since(heard) < outage:
			continue
		case err != nil:
			return "", err
		case len(workloads) < len(w.workloads):
			return "", errors.New("someone has deleted a part of the rollout")
		}
		heard = time.Now()
		for _, p := range pods {
			if w.report(revision(p), describe(p), p.GetObject().GetPhase()) {
				unsteady = heard
				w.keepOutput(ctx, p)
			}
		}
		if round%4 == 0 {
			for _, i := range w.Peer.Arriving(ctx, pods) {
				w.report(i.GetMachine()+i.GetName(), text.Transfer(i), text.Transfer(i))
			}
		}
		late := slices.DeleteFunc(workloads, func(s *apiv1.ObjectState) bool { ok, _ := client.Holds(s, "converged"); return ok })
		before := len(converting)
		converting = w.converting(ctx, pods)
		if len(converting) < before {
			w.progress = heard
		}
		if slices.ContainsFunc(converting, isAtWork) {
			unsteady = heard
			continue
		}
		late = append(late, converting...)
		if len(late) > 0 {
			unsteady = heard
			if failed := w.judge(ctx, late, pods); failed != "" {
				return failed, ctx.Err()
			}
			continue
		}

		switch proven, lacking := w.check.all(pods); {
		case lacking != nil && time.Since(w.progress) > w.Timeout:
			return lacking.Error(), ctx.Err()
		case lacking != nil:
			w.report("check", lacking.Error(), lacking.Error())
		case proven || heard.Sub(unsteady) > steady:
			return "", nil
		}
	}
	return "", ctx.Err()
}

// report prints a line if it has changed, and reports whether it has.
func (w *watcher) report(subject, line, state string) bool {
	if !w.reached[subject+state] {
		w.reached[subject+state], w.progress = true, time.Now()
	}
	if w.said[subject] == line {
		return false
	}
	w.said[subject] = line
	first, _, _ := strings.Cut(line, pod.LastLines)
	if w.reached[first] {
		line = first
	}
	w.reached[first] = true
	w.Say("  %s", quote(line))
	return true
}

// judge returns the reason to give up on unfinished workloads, or "".
func (w *watcher) judge(ctx context.Context, late, pods []*apiv1.ObjectState) string {
	if missing := w.missingImage(ctx, late, pods); missing != "" {
		return missing
	}

	changed := map[string]bool{} // workloads whose pods are starting
	for _, p := range pods {
		awaitsDependency := trouble(p).GetStep() == "objects" // it can't come to the help of a pod that fails
		if !awaitsDependency && (!w.old[revision(p)] || p.GetObject().GetVerdict() != "converged") {
			changed[workloadID(p)] = true
		}
	}
	for _, p := range pods {
		if s := trouble(p); s.GetFailures() >= attempts && s.GetStep() == "container" && !w.old[revision(p)] &&
			(len(changed) == 1 || time.Since(w.progress) > neighbours) {
			reason := fmt.Sprintf("%s keeps failing: %s", client.KeyOf(p.GetObject().GetKey()), s.GetMessage())
			return w.withOutput(ctx, reason, &apiv1.Object{Id: workloadID(p)}, pods)
		}
	}
	for _, s := range late {
		if _, err := client.Holds(s, "converged"); err != nil {
			return w.withOutput(ctx, err.Error(), s.GetObject(), pods)
		}
	}
	patience := max(w.Timeout, probeTime(pods))
	if slices.ContainsFunc(pods, mayBeStopping) {
		patience += 2 * w.grace // one for open requests, and one for the exit
	}
	if time.Since(w.progress) < patience {
		return ""
	}
	why, _ := w.Peer.Why(ctx, &apiv1.WhyRequest{Key: late[0].GetObject().GetKey()})
	return strings.TrimSpace(fmt.Sprintf("no progress for %s: %s\n%s", api.FormatDuration(patience), why.GetSentence(), why.GetFix()))
}

// probeTime returns the longest time that a pod's probes may take, among the pods whose probes have no verdict yet.
func probeTime(pods []*apiv1.ObjectState) (longest time.Duration) {
	for _, p := range pods {
		for _, s := range p.GetSteps() {
			if s.GetStep() == api.TargetReady && s.GetState() == "running" {
				longest = max(longest, time.Duration(s.GetUntilMs()-s.GetSinceMs())*time.Millisecond-pod.ReadyTimeout)
			}
		}
	}

	return longest
}

// mayBeStopping reports whether a pod's machine is replacing or removing containers that have run.
func mayBeStopping(p *apiv1.ObjectState) bool {
	atWork := func(s *apiv1.StepStatus) bool {
		return s.GetStep() == "container" && (s.GetState() == "running" || s.GetState() == "undoing")
	}
	return api.Fields(p.GetObject().GetStatus()).Bool("status.running") && slices.ContainsFunc(p.GetSteps(), atWork)
}

// trouble returns a step that has failed, or nil.
func trouble(p *apiv1.ObjectState) *apiv1.StepStatus {
	for _, s := range p.GetSteps() {
		if s.GetState() == "retrying" || s.GetState() == "blocked" {
			return s
		}
	}
	return nil
}

func describe(p *apiv1.ObjectState) string {
	o := p.GetObject()
	line := client.KeyOf(o.GetKey()).String()
	if machine := api.Fields(o.GetStatus()).String("status.machine"); machine != "" {
		line += " on " + machine
	}
	return line + ": " + cmp.Or(trouble(p).GetMessage(), activities[o.GetPhase()], o.GetPhase())
}

// activities has words for the phases that are names of steps.
var activities = map[string]string{"image": "getting its image", "container": "starting", "progressing": "preparing"}
