package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// awaitLease is the advice for a step that waits for the voters although a majority of them is reachable.
const awaitLease = "Wait: a majority of the voters is reachable, and a lease expires at most 17 seconds after its last renewal. " +
	"If this lasts, run `peer doctor`."

// cause explains the step at the end of a chain, in the words of the object's kind if that has any.
func (e *Explainer) cause(last Link) finding.Finding {
	s, st := last.Of, last.StepState
	if Expelled(e.core, s.Object.Key) {
		return e.rooted(e.removed(s.Object.Key))
	}

	code, words := e.codeOf(last), steps{e.core, e.scene}
	f := finding.Finding{Object: s.Object.Key, Code: st.Code, Machine: st.Machine, Since: beginning(st), Symptom: finding.SymptomOf(code)}
	f.Sentence, f.Remedy = words.general(s, st)
	if st.Code == api.ObjectNotUp {
		f.Because, _ = nextOf(s, last.Link)
	}

	short := f
	short.Sentence = cmp.Or(words.short(s, st), f.Sentence)
	if refine := s.Kind.Explainer.Cause; refine != nil {
		f, short = refine(e.scene, subject(s), st, f), refine(e.scene, subject(s), st, short)
	}

	at := OwnerOf(s)
	f.Effect = at.String() + " waits for it"
	if f.Symptom != 0 {
		f.Effect = at.String() + " fails"
	}

	id := cmp.Or(f.Root.ID, finding.ProblemID(at, code, "")) // a kind may name a cause that its findings share
	hasCode := func(other finding.Finding) bool { return other.Code == code }
	if machine := awaitedMachine([]Link{last}); machine != "" {
		id = finding.ProblemID(machineKey(machine), code, "")
	} else if code == api.NoMajority && !words.hasQuorum() {
		id = finding.ProblemID(machineKey(e.scene.Self), code, "")
	} else if slices.ContainsFunc(e.observed[machineKey(st.Machine)], hasCode) { // as with a full disk
		id = finding.ProblemID(machineKey(st.Machine), code, "")
	}
	f.Root = finding.Root{ID: id, Text: short.Sentence}
	return f
}

// codeOf returns the code of the problem that a step stands for, also between two attempts.
func (e *Explainer) codeOf(last Link) string {
	if last.Of.Eval.Silent != "" {
		return api.MachineSilent
	}

	code := cmp.Or(last.Code, last.Result.Code)
	if code == "" && last.Result.Failures > 0 {
		code, _ = e.scene.LastFailure(last.Of.Object.Key, last.Step)
	}
	return cmp.Or(code, finding.HeldUp)
}

// beginning returns since when a step has held up its object, or zero if that is unknown. Of a step that fails, the state has only the
// last attempt, and even a blocked one is retried when its peer restarts.
func beginning(st lifecycle.StepState) time.Time {
	retried := st.Result.Phase == lifecycle.PhaseFailed || st.Result.Failures > 0 || st.Code == api.FeedbackSpent
	if retried && st.Code != api.MachineSilent {
		return time.Time{}
	}
	return st.Since
}

// steps has the words for the states of steps.
type steps struct {
	core  *peer.Core
	scene *lifecycle.Scene
}

// general explains a step in words that suit every kind.
func (e steps) general(s engine.Seen, st lifecycle.StepState) (string, finding.Remedy) {
	key := s.Object.Key
	switch {
	case s.Eval.Silent != "":
		return e.silent(s)
	case st.State == lifecycle.StateRetrying:
		then := "; "
		if strings.Contains(st.Message, "\n") { // it ends with a program's output
			then = "\n"
		}
		sentence := fmt.Sprintf("%s: %s on %s: %s%sit will be retried %s", key, st.Step, st.Machine, st.Message, then, e.when(st.Until))
		if n := st.Result.Failures; n > 0 {
			sentence += fmt.Sprintf(" (%d consecutive failures)", n)
		}
		return sentence, remedyFor(key, st.Code)
	case st.State == lifecycle.StateBlocked && st.Code == api.NoMajority && e.hasQuorum():
		return fmt.Sprintf("%s: %s: %s", key, st.Step, st.Message), finding.Advise(awaitLease)
	case st.State == lifecycle.StateBlocked:
		return fmt.Sprintf("%s: %s: %s", key, st.Step, st.Message), finding.ForCode(st.Code)
	case st.State == lifecycle.StateRunning && st.Message != "":
		return fmt.Sprintf("%s: %s: %s; it has waited for %s, and may wait until %s",
			key, st.Step, st.Message, e.scene.Ago(st.Since), e.clock(st.Until)), finding.Remedy{}
	case st.State == lifecycle.StateRunning:
		return e.running(s, st)
	case st.State == lifecycle.StateUndoing:
		return e.undoing(s, st)
	}
	if machine, ok := strings.CutPrefix(st.For, "machine/"); ok {
		return e.waitsForMachine(s, st, machine)
	}
	return fmt.Sprintf("%s: step %s is about to run on %s", key, st.Step, st.Machine), finding.Remedy{}
}

