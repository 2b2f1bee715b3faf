package deploy

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/verdict"
)

const (
	// poll is the least pause between two looks. The looks take at most a third of the time.
	poll = 50 * time.Millisecond
	// transfersEvery is the pause between two reports on the images that are arriving.
	transfersEvery = time.Second
	// outage is how long the peer may be unreachable.
	outage = 30 * time.Second
)

// watcher follows the pods of some workloads.
type watcher struct {
	Session
	workloads []*apiv1.Key
	done      *apiv1.ApplyResponse // the change set, if there is one
	began     time.Time            // zero if all pods may be to blame
	old       map[string]bool      // pods with their revisions before the rollout
	said      map[string]string    // the last line about each pod and transfer
	reached   map[string]bool      // earlier states and lines, which are no news
	outputs   map[string]string    // by workload ID: the last lines of a new pod that has failed
	progress  time.Time
	transfers time.Time // of the last report on them
	check     PodCheck  // optional
	uptimes   uptimes
}

// watch notes the state before a rollout.
func (s Session) watch(ctx context.Context, workloads []*apiv1.Key) *watcher {
	w := &watcher{Session: s, workloads: workloads, old: map[string]bool{}, said: map[string]string{}, reached: map[string]bool{}}
	w.outputs, w.began, w.uptimes = map[string]string{}, time.Now(), uptimes{}
	_, pods, _ := w.read(ctx) // the next call reports the error
	for _, p := range pods {
		w.old[revision(p)], w.said[revision(p)] = true, describe(p)
	}
	w.uptimes.note(pods, time.Time{})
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
	return workloads, pods, nil
}

// follow prints each step until the cluster's verdict ends the rollout. If that has failed, it returns the reason.
func (w *watcher) follow(ctx context.Context) (failed string, err error) {
	w.progress = time.Now()
	w.transfers = w.progress
	unsteady, heard := w.progress, w.progress
	var last verdict.State
	for pause := poll; syncs.After(ctx, pause); {
		began := time.Now()
		workloads, pods, err := w.read(ctx)
		var v *apiv1.JudgeResponse
		if err == nil {
			w.uptimes.note(pods, time.Now())
			if w.show(ctx, pods) {
				unsteady = time.Now()
			}
			v, err = w.ask(ctx, workloads)
		}
		pause = min(max(poll, 2*time.Since(began)), time.Second)
		if err != nil && time.Since(heard) > outage {
			return "", api.Errorf(api.NotInForce, "the change is written, but its rollout is not confirmed: %v", client.AsError(err))
		}
		if err != nil {
			continue
		}
		heard = time.Now()
		state, before := verdict.State(v.GetState()), last
		last = state

		switch {
		case state.HasFailed():
			return w.explain(ctx, v, workloads, pods), ctx.Err()
		case state.IsNotInForce():
			return "", api.Errorf(api.NotInForce, "the change is not in force: %s", w.explain(ctx, v, workloads, pods))
		case len(workloads) < len(w.workloads):
			return "", api.Errorf(api.NotInForce, "someone has deleted a part of the rollout")
		case state == verdict.Converting:
			unsteady, w.progress = heard, heard
		case !state.Runs():
			unsteady = heard
		case !before.Runs(): // the pods were read before this verdict, so they may not have started yet
		default:
			failed, isOver := w.isSteady(pods, heard.Sub(unsteady))
			if isOver && v.GetReason() != "" {
				w.Say("%s", v.GetReason())
			}
			if isOver {
				return failed, nil
			}
		}
	}
	return "", ctx.Err()
}

// show prints the news of some pods, and reports whether there was any.
func (w *watcher) show(ctx context.Context, pods []*apiv1.ObjectState) (hasNews bool) {
	for _, p := range pods {
		if w.report(revision(p), describe(p), p.GetObject().GetPhase()) {
			hasNews = true
			w.keepOutput(ctx, p)
		}
	}
	if time.Since(w.transfers) >= transfersEvery {
		w.transfers = time.Now()
		for _, i := range w.Peer.Arriving(ctx, pods) {
			w.report(i.GetMachine()+i.GetName(), text.Transfer(i), text.Transfer(i))
		}
	}
	return hasNews
}

// isSteady reports whether pods that run have done so for long enough, or have passed or failed the watcher's check.
func (w *watcher) isSteady(pods []*apiv1.ObjectState, steadyFor time.Duration) (failed string, isOver bool) {
	proven, lacking := w.check.all(pods)
	switch {
	case lacking == nil && w.check != nil:
		return "", proven || steadyFor > steady
	case lacking == nil:
		return "", steadyFor >= spread && w.uptimes.areSteady(pods, time.Now())
	}
	w.report("check", lacking.Error(), lacking.Error())
	return lacking.Error(), time.Since(w.progress) > w.Timeout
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
