package site

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/internal/backend"
	machinekind "starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// This file links the failures of a site's requests to observations at its pods. Each of those is harmless alone.

// FigurePersistent is a figure of [RequestsRejected]. It is "true" if visitors keep asking for one path, and none was ever served.
const FigurePersistent = "persistent"

// causesAtPods returns the likely causes of the failed requests to one end of a site. pods are those that serve it.
func causesAtPods(s *lifecycle.Scene, site *lifecycle.Object, to end, pods backend.Pods) (list []finding.Finding) {
	told := map[[2]string]bool{} // by code and path, since each machine has figures of its own
	for _, f := range s.Observed(site.Key) {
		about := [2]string{f.Code, f.Figures["path"]}
		concerned := slices.ContainsFunc(Routes(site.Fields), func(r Route) bool {
			return r.Path == f.Figures["path"] && r.Weights[to.name] > 0
		})
		switch {
		case !concerned:
		case (f.Code == RequestsRejected || f.Code == RedirectLoop) && f.Figures[finding.FigureEvidence] != "":
			list = append(list, forWhy([]finding.Finding{f.Confirmed()})...)
		case f.Code == RequestsRejected:
			list = slices.Concat(list, hiddenPages(s, f, pods[0]), lastWords(s, to, pods))
		case f.Code == ConnectionsFail && f.Figures[finding.FigureCause] == "refused":
			list = append(list, withoutProbe(s, f, pods)...)
		case f.Code == RequestsTimeOut:
			list = append(list, awaited(s, pods)...)
		case (f.Code == AnswersSlow || f.Code == SomeRequestsFail) && s.Fresh(f) && !told[about]:
			list, told[about] = append(list, forWhy(servesBadly(s, f, pods))...), true
		}
	}
	return list
}

// withoutProbe reports a pod that may have refused requests only because it got them during its start.
func withoutProbe(s *lifecycle.Scene, refused finding.Finding, pods backend.Pods) []finding.Finding {
	const lately = 3 * time.Minute
	isAnswered := func(f finding.Finding) bool {
		return f.Code == RequestKeepsFailing && f.Figures[finding.FigureAside] == ""
	}
	if slices.ContainsFunc(s.Observed(refused.Object), isAnswered) {
		return nil // the program sends the errors, so it listens
	}

	for _, o := range pods {
		isProbed := slices.ContainsFunc(o.Fields.Keys("spec.containers"), func(name string) bool {
			return slices.ContainsFunc(pod.Probes(o.Fields, name), func(p pod.Probe) bool { return p.Name != pod.ProbeLiveness })
		})
		isBlamed, started := cmp.Or(refused.Figures["pod"], o.Key.String()) == o.Key.String(), o.Results["container"].Finished
		if !isBlamed || isProbed || s.Now.Sub(started) > lately {
			continue
		}

		sentence := fmt.Sprintf("%s started %s ago and has no readiness probe, so it got requests whether it listened or not",
			o.Key, s.Ago(started))
		return []finding.Finding{finding.Hint(readyTooSoon, sentence,
			finding.Run("If requests fail only after a start, add a readiness probe with %s.", "peer edit "+pod.Owner(o)))}
	}
	return nil
}

// servesBadly turns the evidence about a route's requests into a finding. If they are slow, it adds what may hold up the pods.
func servesBadly(s *lifecycle.Scene, f finding.Finding, pods backend.Pods) []finding.Finding {
	f = f.Confirmed()
	f.Remedy = finding.Run("See which requests with %s.", "peer logs "+f.Object.String())
	if f.Code != AnswersSlow {
		return append([]finding.Finding{f}, withoutProbe(s, f, pods)...)
	}

	var machine []finding.Finding
	for _, o := range pods {
		if machine == nil {
			machine = machinekind.Busy(s, o.Status().String("status.machine"))
		}
	}
	return slices.Concat([]finding.Finding{f}, awaitedNow(s, pods), machine)
}

// hiddenPages names a mount that hides files of the image, if the pods find no pages. One below /etc usually replaces settings.
func hiddenPages(s *lifecycle.Scene, rejected finding.Finding, o *lifecycle.Object) []finding.Finding {
	status := rejected.Figures["status"]
	if rejected.Figures[FigurePersistent] != "true" || (status != "403" && status != "404") {
		return nil
	}

	for _, mount := range s.Observed(o.Key) {
		if mount.Code == pod.MountHidesFiles && mount.Figures["path"] != "" && !strings.HasPrefix(mount.Figures["path"], "/etc/") {
			rejected.Severity, rejected.Sentence, rejected.Remedy = finding.Warning, rejected.Sentence+"; "+mount.Sentence, mount.Remedy
			return []finding.Finding{rejected}
		}
	}
	return nil
}

// lastWords quotes the pods that reject requests. A program often says why, without calling it an error.
func lastWords(s *lifecycle.Scene, to end, pods backend.Pods) (list []finding.Finding) {
	for _, clause := range pod.LastLineOf(s, pods) {
		list = append(list, finding.Finding{
			Code: RequestsRejected, Severity: finding.Notice, Sentence: fmt.Sprintf("%s rejects the requests; %s", to.name, clause),
		})
	}
	return list
}

// awaited names a server that one of the pods waits for, or else a bottleneck in the pods themselves.
func awaited(s *lifecycle.Scene, pods backend.Pods) []finding.Finding {
	for _, o := range pods {
		if list := pod.Awaited(s, o.Key); len(list) > 0 {
			list[0].Severity = finding.Warning
			return list
		}
	}
	for _, o := range pods {
		if list := pod.Bottleneck(s, o); len(list) > 0 {
			return slices.Concat(list, forWhy(awaitedNow(s, pods)))
		}
	}
	return forWhy(awaitedNow(s, pods))
}

// awaitedNow is like awaited, but includes a wait that has only just begun.
func awaitedNow(s *lifecycle.Scene, pods backend.Pods) []finding.Finding {
	for _, o := range pods {
		if list := pod.AwaitedNow(s, o.Key); len(list) > 0 {
			return list
		}
	}
	return nil
}

// forWhy keeps confirmed evidence out of `status` and alerts, where it would come and go with each `why`.
func forWhy(list []finding.Finding) []finding.Finding {
	for i, f := range list {
		list[i].Figures = map[string]string{finding.FigureEvidence: finding.ForWhy}
		maps.Copy(list[i].Figures, f.Figures)
	}
	return list
}