// short returns the message of a step that fails, after the name of the workload. For any other step, it returns "".
func (e steps) short(s engine.Seen, st lifecycle.StepState) string {
	code, message := st.Code, st.Message
	if code == "" && st.Result.Failures > 0 { // a retry is running
		code, message = e.scene.LastFailure(s.Object.Key, st.Step)
	}

	if code == "" || code == api.MachineSilent || message == "" || s.Eval.Silent != "" || st.State == lifecycle.StateUndoing {
		return ""
	}

	message = strings.Replace(message, " of pod "+s.Object.Key.Name+" ", " ", 1)
	isGeneral := code == api.TimedOut || code == api.BackupFailed || (code == api.StepFailed && st.Step != "container")
	if isCustom := strings.Contains(st.Step, ":"); isGeneral || isCustom {
		return fmt.Sprintf("%s: %s on %s: %s", OwnerOf(s), st.Step, st.Machine, message)
	}
	return fmt.Sprintf("%s: %s", OwnerOf(s), message)
}

// remedyFor returns the remedy for an error code, with the object's name in the command that shows its output.
func remedyFor(key api.Key, code string) finding.Remedy {
	r := finding.ForCode(code)
	if before, after, found := strings.Cut(r.Text, "`peer logs"); found {
		flags, _, _ := strings.Cut(after, "`")
		r.Command, r.Text = "peer logs "+key.String()+flags, before+"`peer logs "+key.String()+after
	}
	return r
}

func (e steps) hasQuorum() bool {
	able, need := e.core.Quorum()
	return able >= need
}

// silent describes an object whose machine is silent, with the reason if that is known.
func (e steps) silent(s engine.Seen) (string, finding.Remedy) {
	since := fmt.Sprintf("has been silent for %s, as seen from %s", e.scene.Ago(s.Eval.SilentSince), e.scene.Self)
	sentence := fmt.Sprintf("%s is on machine %s, which %s", s.Object.Key, s.Eval.Silent, since)
	if s.Kind.Table.IsMachine {
		sentence = fmt.Sprintf("%s %s", s.Object.Key, since)
	}

	if !e.hasQuorum() {
		sentence += fmt.Sprintf("; %s reaches no majority, so it may be cut off itself, and the others may lack its edits", e.scene.Self)
	}
	if reason, known := e.scene.Silence(s.Eval.Silent); known {
		return sentence + "; " + reason.Sentence, reason.Remedy
	}

	return sentence, e.silenceRemedy(s.Eval.Silent)
}

// running says how long a step has been running and how long it usually takes. That distinguishes a step that
// hangs from a slow one.
func (e steps) running(s engine.Seen, st lifecycle.StepState) (string, finding.Remedy) {
	sentence := fmt.Sprintf("%s: %s has been running on %s for %s, and ", s.Object.Key, st.Step, st.Machine, e.scene.Ago(st.Since))
	if st.Until.IsZero() {
		sentence += "continues while it makes progress"
	} else {
		sentence += "may take until " + e.clock(st.Until)
	}

	if usual := e.core.Timing(s.Object.Key.Kind, st.Step); usual.Runs > usual.Failures {
		sentence += fmt.Sprintf("; it usually takes %s (the median of %d runs)", usual.Worked.P50.Round(time.Millisecond), usual.Runs)
	} else if usual.Runs > 0 {
		sentence += "; none of the latest runs succeeded"
	}

	var remedy finding.Remedy
	if code, message := e.scene.LastFailure(s.Object.Key, st.Step); st.Result.Failures > 0 && message != "" {
		sentence, remedy = sentence+"; its last attempt failed: "+message, remedyFor(s.Object.Key, code)
	}

	loop, _, custom := strings.Cut(st.Step, ":")
	if !custom {
		return sentence, remedy
	}
	check := fmt.Sprintf("Check the program of loop %s on %s and the resources that it waits for", loop, st.Machine)
	return sentence, finding.Run(check+", or skip the step with %s.", skip(s, st))
}

// skip returns the command that skips a step.
func skip(s engine.Seen, st lifecycle.StepState) string {
	return fmt.Sprintf("peer switch %s %s --skip %s", s.Object.Key, s.Eval.Goal, st.Step)
}

