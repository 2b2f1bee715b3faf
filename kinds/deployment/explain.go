package deployment

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
)

const (
	imagesDiffer   = "ImagesDiffer"
	nameTaken      = "NameShadowed"
	noPods         = "NoPods"
	podsEnded      = "PodsEnded"
	replicasUnused = "ReplicasUnused"
	rolloutPartial = "RolloutPartial"
	rolloutPaused  = "RolloutPaused"
	justScaled     = "Scaling"
	surgeUnplaced  = "SurgeUnplaced"
)

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: append([]finding.Doc{
			{Code: imagesDiffer, Means: "Pods with the same spec run different images, because the tag has moved between their starts."},
			{Code: nameTaken, Means: "A Service has the deployment's name, so the name leads to its pods, and it selects none of these."},
			{Code: noPods, Means: "The deployment is not stopped, but has no pods, because replicas is 0."},
			{Code: podsEnded, Means: "All pods of the deployment have ended with 0, and their restart policy does not start them again."},
			{Code: replicasUnused, Means: "The loop of spec.scaling has set fewer pods than spec.replicas, or has set no number at all."},
			{Code: rolloutPartial, Means: "A person has rolled the newest revision out to only a part of the pods."},
			{Code: rolloutPaused, Means: "A person has paused the rollout, so edits don't reach the pods."},
			{Code: surgeUnplaced, Means: "A rollout starts a new pod before it stops an old one, and no machine has room for both."},
			{Code: justScaled, Means: "The number of pods has just changed with the load, and the pods are still being added or removed."},
			{Code: CodeScaleAtMax, Means: "The load needs more pods than spec.scale.max allows."},
			{Code: CodeLoadUnknown, Means: "A part of the load can't be measured or trusted, so spec.scale does not follow it."},
			{Code: CodeNotJudged, Means: "spec.rollbackOnErrors lacks the requests to compare a new revision with the previous one."},
		}, updateCodes...),
		ByExecutor: []string{
			CodeScaleAtMax, CodeLoadUnknown, CodeNotJudged, update.CodeAvailable, update.CodeBlocked, update.CodeFailed, update.CodePaused,
			pod.PortFirewalled,
		},
		Findings: findings,
		Cause:    cause,
		Effect:   effect,
		Supports: supports,
		Describe: describe,
		Phase:    phaseOf,
	}
}

func phaseOf(of lifecycle.Subject) string {
	trouble, status := of.Eval.Trouble(), statusOf(of.Object)
	switch {
	case trouble.State == lifecycle.StateBlocked && trouble.Code == api.RolledBack:
		return "rolled back"
	case of.Eval.Verdict == lifecycle.Converged && of.Eval.Goal == api.TargetReady && status.Replicas() > 0 && status.Ready() == 0:
		return "completed" // a deployment converges only once each replica is ready or has completed
	}
	return ""
}

// supports returns a deployment's pods, and the job that its rollout waits for.
func supports(s *lifecycle.Scene, of lifecycle.Subject) []lifecycle.Support {
	list := []lifecycle.Support{{Keys: backend.Children(s, of.Object.Key).Keys(), Vital: true}}
	if len(pod.Required(of.Object.Fields)) == 0 { // no job can be awaited, so the derived fields need no decoding
		return list
	}
	if job, err := s.Parse(derivedOf(of.Object).Revisions.AwaitedJob); err == nil {
		list = append(list, lifecycle.Support{Keys: []api.Key{job}})
	}
	return list
}

func findings(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	list := slices.Concat(volume.OfUser(s, of), halfRolled(s, of.Object), shadowed(s, of.Object), withoutSurgeRoom(s, of.Object))
	if !of.Works() {
		return append(list, beingScaled(s, of.Object)...)
	}

	key := of.Object.Key
	pods := backend.Children(s, of.Object.Key)
	list = slices.Concat(list, overruled(s, of.Object), mixedImages(key, pods))

	f := finding.Finding{Code: noPods, Severity: finding.Notice}
	switch {
	case len(pods) == 0 && fields.DeploymentSpec(of.Object.Fields).HasScaling():
		f.Sentence = fmt.Sprintf("%s has no pods, because the loop in its spec.scaling has scaled it to 0", key)
		f.Intended = true
	case len(pods) == 0:
		f.Sentence = fmt.Sprintf("%s has no pods, because it is scaled to 0 replicas", key)
		f.Remedy = finding.Run("If it should serve, run %s.", fmt.Sprintf("peer scale %s 1", key))
		f.Intended = true
	case ended(pods):
		f.Code, f.Sentence = podsEnded, fmt.Sprintf("all pods of %s have completed, and are not started again", key)
		f.Remedy = finding.Run("%s shows their output. If the program should keep running, set restart: always.",
			"peer logs "+key.String())
	default:
		return list
	}
	return append(list, f)
}

