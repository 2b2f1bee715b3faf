package pod

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// The codes of the findings that a pod's machine observes.
const (
	PortClosed      = "PortClosed"
	PortUnreachable = "PortUnreachable"
	TagMoved        = "TagMoved"
)

// The codes of the findings that follow from a pod's state.
const (
	aliasReplaced     = "AliasReplaced"
	dataWithoutVolume = "DataWithoutVolume"
	imageStale        = "ImageStale"
	nameHidden        = "NameHidden"
	noPortExposed     = "NoPortExposed"
	oldSpecServes     = "OldSpecServes"
	readinessLost     = "ReadinessLost"
	requirementDown   = "RequirementDown"
	restarted         = "Restarted"
	machineUnsuited   = "MachineUnsuited"
	stoppedForDrain   = "StoppedForDrain"
)

var findingDocs = []finding.Doc{
	{Code: aliasReplaced, Means: "The pod got a new IPv4 alias, because another object has its old one."},
	{Code: dataWithoutVolume, Means: "The image keeps data in a directory that has no volume."},
	{Code: imageStale, Means: "The registry did not answer, so a container runs the image that its machine had."},
	{Code: nameHidden, Means: "An entry of extraHosts has the name of a deployment or service, so the pod does not reach that."},
	{Code: noPortExposed, Means: "A container asks for the port of its image, and the image exposes none."},
	{Code: oldSpecServes, Means: "An edit has not taken effect, and the containers of the earlier spec still serve."},
	{Code: api.OverDiskLimit, Means: "The container of a job was killed, because its files took more space than its limit."},
	{Code: readinessLost, Means: "A pod lost its readiness in the last 10 minutes. From 3 times on, it alerts as `ReadinessFailed`."},
	{Code: requirementDown, Means: "The pod runs, but an object in its dependsOn is stopped, deleted or not up."},
	{Code: machineUnsuited, Means: "The labels of the pod's machine have changed, and no longer suit its spec. The pod keeps running."},
	{Code: stoppedForDrain, Means: "The pod keeps data in a directory of its drained machine, so it stops there instead of moving."},
	{Code: TagMoved, Means: "A localhost tag was given to another image after the pod had got its image."},
	{Code: restarted, Means: "A container was restarted. It is a warning after 3 restarts, until the container has run for 10 minutes."},
}

// A container keeps restarting if it was restarted manyRestarts times, and has not run for stableAfter since.
const (
	manyRestarts = 3
	stableAfter  = 10 * time.Minute
)

// findings implements [lifecycle.Explainer.Findings].
func findings(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	o := of.Object
	list := append(volume.OfUser(s, of), misplaced(s, of)...)
	if Parked(o) {
		list = append(list, WhileParked(o))
	}
	for _, f := range notices(o) {
		if f.Code != aliasReplaced { // that names the pod. The others hold for its siblings too, and should be said once.
			f.Sentence = Owner(o) + ": " + f.Sentence
		}
		list = append(list, f)
	}
	from := Vacates(o)
	isHeard := of.Eval.Silent == "" && (from == "" || s.Cluster.Member(from).Alive)
	if of.Eval.Verdict != lifecycle.Converged && isHeard && Entry(o, of.Graph).Outdated {
		how := "with its earlier spec"
		if from != "" {
			how = "on " + from
		}
		list = append(list, finding.Finding{
			Code: oldSpecServes, Severity: finding.Notice, Sentence: fmt.Sprintf("%s still serves, %s", o.Key, how),
		})
	}
	list = slices.Concat(list, hiddenFailure(s, of), hiddenNames(s, o), literalReferences(s, o))
	if of.Works() {
		list = append(list, lingering(s, o)...)
	}
	if of.Works() && reported(o).Running() {
		list = slices.Concat(list, restarts(s, o), lostReadiness(s, o), requirementsDown(s, o), staleValues(s, o))
	}
	return list
}

