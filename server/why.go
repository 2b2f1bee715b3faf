package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Why returns the shortest causal chain from an object's goal to what blocks it.
func (s *Server) Why(ctx context.Context, req *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
	out := &apiv1.WhyResponse{}
	key := keyOf(req.GetKey())
	out.Beside = s.beside(ctx, key)
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		seen, ok := c.See(key)
		if !ok {
			return noSuch(c, key)
		}
		out.View = view(c)
		out.Verdict = string(seen.Eval.Verdict)
		out.Beside = slices.Concat(out.Beside, conflictFaults(key, objectTo(seen).GetConflicts()), volumeFaults(c, seen))
		for _, sentence := range pod.Notices(seen.Object, c.Objects(pod.Kind().Table.Name)) {
			out.Beside = append(out.Beside, &apiv1.Fault{Sentence: sentence})
		}
		chain := chainOf(c, seen)
		if s.stuck(c, seen, chain, out) || (len(chain) == 0 && onFailedVolume(c, seen, out)) {
			return nil
		}
		for _, l := range chain {
			out.Chain = append(out.Chain, &apiv1.WhyLink{Step: stepTo(l.of.Kind.Graph, l.StepState), Relation: l.Why})
		}
		if len(chain) == 0 && expelled(c, key) {
			out.Sentence, out.Fix = cause(c, seen, lifecycle.StepState{})
			return nil
		}
		if len(chain) == 0 {
			out.Sentence = fmt.Sprintf("%s is %s", key, reached(seen))
			if machine := seen.Kind.MachineOf(seen.Object); machine != "" {
				out.Sentence += " on " + machine
			}
			if other, how := c.BoundDown(key); other != "" {
				out.Sentence += fmt.Sprintf("; it is bound to %s, which %s", other, how)
			}
			more, fix := restarted(seen)
			out.Sentence, out.Fix = out.Sentence+more, fix
			return nil
		}
		out.Sentence, out.Fix = causeOf(c, seen, chain)
		return nil
	})
}

// expelled reports whether the object describes a machine that is no longer a member.
func expelled(c *peer.Core, key api.Key) bool {
	_, member := c.IDOf(key.Name)
	return kinds.Catalog().Table(key.Kind).IsMachine && !member
}

// awaitLease is the advice for a step that waits for the voters although a majority of them is reachable.
const awaitLease = "Wait: a majority of the voters is reachable, and a lease expires 17 seconds after its last renewal. " +
	"If this lasts, run `peer doctor`."

func hasQuorum(c *peer.Core) bool {
	able, need := c.Quorum()
	return able >= need
}

// cause says in one sentence what blocks an object, and how to fix it.
func cause(c *peer.Core, s engine.Seen, st lifecycle.StepState) (sentence, fix string) {
	key := s.Object.Key
	switch {
	case expelled(c, key):
		m, _ := c.Trust().Former(key.Name)
		return fmt.Sprintf("%s was removed from the cluster (%s), and only its object is left", key, cmp.Or(m.Reason, "no reason given")), fmt.Sprintf("Delete it with `peer delete %s`.", key)
	case s.Eval.Silent != "":
		return silent(c, s)
	case volume.Is(key) && st.Code == api.DiskFull:
		return fmt.Sprintf("%s: %s on %s: %s", key, st.Step, st.Machine, st.Message), "Free some space, lower the size, or choose another machine with `peer volume move`."
	case volume.Is(key) && st.Step == volume.StepHold && st.State == lifecycle.StateRunning && s.Object.Status().Has("status.silent"):
		return fmt.Sprintf("%s is failing over to the copy on %s, and waits for the lease of %s to expire", key, st.Machine, volume.Of(s.Object).Claim.Machine), ""
	case st.Code == api.NoMajority && st.State == lifecycle.StateBlocked && hasQuorum(c):
		return fmt.Sprintf("%s: %s: %s", key, st.Step, st.Message), awaitLease
	case st.State == lifecycle.StateRetrying:
		sentence = fmt.Sprintf("%s: %s on %s: %s; it will be retried %s", key, st.Step, st.Machine, st.Message, in(st.Until))
		if n := st.Result.Failures; n > 0 {
			sentence += fmt.Sprintf(" (%d consecutive failures)", n)
		}
		return sentence, strings.Replace(remedy(st.Code), "peer logs", "peer logs "+key.String(), 1)
	case st.State == lifecycle.StateBlocked && st.Code == api.NoMachineFits:
		return fmt.Sprintf("%s: %s: %s", key, st.Step, st.Message), makeRoom(s.Object.Status(), listenersFor(c, s.Object))
	case st.State == lifecycle.StateBlocked && st.Code == api.ContainerExited:
		return fmt.Sprintf("%s: %s", key, st.Message), whatFailed(s)
	case st.State == lifecycle.StateBlocked:
		return fmt.Sprintf("%s: %s: %s", key, st.Step, st.Message), remedy(st.Code)
	case st.State == lifecycle.StateRunning && st.Message != "":
		return fmt.Sprintf("%s: %s: %s; it has waited for %s, and may wait until %s", key, st.Step, st.Message, ago(st.Since), clock(st.Until)), ""
	case st.State == lifecycle.StateRunning:
		return running(c, s, st)
	case st.State == lifecycle.StateUndoing:
		return undoing(c, s, st)
	}
	if machine, ok := strings.CutPrefix(st.For, "machine/"); ok {
		return waitsForMachine(c, key, st, machine)
	}
	return fmt.Sprintf("%s: %s is about to run on %s", key, st.Step, st.Machine), ""
}

