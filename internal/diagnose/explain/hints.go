package explain

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// This file finds notices that only `why` shows. They are often harmless, but a person who asks has a problem.

// maxHints bounds the notices of each kind.
const maxHints = 2

// observedHints returns the machines' fresh hints about some objects. Siblings have the same ones, so one pod stands for its parent.
// known holds the findings so far.
func observedHints(scene *lifecycle.Scene, related []engine.Seen, known []finding.Finding) (list []finding.Finding) {
	const most = 2 * maxHints // they are of several kinds
	type group struct {
		owner  api.Key
		quotes bool // a quote counts even if a sibling has another hint
	}

	var requests []finding.Finding // each machine reports its own, so they could take all places
	speaker := map[group]api.Key{}
	for _, s := range withoutOutdatedRuns(related) {
		for _, f := range scene.Observed(s.Object.Key) {
			same := func(other finding.Finding) bool { return other.Sentence == f.Sentence }
			if !isHint(scene, f) || isNoise(f, known) || isUnrelated(f, known) || slices.ContainsFunc(slices.Concat(list, requests), same) {
				continue
			}

			g := group{OwnerOf(s), f.Figures["line"] != ""}
			if f.Figures["request"] != "" {
				requests = append(requests, f)
			} else if len(list) < most && cmp.Or(speaker[g], s.Object.Key) == s.Object.Key {
				list, speaker[g] = append(list, f), s.Object.Key
			}
		}
	}

	requests = finding.Rank(requests)
	return append(requests[:min(len(requests), maxHints)], list...)
}

// withoutOutdatedRuns leaves out the pods of a job that has since run with another spec.
func withoutOutdatedRuns(related []engine.Seen) []engine.Seen {
	const revision = "spec.parent.revision"
	newest, isJob := map[api.Key]int64{}, map[api.Key]bool{}
	for _, s := range related {
		newest[OwnerOf(s)] = max(newest[OwnerOf(s)], s.Object.Fields.Int(revision))
		isJob[s.Object.Key] = s.Kind.Explainer.Batch
	}

	return slices.DeleteFunc(slices.Clone(related), func(s engine.Seen) bool {
		owner := OwnerOf(s)
		return owner != s.Object.Key && isJob[owner] && s.Object.Fields.Int(revision) < newest[owner]
	})
}

// isNoise reports whether a hint names no problem while another finding names a cause, and none mentions the hint's path.
func isNoise(hint finding.Finding, known []finding.Finding) bool {
	isCause := func(f finding.Finding) bool {
		isSymptom := f.Figures[finding.FigureVague] != "" || f.Figures[finding.FigureDoubt] != ""
		return f.Figures["line"] != "" || (f.Severity >= finding.Warning && !isSymptom)
	}
	path := hint.Figures["path"]
	mentions := func(f finding.Finding) bool { return path != "" && strings.Contains(f.Sentence, path) }
	return hint.Figures[finding.FigureAdvice] != "" && slices.ContainsFunc(known, isCause) && !slices.ContainsFunc(known, mentions)
}

// isUnrelated reports whether a hint is about mounts, and the programs keep writing errors that have nothing to do with those.
func isUnrelated(hint finding.Finding, known []finding.Finding) bool {
	mounts := strings.Fields(hint.Figures["mounts"])
	isOngoing := func(f finding.Finding) bool { return f.Figures[finding.FigureOngoing] != "" }
	isRelated := func(f finding.Finding) bool {
		line := f.Figures["line"]
		names := func(mount string) bool { return strings.Contains(line, path.Base(mount)) }
		mayMissFile := isOngoing(f) && (line == "" || finding.FileIn(line) != "" || strings.Contains(strings.ToLower(line), "no such file"))
		return mayMissFile || hint.HasCauseOf(f) || slices.ContainsFunc(mounts, names)
	}
	return len(mounts) > 0 && slices.ContainsFunc(known, isOngoing) && !slices.ContainsFunc(known, isRelated)
}

// failsOutright reports whether programs exit, reject requests or write errors, and nothing times out. Load does not explain that.
func failsOutright(chain []Link, known []finding.Finding) bool {
	fails := false
	for _, l := range chain {
		if l.Code == api.ReadinessFailed || l.Code == api.LivenessFailed {
			return false
		}
		fails = fails || l.Code == api.ContainerExited || l.Code == api.JobFailed
	}

	for _, f := range known {
		switch f.Figures[finding.FigureCause] {
		case finding.ExplainsTimeouts, finding.ExplainsWorkers, finding.ExplainsWaits, "abandoned", "statement", "lock":
			return false
		}
		rejects := f.Figures["status"] != "" && isTrouble(f)
		fails = fails || rejects || (f.Figures[finding.FigureOngoing] != "" && f.Severity >= finding.Warning)
	}
	return fails
}

func isHint(scene *lifecycle.Scene, f finding.Finding) bool {
	return f.Figures[finding.FigureEvidence] == finding.ForWhy && scene.Fresh(f)
}