func ended(pods backend.Pods) bool {
	for _, o := range pods {
		if status := fields.PodStatus(o.Status()); !status.HasRunning() || status.Running() {
			return false
		}
	}
	return true
}

// mixedImages reports pods of one revision that run different images.
func mixedImages(key api.Key, pods backend.Pods) []finding.Finding {
	digest := func(o *lifecycle.Object, container string) string {
		return fields.PodStatus(o.Results["image"].Outputs).Images().Get(container)
	}

	for _, o := range pods {
		first := pods[0]
		for name, container := range fields.PodSpec(o.Fields).Containers().All() {
			one, other := digest(first, name), digest(o, name)
			if one == other || one == "" || other == "" || parentOf(o).Revision() != parentOf(first).Revision() {
				continue
			}
			return []finding.Finding{{
				Code: imagesDiffer, Severity: finding.Notice, Figures: map[string]string{"container": name},
				Sentence: fmt.Sprintf("%s and %s run different builds of %s, because that tag has moved between their starts",
					first.Key, o.Key, container.Image()),
				Remedy: finding.Run("Give each build a tag of its own. %s makes all pods run the build that has the tag now.",
					"peer update "+key.String()),
			}}
		}
	}
	return nil
}

// halfRolled reports a rollout that a person has left unfinished.
func halfRolled(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	rollout, updated, all := fields.DeploymentLifecycle(o.Fields), statusOf(o).Updated(), statusOf(o).Replicas()
	f := finding.Finding{Figures: map[string]string{"updated": strconv.FormatInt(updated, 10), "replicas": strconv.FormatInt(all, 10)}}
	share := fmt.Sprintf("%d of %d pods run the newest revision", updated, all)

	switch {
	case rollout.Paused():
		f.Code, f.Severity = rolloutPaused, finding.Warning
		f.Sentence = fmt.Sprintf("the rollout of %s is paused, so edits don't reach its pods; %s", o.Key, share)
		f.Remedy = finding.Run("Finish it with %s.", fmt.Sprintf("peer roll %s 100%%", o.Key))
	case rollout.HasPercent() && rollout.Percent() < 100 && updated < all:
		f.Code, f.Severity = rolloutPartial, finding.Notice
		f.Sentence = fmt.Sprintf("%s is rolled out to %d%%: %s", o.Key, rollout.Percent(), share)
		f.Remedy = finding.Run("If the new pods fail, go back with `peer roll "+o.Key.String()+" abort`. If they work, finish with %s.",
			fmt.Sprintf("peer roll %s 100%%", o.Key))
	default:
		return nil
	}

	if names := newestPods(backend.Children(s, o.Key)); int64(len(names)) == updated && updated > 0 && updated < all {
		f.Sentence += ", namely " + finding.List(names)
	}
	return []finding.Finding{f}
}

// newestPods names the pods with the highest revision.
func newestPods(pods backend.Pods) []string {
	var highest int64
	names := map[int64][]string{}
	for _, o := range pods {
		revision := parentOf(o).Revision()
		highest, names[revision] = max(highest, revision), append(names[revision], o.Key.String())
	}
	return names[highest]
}

// withoutSurgeRoom reports a rollout whose additional pod fits on no machine, while all the others serve.
func withoutSurgeRoom(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	b := currentBounds(o)
	pods := backend.Children(s, o.Key)
	if b.surge == 0 || b.unavailable > 0 || len(pods) <= b.replicas || len(pods.Serving(s)) < max(b.replicas, 1) {
		return nil
	}

	unplaced := slices.ContainsFunc(pods, func(p *lifecycle.Object) bool {
		seen, ok := s.See(p.Key)
		return ok && seen.Eval.Trouble().Code == api.NoMachineFits && needsNoMore(p.Fields, pods.Serving(s)[0].Fields)
	})
	if !unplaced {
		return nil
	}
	return []finding.Finding{{
		Code: surgeUnplaced, Severity: finding.Notice,
		Sentence: fmt.Sprintf("the rollout of %s starts a new pod before it stops an old one, so it needs room for both", o.Key),
		Remedy: finding.Run("If the new pod would fit in an old one's place, set surge: 0 and unavailable: 1 with %s.",
			"peer edit "+o.Key.String()),
	}}
}