func silent(c *peer.Core, s engine.Seen) (sentence, fix string) {
	yes, of := c.Votes(s.Eval.Silent)
	sentence = fmt.Sprintf("%s is on machine %s, which has been silent for %s, as seen from %s", s.Object.Key, s.Eval.Silent, ago(s.Eval.SilentSince), c.Self().Name)
	if s.Kind.Table.IsMachine {
		sentence = fmt.Sprintf("%s has been silent for %s, as seen from %s", s.Object.Key, ago(s.Eval.SilentSince), c.Self().Name)
	}
	if volume.Is(s.Object.Key) {
		more, fix := silentVolume(s.Object)
		return sentence + more, fix
	}
	if !s.Kind.Table.HasContainers {
		return sentence, remedy(api.MachineSilent)
	}
	grace := s.Object.Fields.Duration("spec.grace")
	switch {
	case pod.HasVolumes(s.Object.Fields):
		return sentence + "; it stays with its volumes", ""
	case pod.WaitsForMachine(s.Object.Fields):
		return sentence + "; it waits for its machine", "Bring the machine back. If it is permanently lost, `peer machine remove " + s.Eval.Silent + "` removes it, and its pods run elsewhere."
	case time.Since(s.Eval.SilentSince) < grace:
		return sentence + fmt.Sprintf("; it will be replaced after %s of silence, if a majority of the voters agrees", grace), remedy(api.MachineSilent)
	case yes <= of/2:
		return sentence + fmt.Sprintf("; only %d of %d voters agree, and moving its pods needs a majority", yes, of), remedy(api.NoMajority)
	}
	if s.Object.Fields.String("spec.onLoss") == pod.LossFailover {
		return sentence + "; it will run elsewhere as soon as its lease there expires", ""
	}
	return sentence + "; it is being replaced", ""
}

// running says how long a step has been running and how long it usually takes. That distinguishes a step that
// hangs from a slow one.
func running(c *peer.Core, s engine.Seen, st lifecycle.StepState) (sentence, fix string) {
	sentence = fmt.Sprintf("%s: %s has been running on %s for %s, and may take until %s", s.Object.Key, st.Step, st.Machine, ago(st.Since), clock(st.Until))
	if st.Until.IsZero() {
		sentence = fmt.Sprintf("%s: %s has been running on %s for %s, and continues while it makes progress",
			s.Object.Key, st.Step, st.Machine, ago(st.Since))
	}
	if usual := c.Timing(s.Object.Key.Kind, st.Step); usual.Runs > usual.Failures {
		sentence += fmt.Sprintf("; it usually takes %s (the median of %d runs)", took(usual.Worked.P50), usual.Runs)
	} else if usual.Runs > 0 {
		sentence += "; none of the latest runs succeeded"
	}
	if loop, _, custom := strings.Cut(st.Step, ":"); custom {
		fix = fmt.Sprintf("Check the program of loop %s on %s and the resources that it waits for, or skip the step with %s.", loop, st.Machine, skip(s, st))
	}
	return sentence, fix
}

// skip returns the command that skips a step.
func skip(s engine.Seen, st lifecycle.StepState) string {
	return fmt.Sprintf("`peer switch %s %s --skip %s`", s.Object.Key, s.Eval.Goal, st.Step)
}

// undoing names the undo that an object waits for, and its deadline.
func undoing(c *peer.Core, s engine.Seen, st lifecycle.StepState) (sentence, fix string) {
	key := s.Object.Key
	pass := fmt.Sprintf("Fix the problem, or skip the step with %s.", skip(s, st))
	if st.Step == "container" && st.Message == "" {
		pass = "Wait. A program that ignores its stop signal is killed after spec.stop.grace."
	}
	switch {
	case st.Code == api.MachineSilent:
		return fmt.Sprintf("%s: %s must be undone on %s, which has been silent for %s", key, st.Step, st.Machine, ago(st.Since)), fmt.Sprintf(
			"Check the machine, which will undo the step when it is back. If it is permanently lost, run `peer machine remove %s`.", st.Machine)
	case st.Message != "":
		return fmt.Sprintf("%s: undoing %s on %s failed: %s; it will be retried %s", key, st.Step, st.Machine, st.Message, in(st.Until)), pass
	case !st.Until.IsZero():
		return fmt.Sprintf("%s: undoing %s on %s has taken %s so far, and may take until %s", key, st.Step, st.Machine, ago(st.Since), clock(st.Until)), pass
	}
	return fmt.Sprintf("%s: undoing %s on %s has taken %s so far", key, st.Step, st.Machine, ago(c.Changed(key))), pass
}

