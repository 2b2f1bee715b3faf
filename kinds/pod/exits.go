package pod

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file explains containers that have ended.

// LastOutput is the code of the finding with which a machine quotes a failed container.
const LastOutput = "LastOutput"

const (
	partlyEnded  = "PartlyEnded"
	downAndWaits = "DownAndWaits"
)

var exitDocs = []finding.Doc{
	{Code: LastOutput, Means: "The last lines of a container that has failed and is not restarted, or an error of a job that exited with 0."},
	{Code: downAndWaits, Means: "A container has failed while an earlier step of its pod is blocked or fails."},
	{Code: partlyEnded, Means: "One container of a pod has ended permanently, and another one runs on. It is a warning after a minute."},
}

// exitMeanings has the exit codes that mean the same for most programs. Those above 128 stand for signals.
var exitMeanings = map[int64]string{
	0:   "without an error; a server must stay in the foreground, and a task that ends belongs in a Job",
	126: "usually a command was found, but could not be executed",
	127: "usually a command or a library was not found",
	132: "SIGILL: it was built for a processor with other instructions",
	134: "SIGABRT: it aborted itself",
	135: "SIGBUS, as when /dev/shm is full",
	137: "SIGKILL",
	139: "SIGSEGV: it crashed",
	143: "SIGTERM",
	159: "SIGSYS: the seccomp profile forbids a system call",
}

// ExitMeaning returns the usual meaning of an exit code, in parentheses and after a space, or else "".
func ExitMeaning(code int64) string {
	if meaning, ok := exitMeanings[code]; ok {
		return " (" + meaning + ")"
	}
	return ""
}

// mainContainers returns the containers without a role: those that have ended permanently, and those that run.
func mainContainers(o *lifecycle.Object) (ended, running []string) {
	for name, status := range reported(o).Containers().All() {
		switch {
		case roleOf(o.Fields, name) != "":
		case status.HasExit():
			ended = append(ended, name)
		default:
			running = append(running, name)
		}
	}
	return ended, running
}

// lingering reports containers that outlast another one of their pod. The pod then neither serves nor completes.
func lingering(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	ended, running := mainContainers(o)
	if len(ended) == 0 || len(running) == 0 {
		return nil
	}

	f := finding.Finding{
		Code: partlyEnded, Severity: finding.Notice, Since: o.Results["container"].Finished,
		Sentence: fmt.Sprintf("%s: container %s has ended, but the pod lasts while %s runs",
			o.Key, ended[0], strings.Join(running, " or ")),
		Remedy: finding.Advise("If %s is a helper, give it role: sidecar, which ends it with the others. "+
			"If %s only prepares the pod, give that role: init.", running[0], ended[0]),
	}
	if s.Now.Sub(f.Since) > time.Minute {
		f.Severity = finding.Warning
	}
	return []finding.Finding{f}
}

// hiddenFailure reports a failed container whose step waits for another one, which is then named as the pod's cause.
func hiddenFailure(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	o, trouble := of.Object, of.Eval.Trouble()
	step, _ := of.Eval.Step("container")
	if step.State != lifecycle.StateWaiting || step.Result.Phase != lifecycle.PhaseFailed || trouble.Step == "" || of.Eval.Silent != "" {
		return nil
	}

	f := finding.Finding{
		Code: downAndWaits, Severity: finding.Critical, Since: step.Result.Finished,
		Sentence: fmt.Sprintf("%s is down: %s", o.Key, step.Result.Message),
		Remedy:   afterCrash(o, api.ContainerExited),
	}
	if changed := changedStep(of); changed != "" {
		text := fmt.Sprintf("Its step %s has a change to apply, so it starts again only after the step %s. ", changed, trouble.Step) +
			"Resolve that, or undo the edit with %s."
		f.Remedy = finding.Advise(text, "`peer rollback`") // the edit may be one of a config or secret
		if editedSince(s, o, o.Results[changed].Started) {
			f.Remedy = finding.Run(text, "peer rollback "+Owner(o))
		}
	}
	return []finding.Finding{f}
}

// editedSince reports whether a pod's spec has changed since a time, and its owner has an earlier spec to return to.
func editedSince(s *lifecycle.Scene, o *lifecycle.Object, t time.Time) bool {
	owner, _ := s.Parse(Owner(o))
	_, ownerChanged := s.Edited(owner, "spec")
	_, changed := s.Edited(o.Key, "spec")
	return !ownerChanged.IsZero() && !changed.Before(t)
}

// changedStep returns the first step on the way to a pod's containers whose reads have changed since it ran, or "".
func changedStep(of lifecycle.Subject) string {
	o := of.Object
	for _, s := range of.Eval.Steps {
		switch {
		case s.Step == "container" && s.Result.Reads != of.Graph.ReadsHash(o, s.Step, machineOf(o)):
			return s.Step
		case s.Dirty && s.Loop != LoopAdmission && s.Loop != LoopReadiness:
			return s.Step
		}
	}
	return ""
}