// undoing names the undo that an object waits for, and its deadline.
func (e steps) undoing(s engine.Seen, st lifecycle.StepState) (string, finding.Remedy) {
	key, ago := s.Object.Key, e.scene.Ago
	what := fmt.Sprintf("%s: undoing %s on %s", key, st.Step, st.Machine)
	pass := finding.Run("Fix the problem, or skip the step with %s.", skip(s, st))

	switch {
	case st.Code == api.MachineSilent:
		return fmt.Sprintf("%s: %s must be undone on %s, which has been silent for %s", key, st.Step, st.Machine, ago(st.Since)),
			finding.Advise("Check the machine, which will undo the step when it is back. "+
				"If it is permanently lost, run `peer machine remove %s`.", st.Machine)
	case awaitsStop(s, st):
		return stopsAfter(s, st), finding.Advise("Wait. It stops at %s at the latest.", e.clock(st.Until))
	case st.Message != "":
		return fmt.Sprintf("%s failed: %s; it will be retried %s", what, st.Message, e.when(st.Until)), pass
	case !st.Until.IsZero():
		return fmt.Sprintf("%s has taken %s so far, and may take until %s", what, ago(st.Since), e.clock(st.Until)), pass
	}
	return fmt.Sprintf("%s has taken %s so far", what, ago(e.core.Changed(key))), pass
}

// tardy is how long a machine may take to begin a due step. It allows for a turn of the machine's loop, for the second
// after which it reports a start, and for the delivery of that.
const tardy = 3 * time.Second

// waitsForMachine describes a step that is due on a machine. If the machine doesn't begin it, it says when that was last
// heard, even before gossip reports it as silent.
func (e steps) waitsForMachine(s engine.Seen, st lifecycle.StepState, machine string) (string, finding.Remedy) {
	key, now, ago := s.Object.Key, e.scene.Now, e.scene.Ago
	due, heard := e.core.Changed(key), e.core.Heard(machine)
	switch {
	case st.Code == api.MachineSilent:
		return fmt.Sprintf("%s: %s has to run on %s, which has been silent for %s, as seen from %s",
			key, st.Step, machine, ago(st.Since), e.scene.Self), finding.ForCode(st.Code)
	case st.Message != "":
		return fmt.Sprintf("%s: %s waits for %s: %s", key, st.Step, machine, st.Message), finding.Remedy{}
	case due.IsZero() || now.Sub(due) < tardy || now.Sub(heard) < tardy:
		return fmt.Sprintf("%s: step %s is due or running on %s", key, st.Step, machine), finding.Remedy{}
	case slices.ContainsFunc(e.core.Members(), isRemote(machine)):
		return fmt.Sprintf("%s: %s has been due on %s for %s", key, st.Step, machine, ago(due)), finding.Remedy{}
	}

	sentence := fmt.Sprintf("%s: %s has been due on %s for %s, and %s has not heard from %s for %s",
		key, st.Step, machine, ago(due), e.scene.Self, machine, ago(heard))
	if st.Machine == machine && machine != s.Kind.MachineOf(s.Object) {
		sentence += "; another machine will take over when this one is declared silent"
	}

	return sentence, e.silenceRemedy(machine)
}

// reuniteRemedy is for a machine that may be alone because nobody knows the others' addresses.
const reuniteRemedy = "If all machines have new addresses, tell each the address of the same one: " +
	"`systemctl stop starling; peer join --no-run ADDRESS; systemctl start starling`."

// silenceRemedy returns the remedy for a silent machine. Without a quorum, this machine may be the one that is cut off.
func (e steps) silenceRemedy(machine string) finding.Remedy {
	remedy := finding.ForCode(api.MachineSilent)
	if !e.hasQuorum() {
		remedy.Text = fmt.Sprintf("First check the network of %s, or ask another machine whether %s is silent. %s %s",
			e.scene.Self, machine, remedy.Text, reuniteRemedy)
	}
	return remedy
}

// isRemote matches the member with a name if it is alive and has no connection with this one, so that its silence means nothing.
func isRemote(name string) func(peer.MemberInfo) bool {
	return func(m peer.MemberInfo) bool { return m.Name == name && m.Reached && !m.Connected }
}

// when returns how soon a time comes, as in "in 3s".
func (e steps) when(t time.Time) string {
	if d := t.Sub(e.scene.Now).Round(100 * time.Millisecond); d > 0 {
		return "in " + d.String()
	}
	return "now"
}

// clock returns a time in the zone of Input.Now, with the date if that is far off.
func (e steps) clock(t time.Time) string {
	t = t.In(e.scene.Now.Location())
	if t.Sub(e.scene.Now) > 12*time.Hour {
		return t.Format(time.DateTime)
	}
	return t.Format(time.TimeOnly)
}