func waitsForMachine(c *peer.Core, key api.Key, st lifecycle.StepState, machine string) (sentence, fix string) {
	if st.Code == api.MachineSilent {
		return fmt.Sprintf("%s: %s has to run on %s, which has been silent for %s, as seen from %s", key, st.Step, machine, ago(st.Since), c.Self().Name), remedy(st.Code)
	}
	if st.Message != "" {
		return fmt.Sprintf("%s: %s waits for %s: %s", key, st.Step, machine, st.Message), ""
	}
	return dueOn(c, key, st, machine)
}

// tardy is how long a machine may take to begin a due step. It allows for a turn of the machine's loop and for
// the delivery of the result.
const tardy = 2 * time.Second

// dueOn describes a step that is due on a machine. If the machine doesn't begin it, dueOn says when it was last
// heard, even before gossip reports it as silent.
func dueOn(c *peer.Core, key api.Key, st lifecycle.StepState, machine string) (sentence, fix string) {
	due, heard := c.Changed(key), c.Heard(machine)
	if due.IsZero() || time.Since(due) < tardy || time.Since(heard) < tardy {
		return fmt.Sprintf("%s: %s is about to run on %s", key, st.Step, machine), ""
	}
	sentence = fmt.Sprintf("%s: %s has been due on %s for %s, and %s has not heard from %s for %s", key, st.Step, machine, ago(due), c.Self().Name, machine, ago(heard))
	if st.Machine == machine && machine != machineOfKey(c, key) {
		return sentence + "; another machine will take over when this one is declared silent", remedy(api.MachineSilent)
	}
	return sentence, remedy(api.MachineSilent)
}

// machineOfKey returns the machine that the object is placed on.
func machineOfKey(c *peer.Core, key api.Key) string {
	seen, ok := c.See(key)
	if !ok {
		return ""
	}
	return seen.Kind.MachineOf(seen.Object)
}

// stuck reports whether an object waits because this machine can't write to its disk. If so, it fills in out.
func (s *Server) stuck(c *peer.Core, seen engine.Seen, chain []causeLink, out *apiv1.WhyResponse) bool {
	key := seen.Object.Key
	if err := s.cfg.Driver.Unsaved(); err != nil && (len(chain) > 0 || key == (api.Key{Kind: "Machine", Name: c.Self().Name})) {
		out.Verdict = string(lifecycle.Blocked)
		out.Sentence, out.Fix = fmt.Sprintf("%s: %s can't write: %v", key, c.Self().Name, err), remedy(api.CodeOf(err))
		return true
	}
	return false
}

func remedy(code string) string {
	if doc, ok := api.CodeByName(code); ok {
		return doc.Do
	}
	return ""
}

func ago(t time.Time) string { return time.Since(t).Round(100 * time.Millisecond).String() }

func took(d time.Duration) string { return d.Round(time.Millisecond).String() }

func in(t time.Time) string {
	if d := time.Until(t).Round(100 * time.Millisecond); d > 0 {
		return "in " + d.String()
	}
	return "now"
}

func clock(t time.Time) string {
	if time.Until(t) > 12*time.Hour {
		return t.Local().Format(time.DateTime)
	}
	return t.Local().Format(time.TimeOnly)
}

// restarted describes the restarts of the pod's container that restarted most, and how to see its earlier output. Both
// are empty if no container was restarted. The cause is no longer known: the container ended, or its machine did.
func restarted(s engine.Seen) (sentence, fix string) {
	key, status := s.Object.Key, s.Object.Status()
	names := status.Keys("status.containers")
	slices.SortStableFunc(names, func(a, b string) int { return int(restarts(status, b) - restarts(status, a)) })
	if len(names) == 0 || restarts(status, names[0]) == 0 {
		return "", ""
	}
	name := names[0]
	sentence = fmt.Sprintf("; container %s was restarted", name)
	if n := restarts(status, name); n > 1 {
		sentence += fmt.Sprintf(" %d times", n)
	}
	if at := status.Time(api.Child("status.containers", name) + ".started"); !at.IsZero() {
		sentence += fmt.Sprintf(", last %s ago", ago(at))
	}
	return sentence, fmt.Sprintf("`peer logs %s -c %s --previous` shows its output from before the restart.", key, name)
}

func restarts(status api.Fields, container string) int64 {
	return status.Int(api.Child("status.containers", container) + ".restarts")
}

// whatFailed says how to inspect and restart a pod whose container failed permanently.
func whatFailed(s engine.Seen) string {
	key := s.Object.Key
	name, _ := pod.FailedExit(s.Object.Status())
	return fmt.Sprintf("`peer logs %s -c %s` shows its output, and `peer restart %s` runs it again.", key, name, key)
}