// busyMachines returns the fresh hints about the machines of some pods, without those that are already told.
func busyMachines(scene *lifecycle.Scene, related []engine.Seen, told []finding.Finding) (list []finding.Finding) {
	for _, s := range related {
		if !s.Kind.Table.HasContainers || !hasStarted(s) {
			continue
		}

		for _, f := range scene.Observed(machineKey(s.Kind.MachineOf(s.Object))) {
			same := func(other finding.Finding) bool { return other.Sentence == f.Sentence }
			if isHint(scene, f) && len(list) < maxHints && !slices.ContainsFunc(told, same) && !slices.ContainsFunc(list, same) {
				list = append(list, f)
			}
		}
	}
	return list
}

// failedJobs reports the jobs beside some pods that have lately failed. The pods may lack their results, as those of a migration.
func failedJobs(e *Explainer, related []engine.Seen) (list []finding.Finding) {
	if !includesPod(related) {
		return nil
	}

	for _, k := range kinds.All() {
		if k.Table.Children == "" {
			continue
		}
		for _, o := range e.in(k.Table.Name, related[0].Object.Key.Namespace) {
			isTold := slices.ContainsFunc(related, func(s engine.Seen) bool { return s.Object.Key == o.Key })
			if len(list) == maxHints || isTold || e.hidden(o.Key) || !hasFailedRun(o) {
				continue
			}
			if f, ok := e.fault(o.Key, maxDepth); ok && f.Code == api.JobFailed && e.scene.Now.Sub(f.Since) < recentChange {
				f.Object, f.Code, f.Severity = o.Key, finding.JobFailedBeside, finding.Notice
				f.Sentence = "a job of the namespace has failed, and pods may need its work; " + f.Sentence
				list = append(list, f)
			}
		}
	}
	return list
}

// hasFailedRun spares the evaluation of most workloads.
func hasFailedRun(o *lifecycle.Object) bool {
	for _, r := range o.Results { // the order has no effect
		if r.Code == api.JobFailed {
			return true
		}
	}
	return false
}

// findingsOfServers returns some findings about servers as notices, without those that are already told.
// A client's findings have only the first fault of each server, such as its crash, and not the full volume behind that.
func findingsOfServers(e *Explainer, servers []engine.Seen, told []finding.Finding) (list []finding.Finding) {
	for _, s := range servers[:min(len(servers), maxRelated)] {
		var computed []finding.Finding // of the notices, only these count: noticesOf has the observed ones
		if compute := s.Kind.Explainer.Findings; compute != nil {
			computed = compute(e.scene, subject(s))
		}

		for _, f := range e.Findings(s.Object.Key) {
			tells := func(other finding.Finding) bool { return strings.Contains(other.Sentence, f.Sentence) }
			alike := func(other finding.Finding) bool { return other.Code == f.Code }
			matters := f.Severity >= finding.Warning || slices.ContainsFunc(computed, alike)
			if matters && len(list) < maxHints && !slices.ContainsFunc(told, tells) && !slices.ContainsFunc(list, alike) {
				f.Severity, f.Blocks = finding.Notice, false
				list = append(list, f)
			}
		}
	}
	return list
}

// evidenceFor returns some fresh evidence about objects that explains the cause of a finding. It prefers the last objects, which are
// servers.
func evidenceFor(scene *lifecycle.Scene, related []engine.Seen, told []finding.Finding) (list []finding.Finding) {
	for _, s := range slices.Backward(related) {
		for _, f := range scene.Observed(s.Object.Key) {
			same := func(other finding.Finding) bool { return other.Sentence == f.Sentence }
			isNew := f.Figures[finding.FigureEvidence] == "true" && scene.Fresh(f) && !slices.ContainsFunc(told, same)
			if isNew && slices.ContainsFunc(told, f.HasCauseOf) && len(list) < maxHints {
				list = append(list, f.Confirmed())
			}
		}
	}
	return list
}

// noticesOf returns some of the machines' notices about the pods of servers, without those that are already told. A client's
// findings have only the warnings.
func noticesOf(scene *lifecycle.Scene, servers []engine.Seen, told []finding.Finding) (list []finding.Finding) {
	for _, s := range servers {
		if len(list) >= maxHints || !hasStarted(s) { // a report can be older than a stop
			continue
		}

		for _, f := range scene.Observed(s.Object.Key) {
			tells := func(other finding.Finding) bool { return strings.Contains(other.Sentence, f.Sentence) }
			alike := func(other finding.Finding) bool { return other.Code == f.Code }
			isOwn := f.Machine == s.Kind.MachineOf(s.Object) && f.Figures[finding.FigureEvidence] == ""
			if isOwn && f.Severity == finding.Notice && !slices.ContainsFunc(told, tells) && !slices.ContainsFunc(list, alike) {
				list = append(list, f)
			}
		}
	}
	return list[:min(len(list), maxHints)]
}
