package volume

import (
	"cmp"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file tells people the state of a synchronous volume.

// SyncUnknown is the phase of a synchronous volume whose status may be stale.
const SyncUnknown = "unknown"

// SyncOf returns the phase of a volume, or "" unless it is synchronous, and how much of the data its copy is known to have.
func SyncOf(c lifecycle.Cluster, o *lifecycle.Object, eval *lifecycle.Evaluation) (phase string, percent int64) {
	v := In(c, o)
	step, _ := eval.Step(StepCopy)
	switch phase = v.syncStatus().State(); {
	case !v.Claim.Sync || o.Deleted:
		return "", 0
	case step.Result.Executor != v.Home() || !c.Member(v.Home()).Alive:
	case phase == host.SyncAlone:
		return phase, 0
	case step.State != lifecycle.StateDone || !c.Member(Partner(v)).Alive:
	case phase == host.SyncInSync:
		return phase, 100
	case phase == host.SyncCatchingUp:
		return phase, v.syncStatus().Percent()
	}
	return SyncUnknown, 0
}

// Partner returns the machine whose copy was last reported to get the writes of a synchronous volume, or "".
func Partner(s State) string {
	if machine := s.syncStatus().Machine(); s.Claim.Sync && machine != s.Claim.Machine {
		return machine
	}
	return ""
}

// HaltCode returns the error code of a pod that stops with an ID from [Halts].
func HaltCode(id string) string {
	if id == conversion {
		return api.VolumeConverting
	}
	return api.VolumeRestoring
}

// describeSync returns a clause about the copy of a converged synchronous volume.
func describeSync(s *lifecycle.Scene, of lifecycle.Subject) string {
	phase, _ := SyncOf(s.Cluster, of.Object, &of.Eval)
	if phase != host.SyncInSync {
		return "the state of its synchronous copy is unknown"
	}
	return fmt.Sprintf("its copy on %s is in sync", Partner(Of(of.Object)))
}

const (
	syncStalled = "SyncStalled"
	// A copy may take stallPatience for each percentStep, plus the time for that data at slowestSync bytes per second.
	stallPatience = 10 * time.Minute
	slowestSync   = 1 << 20
)

var stalledDoc = finding.Doc{Code: syncStalled, Means: fmt.Sprintf(
	"A synchronous copy is catching up, and has not gained %d %% within %s plus the time for that data at %s/s.",
	percentStep, api.FormatDuration(stallPatience), api.FormatBytes(slowestSync))}

// stalled reports a copy that catches up too slowly. The step catch-up begins again with each progress.
func stalled(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	step, _ := of.Eval.Step(stepCatchUp)
	phase, percent := SyncOf(s.Cluster, of.Object, &of.Eval)
	if phase != host.SyncCatchingUp || step.Since.IsZero() {
		return nil
	}

	v := Of(of.Object)
	if s.Now.Sub(step.Since) < stallPatience+time.Duration(v.Size/slowestSync*percentStep/100)*time.Second {
		return nil
	}
	return []finding.Finding{{
		Object: v.Key, Code: syncStalled, Severity: finding.Warning, Machine: v.Home(), Since: step.Since, Root: copiesRoot(v.Key),
		Sentence: fmt.Sprintf("%s: its copy on %s is catching up, but has stayed at %d %% for %s", v.Key, Partner(v), percent, s.Ago(step.Since)),
		Remedy:   checkPair(v),
	}}
}

func checkPair(v State) finding.Remedy {
	return finding.Advise("Check the disks of %s and %s and the network between them, with `peer doctor` and `journalctl -k` on both.",
		v.Home(), Partner(v))
}

// syncCause explains a step of a volume that is synchronous, or becomes so. It returns false if the usual words apply.
func syncCause(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) (finding.Finding, bool) {
	v := Of(of.Object)
	code, message := step.Code, step.Message
	if code == "" && step.Result.Failures > 0 { // a retry is running
		code, message = s.LastFailure(v.Key, step.Step)
	}

	switch {
	case of.Eval.Silent != "":
		return f, false
	case code == api.VolumeConverting:
		f.Sentence = fmt.Sprintf("%s: %s", v.Key, message)
		f.Remedy = finding.Advise("Wait. If it lasts, `peer status` shows the pod that has not stopped.")
	case !v.Claim.Sync:
		return f, false
	case step.Step == StepHold && (code == api.VolumeLost || code == api.VolumeUnproven):
		f.Sentence, f.Remedy = fmt.Sprintf("%s can't be used: %s", v.Key, message), chooseData(v, code)
	case step.Step == stepCatchUp && message != "":
		f.Sentence, f.Root = fmt.Sprintf("%s: %s", v.Key, message), copiesRoot(v.Key)
		if code != "" {
			f.Remedy = checkPair(v)
		}
	case step.Step == stepPrefetch && code != "":
		f.Remedy = finding.Advise("Fix the cause in the message. Until then, the pods have to fetch their images after a failover.")
	case step.Step == stepSpread && code != "" && v.syncStatus().State() == host.SyncAlone:
		f.Sentence = fmt.Sprintf("%s is alone: %s%s", v.Key, message, lastRefusal(of.Object))
		f.Remedy = finding.Advise("Bring back, resume or add a manager that has DRBD and suits the volume's pods.")
	case step.Step == StepCopy && code != "":
		return withoutCopy(s, v, message, f), true
	default:
		return f, false
	}
	return f, true
}

// withoutCopy explains a failure of the step copy. If the copy's machine is silent, the alert about that stands for both.
func withoutCopy(s *lifecycle.Scene, v State, message string, f finding.Finding) finding.Finding {
	machine := cmp.Or(append([]string{Partner(v)}, v.assigned()...)...)
	if machine == "" || s.Cluster.Member(machine).Alive {
		f.Sentence = fmt.Sprintf("%s: %s", v.Key, message)
		f.Remedy = finding.Advise("Fix the cause in the message, or run `peer doctor` on %s and on the machine for its copy.", v.Home())
		return f
	}

	f.Root.ID = api.Key{Kind: "Machine", Name: machine}.String() + ":" + api.MachineSilent
	if Partner(v) != "" {
		f.Sentence = fmt.Sprintf("%s: writes may be paused until the voters drop its copy on %s, which is silent: %s", v.Key, machine, message)
		f.Remedy = finding.Advise("Bring back %s, or a majority of the voters.", machine)
		return f
	}
	f.Sentence = fmt.Sprintf("%s is alone, since %s, the machine for its copy, is silent", v.Key, machine)
	f.Remedy = finding.Advise("Bring %s back. After %s of silence, another machine gets a copy, if one fits.",
		machine, api.FormatDuration(sparePatience))
	return f
}

// effect implements [lifecycle.Explainer.Effect].
func effect(s *lifecycle.Scene, of lifecycle.Subject, cause finding.Finding) finding.Finding {
	phase, _ := SyncOf(s.Cluster, of.Object, &of.Eval)
	if phase == host.SyncAlone && serves(of) {
		cause.Root.Effect = fmt.Sprintf("%s works alone, without a copy", of.Object.Key)
	}
	return cause
}

// recoverAnyway ends the remedy for a volume without a disk that is proven to have all writes.
const recoverAnyway = "choose data from `peer volume ls` with `peer volume recover`, or a backup with `peer volume restore`. " +
	"Either may lack acknowledged writes."

// chooseData returns the remedy for a volume whose step hold finds no disk to continue from.
func chooseData(v State, code string) finding.Remedy {
	switch {
	case v.Request.From != "":
		return finding.Advise("End the request with `peer volume cancel %s`, or %s", v.Key, recoverAnyway)
	case code == api.VolumeUnproven:
		return finding.ForCode(code)
	case v.status().HasSilent():
		return finding.Advise("Bring %s back. If it is lost and switched off, %s", v.Claim.Machine, recoverAnyway)
	}
	return finding.Advise("If a disk is not mounted, mount it. Otherwise %s", recoverAnyway)
}