// afterCrash returns the remedy for a container that has ended, or was killed by a probe, and is started again.
func afterCrash(o *lifecycle.Object, code string) finding.Remedy {
	logs := fmt.Sprintf("peer logs %s --previous", o.Key)
	name := mostRestarted(o)
	if name != "" && containersOf(o.Fields).Len() > 1 {
		logs += " -c " + name
	}
	if code == api.ContainerExited {
		r := finding.Run("Read its last lines with %s.", logs)
		r.Text = shellAdvice(o.Fields, name) + r.Text
		if limits := restrictions(o.Fields, name); len(limits) > 0 {
			r.Text += fmt.Sprintf(" If it lacks a right, the cause may be %s.", strings.Join(limits, " or "))
		}
		return r
	}

	return afterProbe(o, ProbeLiveness, logs)
}

// afterEarlierAttempts adds to the wait for a pod's probes why its container has ended before. That is likely to happen again.
func afterEarlierAttempts(s *lifecycle.Scene, o *lifecycle.Object, f finding.Finding) finding.Finding {
	code, message := s.LastFailure(o.Key, "container")
	if code == api.LivenessFailed || code == api.ContainerExited {
		f.Sentence, f.Remedy = f.Sentence+"; an earlier attempt has failed: "+message, afterCrash(o, code)
	}
	return f
}

// restrictions returns the settings that take rights from a container, each as its field with the value.
func restrictions(spec api.Fields, container string) (list []string) {
	for _, name := range []string{"security.drop", "security.readonly", "user"} {
		field := containerPath(container) + "." + name
		if value := spec[field]; value != "" && value != "false" && value != "[]" {
			list = append(list, field+": "+value)
		}
	}
	return list
}

// afterProbe returns the remedy for a failing probe. It suits the first container that has such a probe.
func afterProbe(o *lifecycle.Object, probe, logs string) finding.Remedy {
	text := "Read the container's output with %s"
	for _, name := range containersOf(o.Fields).Keys() {
		all := Probes(o.Fields, name)
		i := slices.IndexFunc(all, func(p Probe) bool { return p.Name == probe })
		if i < 0 {
			continue
		}

		p := all[i]
		if p.HTTP == "" && p.TCP == 0 && p.GRPC == 0 {
			text += ", and try the probe's command with `peer exec`. The image must contain its program."
		} else {
			text += ", and try the probe's port with `peer forward`."
		}

		hasStartup := slices.ContainsFunc(all, func(p Probe) bool { return p.Name == ProbeStartup })
		if probe == ProbeLiveness && p.Period > 0 && !hasStartup {
			limit := time.Duration(p.StartFailures()) * p.Period
			text += fmt.Sprintf(" If %s needs more than %s to start, add a startup probe or a startPeriod.", name, limit)
		}
		if probe == ProbeReadiness && !hasStartup {
			text += " If it only starts slowly, add a startup probe."
		}
		return finding.Run(text, logs)
	}
	return finding.Run(text+".", logs)
}

// slowStop is how long the replacement of containers may take before the old ones are the likely cause.
const slowStop = 10 * time.Second

// awaitsOldContainers reports whether the step that replaces a pod's containers probably waits for the old ones to exit.
func awaitsOldContainers(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState) bool {
	o := of.Object
	if step.Step != "container" || fields.PodSpec(o.Fields).Stop().Grace() <= slowStop || !fields.PodStatus(step.Result.Outputs).Running() {
		return false
	}
	for _, c := range containersOf(o.Fields).All() {
		if c.PostStart().Len()+c.PreStop().Len() > 0 { // the step may as well wait for a hook
			return false
		}
	}
	if step.Result.Failures > 0 { // an attempt ends before a long grace does
		code, _ := s.LastFailure(o.Key, step.Step)
		return code == api.TimedOut
	}
	return step.State == lifecycle.StateRunning && s.Now.Sub(step.Since) > slowStop
}

func whileStopping(o *lifecycle.Object, step lifecycle.StepState, f finding.Finding) finding.Finding {
	f.Sentence = fmt.Sprintf("%s: %s has not yet replaced its old containers; a program that ignores its stop signal is killed "+
		"only after spec.stop.grace, which is %s", o.Key, step.Machine, o.Fields.String("spec.stop.grace"))
	f.Remedy = finding.Run("Wait, or end the program from a shell: %s. Then make it exit at its stop signal, or lower the grace.",
		"peer exec -it "+o.Key.String()+" -- sh")
	return f
}

func whileUndoing(s *lifecycle.Scene, o *lifecycle.Object, step lifecycle.StepState, f finding.Finding) finding.Finding {
	awaitsPod := strings.HasPrefix(step.For, "pod/")
	if step.Step == "container" && step.Message == "" && !awaitsPod && step.Code != api.MachineSilent {
		f.Remedy = finding.Advise("Wait. A program that ignores its stop signal is killed after spec.stop.grace.")
		if hooks := grace.PreStopTime(o.Fields); hooks > 0 {
			f.Remedy.Text += " That begins when its preStop hooks have ended, which may take " + api.FormatDuration(hooks) + "."
		}
		f = withLastLine(s, o, f)
	}
	return f
}

// withLastLine quotes a pod that is slow to stop. Its last line often gives the reason.
func withLastLine(s *lifecycle.Scene, o *lifecycle.Object, f finding.Finding) finding.Finding {
	for _, clause := range LastLineOf(s, []*lifecycle.Object{o}) {
		f.Sentence += "; " + clause
	}
	return f
}