// needsNoMore reports whether a pod reserves at most the processor time and memory of another one.
func needsNoMore(spec, other api.Fields) bool {
	own, theirs := pod.Reservation(spec), pod.Reservation(other)
	return own.CPU <= theirs.CPU && own.Memory <= theirs.Memory
}

// overruled reports a scaling loop that keeps a deployment below the spec.replicas of an edit, or that has never reported. The
// last number of a loop stays in effect when its program has ended.
func overruled(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	const timeToReport = 30 * time.Second
	spec := fields.DeploymentSpec(o.Fields)
	loop, written := spec.Scaling(), spec.Replicas()
	if loop == "" {
		return nil
	}

	created, edited := s.Edited(o.Key, "spec.replicas")
	f := finding.Finding{
		Code: replicasUnused, Severity: finding.Notice, Figures: map[string]string{"loop": loop},
		Remedy: finding.Run("Check that the loop's program runs on every machine, or remove spec.scaling with %s.", "peer edit "+o.Key.String()),
	}
	reported := derivedOf(o).Scaling.Replicas
	switch set := reported.Int(); {
	case reported == "" && s.Now.Sub(created) > timeToReport:
		f.Sentence = fmt.Sprintf("%s does not scale, because the loop %s of its spec.scaling has set no number of pods", o.Key, loop)
	case set < written && set > 0 && !edited.IsZero():
		f.Sentence = fmt.Sprintf("%s has spec.replicas: %d, but the loop %s of its spec.scaling last set %d, and that counts",
			o.Key, written, loop, set)
	default:
		return nil
	}
	return []finding.Finding{f}
}

// shadowed reports a service that has the deployment's name, and leads elsewhere.
func shadowed(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	other, ok := s.Cluster.Object(api.Key{Kind: "Service", Namespace: o.Key.Namespace, Name: o.Key.Name})
	if !ok || other.Deleted || service.Match(other.Fields.Map("spec.select"), o.Fields.Map("spec.labels")) {
		return nil
	}
	return []finding.Finding{{
		Code: nameTaken, Severity: finding.Warning,
		Sentence: fmt.Sprintf("the name %s leads to %s, which selects none of the pods of %s", o.Key.Name, other.Key, o.Key),
		Remedy:   finding.Run("Correct its spec.select, or delete it with %s.", "peer delete "+other.Key.String()),
	}}
}

func cause(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) finding.Finding {
	key := of.Object.Key.String()
	if step.Code == api.RolledBack {
		f.Since = statusOf(of.Object).Loops().Deployment().Failed()
	}

	parked, onlyParked := waitsForResume(s, of.Object)
	switch {
	case step.Code == api.RolledBack && statusOf(of.Object).Trial().Proven():
		f.Remedy = finding.Run("The spec has worked before. Correct the config or secret that has changed, or undo its change with "+
			"`peer rollback`. If the cause was elsewhere, run %s.", "peer roll "+key+" retry")
	case step.Code == api.RolledBack:
		f.Remedy = finding.Run("Correct the spec, or find an earlier one with %s, and pass it to `peer rollback "+key+" --to`. "+
			"If the cause was elsewhere, run `peer roll "+key+" retry`.", "peer history "+key)
		if claim := exclusion(of.Object.Fields, of.Object.Fields); claim != "" && currentBounds(of.Object).unavailable == 0 {
			f.Remedy.Text += " With " + claim + ", a rollout needs a spare machine, or else surge: 0 and unavailable: 1."
		}
	case step.Step == StepPods && onlyParked:
		f.Sentence, f.Remedy, f.Intended = key+": "+parked.Sentence, parked.Remedy, true
	case step.State == lifecycle.StateRunning && derivedOf(of.Object).Revisions.AwaitedJob != "":
		f.Because, _ = s.Parse(derivedOf(of.Object).Revisions.AwaitedJob)
	}
	return f
}

// waitsForResume returns the finding of a parked pod, if all other pods of a deployment serve or are parked, too.
func waitsForResume(s *lifecycle.Scene, o *lifecycle.Object) (finding.Finding, bool) {
	pods := backend.Children(s, o.Key)
	others := slices.DeleteFunc(slices.Clone(pods), pod.Parked)
	if len(others) == len(pods) || len(others.Serving(s)) < len(others) {
		return finding.Finding{}, false
	}
	return pod.WhileParked(pods[slices.IndexFunc(pods, pod.Parked)]), true
}