// notices returns the problems of a pod's images and containers that hold up no step.
func notices(o *lifecycle.Object) (list []finding.Finding) {
	add := func(code string, sentences ...string) {
		for _, sentence := range sentences {
			list = append(list, finding.Finding{Code: code, Severity: finding.Notice, Sentence: sentence})
		}
	}

	if lost := o.Results["address"].Outputs.String(alias.FieldReplaced); lost != "" {
		add(aliasReplaced, fmt.Sprintf("%s got the new IPv4 alias %s, because %s", o.Key, alias.Of(o), lost))
	}
	add(imageStale, StaleImages(o.Results["image"].Outputs)...)

	status := o.Results["container"].Outputs
	_, canKeep := ImageVolume(o.Key, o.Fields)
	hasDirectories := mayHaveImageDirectories(o) // a container that 0.4.0 has started may lack them
	for name, c := range containerStatuses(status).All() {
		if paths := c.Unmounted(); len(paths) > 0 && (!hasDirectories || !canKeep) {
			when := "at the next restart"
			if hasDirectories {
				when = "when the pod ends"
			}
			add(dataWithoutVolume, fmt.Sprintf("the image of container %s keeps data in %q, which is lost %s; "+
				"save it with `peer cp`, and mount a volume there", name, paths, when))
		}
		add(noPortExposed, unexposed(o.Fields, status, name)...)
		if c.OverDisk() && fields.PodSpec(o.Fields).Parent().HasTicket() {
			add(exitReason(status, name))
		}
	}
	return list
}

// restarts describes the container that was restarted most, with the pod's last failure if that is still known.
func restarts(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	name := mostRestarted(o)
	count := restartsOf(o, name)
	if count == 0 {
		return nil
	}

	f := finding.Finding{
		Code: restarted, Severity: finding.Notice, Since: reported(o).Containers().Get(name).Started(),
		Figures:  map[string]string{"container": name, "restarts": strconv.FormatInt(count, 10)},
		Sentence: fmt.Sprintf("%s: container %s was restarted", o.Key, name),
		Remedy:   finding.Run("%s shows its output from before the restart.", fmt.Sprintf("peer logs %s -c %s --previous", o.Key, name)),
	}
	if count > 1 {
		f.Sentence += fmt.Sprintf(" %d times", count)
	}
	if !f.Since.IsZero() {
		f.Sentence += fmt.Sprintf(", last %s ago", s.Ago(f.Since))
	}
	code, message := s.LastFailure(o.Key, "container")
	if code != "" {
		f.Sentence += "; the last failure: " + message
		switch code {
		case api.ContainerExited, api.LivenessFailed:
		case api.DiskFull:
			f.Remedy = finding.Advise("Keep its files in a volume, or limit them with resources.disk.")
		default:
			f.Remedy = finding.ForCode(code)
		}
	}
	failedLately := o.Results["container"].Failures > 0 // a worker also starts again after a clean exit
	if count >= manyRestarts && failedLately && s.Now.Sub(f.Since) < stableAfter {
		f.Severity, f.Continues = finding.Warning, cmp.Or(code, api.ContainerExited)
	}
	return []finding.Finding{f}
}

// lostReadiness describes a ready pod whose containers have lately failed their readiness probes, after they had passed them.
func lostReadiness(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	ready := o.Results[api.TargetReady]
	if s.Relapses == nil || ready.Phase != lifecycle.PhaseDone || s.Now.Sub(ready.Finished) >= stableAfter {
		return nil
	}

	started := o.Results["container"].Finished
	lapses := slices.DeleteFunc(slices.Clone(s.Relapses(o.Key, api.TargetReady)), func(r lifecycle.Relapse) bool {
		return r.Machine != ready.Executor || r.Code != api.ReadinessFailed || r.Done.Before(started) || s.Now.Sub(r.Failed) >= stableAfter
	})
	if len(lapses) == 0 {
		return nil
	}

	last, times := lapses[len(lapses)-1], ""
	if len(lapses) > 1 {
		times = fmt.Sprintf(" %d times, last", len(lapses))
	}
	f := finding.Finding{
		Code: readinessLost, Severity: finding.Notice, Since: lapses[0].Failed, Figures: map[string]string{"times": strconv.Itoa(len(lapses))},
		Sentence: fmt.Sprintf("%s is ready again, but lost its readiness%s %s ago: %s", o.Key, times, s.Ago(last.Failed), last.Message),
		Remedy:   finding.Advise("If requests keep it from answering the probe, it is overloaded: give it more workers, CPU or replicas."),
	}
	if len(lapses) >= manyRestarts {
		f.Severity, f.Continues = finding.Warning, api.ReadinessFailed
	}
	return []finding.Finding{f}
}

func restartsOf(o *lifecycle.Object, container string) int64 {
	return reported(o).Containers().Get(container).Restarts()
}

// mostRestarted returns the container that was restarted most, or "" if none has started.
func mostRestarted(o *lifecycle.Object) string {
	names := reported(o).Containers().Keys()
	if len(names) == 0 {
		return ""
	}
	return slices.MaxFunc(names, func(a, b string) int { return cmp.Compare(restartsOf(o, a), restartsOf(o, b)) })
}

// hiddenNames reports the entries of extraHosts that have the name of an object in the pod's namespace.
func hiddenNames(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	owner := Owner(o)
	for name, addresses := range fields.PodSpec(o.Fields).ExtraHosts().All() {
		field := api.Child("spec.extraHosts", name)
		for _, kind := range []string{"Service", "Deployment"} {
			other, ok := s.Cluster.Object(api.Key{Kind: kind, Namespace: o.Key.Namespace, Name: name})
			if !ok || other.Deleted || other.Key.String() == owner {
				continue
			}
			list = append(list, finding.Finding{
				Code: nameHidden, Severity: finding.Notice,
				Sentence: fmt.Sprintf("%s: %s sends %s to %s, and not to %s",
					owner, field, name, strings.Join(addresses, " and "), other.Key),
				Remedy: finding.Run("If that is out of date, remove it with %s.", "peer edit "+owner),
			})
			break
		}
	}
	return list
}

// Dependencies returns the objects that a pod requires and that go on working for it. A job only has to succeed before its start.
func Dependencies(s *lifecycle.Scene, spec api.Fields) (keys []api.Key) {
	for _, text := range Required(spec) {
		if key, err := s.Parse(text); err == nil && key.Kind != "Job" {
			keys = append(keys, key)
		}
	}
	return keys
}

// requirements implements [lifecycle.Explainer.Supports].
func requirements(s *lifecycle.Scene, of lifecycle.Subject) (list []lifecycle.Support) {
	if mayUse(of.Object.Fields) {
		list = append(list, lifecycle.Support{Keys: sources(of.Object), Vital: true})
	}
	if of.Works() {
		list = append(list, lifecycle.Support{Keys: Dependencies(s, of.Object.Fields)})
	}
	return list
}

// requirementsDown reports the required objects that have gone down since the pod's start.
func requirementsDown(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	for _, key := range Dependencies(s, o.Fields) {
		if other, ok := s.See(key); ok && other.Eval.Goal != api.TargetStopped && other.Kind.Up(other.Object, other.Eval.Verdict) {
			continue
		}
		list = append(list, finding.Finding{
			Code: requirementDown, Severity: finding.Warning, Because: key, Figures: map[string]string{"requires": key.String()},
			Sentence: fmt.Sprintf("%s requires %s, which is not up", Owner(o), key),
			Remedy:   finding.ForCode(api.ObjectMissing), ServerDown: true,
			Explains: finding.Failing | finding.Slow, Effect: Owner(o) + " requires it",
		})
	}
	return list
}
