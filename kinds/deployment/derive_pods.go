package deployment

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// podStates returns the state of each pod, by slot. machines are those of spec.perMachine.
func (d deriver) podStates(r revisions, machines map[int]string, hasMoves bool) map[int]podState {
	templates, slotOf := templatesOfPods(d.pods), map[string]int{}
	for index, name := range machines { // the order has no effect
		slotOf[name] = index
	}
	watchesProofs, watchesStarts := d.watchesProofs(), d.isRollingOut(r, templates) || hasMoves
	hasSurge := len(d.pods) > d.last.Replicas.Value
	openings := d.openings()
	usualPorts := service.UsualPorts(openings)

	states := make(map[int]podState, len(d.pods))
	for i, child := range d.pods {
		p, c := child.Object, d.cluster
		s := podState{Template: templates[i], State: child.String(), Completed: pod.HasCompleted(p, c), InDoubt: isInDoubt(p, c)}
		s.TiedTo = tieOf(p)

		index := int(parentOf(p).Slot())
		if d.spec.PerMachine() || parentOf(p).HasMachine() {
			var isWanted bool
			if index, isWanted = slotOf[parentOf(p).Machine()]; !isWanted {
				index, s.Name = 2*MaxReplicas+i, p.Key.Name // beyond any surge
			}
		}

		if r.canRollBack() || child.Trouble.Step == stepPorts {
			s.Trouble = troubleOf(child, c)
		}
		s.SkipsJob = r.AwaitedJob != "" && skipsJob(child, r.Newest)
		isProven := d.last.Proofs.Value.has(s.Template)
		needsUptime := watchesStarts && !(isProven && hasWarmedUp(p, openings[i]))
		s.JustStarted = child.Ready && (openings[i].Lacks(usualPorts) || (needsUptime && awaitWarmUp(p, c)))
		if hasMoves {
			s.departure, s.Unplaceable = departureOf(child, d.last.Turns[index], c)
		}
		if watchesProofs {
			s.Proving = child.Ready && !isProven && (awaitWarmUp(p, c) || !pod.PassedProbes(p))
			s.Unplaceable = s.Unplaceable || (hasSurge && child.Trouble.Step == "schedule")
			s.KeepsFailing = hasSurge && keepsFailing(child, c)
		}
		states[index] = s
	}
	return states
}

// openings returns the state of each pod's ports.
func (d deriver) openings() []service.Opening {
	list := make([]service.Opening, len(d.pods))
	for i, p := range d.pods {
		list[i] = pod.Opening(p.Object)
	}
	return list
}

// templatesOfPods returns the template of each pod.
func templatesOfPods(pods []lifecycle.ChildState) []hash {
	list := make([]hash, len(pods))
	for i, p := range pods {
		if i > 0 && differOnlyInSlot(p.Object.Fields, pods[i-1].Object.Fields) {
			list[i] = list[i-1]
		} else {
			list[i] = hashOf(p.Object.Fields)
		}
	}
	return list
}

// differOnlyInSlot reports whether two pods have the same fields but for their slots. That is much cheaper than hashing both.
func differOnlyInSlot(one, other api.Fields) bool {
	for path, value := range one { // the order has no effect
		if theirs, ok := other[path]; !ok || (theirs != value && path != fieldPodSlot) {
			return false
		}
	}
	return len(one) == len(other)
}

// isRollingOut reports whether pods with these templates are getting a new revision or new values.
func (d deriver) isRollingOut(r revisions, templates []hash) bool {
	unfinished := d.object.Results[StepPods].Phase != lifecycle.PhaseDone
	isMixed := slices.ContainsFunc(templates, func(t hash) bool { return t != templates[0] })

	// Below 100 percent, the newest values may never work in all pods, so only a step that is not done means a rollout.
	working := d.last.Trial.WorkingPins
	hasNewValues := working.Present != r.Pins.Present || !slices.Equal(working.Value, r.Pins.Value)
	return (isMixed && unfinished) || (hasNewValues && (unfinished || fields.DeploymentLifecycle(d.object.Fields).Percent() == 100))
}

// watchesProofs reports whether pods have to prove their templates. A deployment's first pods don't; see [lookups.ProvenAtRest].
// Those of a later revision must even if nothing is proven, or it could pass its trial by the probes of the revision before.
func (d deriver) watchesProofs() bool {
	history := d.object.Revisions
	isComplete := d.last.Newest == int64(history.Newest) && !d.last.Trial.Complete.IsZero()
	replacesRevision := history.Previous > 0 && !isComplete
	return len(d.last.Proofs.Value) > 0 || replacesRevision
}

// doubt is how long it may take until all other machines seem silent after a cut, or alive after its end.
const doubt = 20 * time.Second

// isInDoubt returns [podState.InDoubt].
func isInDoubt(p *lifecycle.Object, c lifecycle.Cluster) bool {
	inDoubt := hasJustReturned(p)
	if !isOnSilentMachine(p, c) {
		return inDoubt
	}

	for _, m := range c.Objects("Machine") {
		if other := c.Member(m.Key.Name); !other.Removed && c.Now().Sub(other.Since).Abs() < doubt {
			inDoubt = true
			c.WakeAt(other.Since.Add(doubt))
		}
	}
	return podset.Isolated(c) || inDoubt
}

// hasJustReturned reports whether a pod was ready before its machine's silence, and waits only for the news that it still is.
func hasJustReturned(p *lifecycle.Object) bool {
	ready := p.Results["ready"]
	return ready.Phase == lifecycle.PhaseStarted && fields.PodStatus(ready.Outputs).Ready()
}

// tieOf returns [podState.TiedTo].
func tieOf(p *lifecycle.Object) codec.Optional[string] {
	r := p.Results["container"]
	if len(pod.TiedBy(p.Fields)) > 0 && len(r.Outputs) > 0 {
		return codec.Some(r.Executor)
	}
	return codec.Optional[string]{}
}

// skipsJob reports whether a pod still waits for its requirements, or has the newest revision already and is broken. That a pod does not
// serve is not enough, since none serves after a power cut.
func skipsJob(p lifecycle.ChildState, newest int64) bool {
	waits := p.Object.Results["objects"].Code == api.ObjectNotUp
	return !p.Ready && !p.Available && (waits || parentOf(p.Object).Revision() == newest)
}

// troubleOf returns the failure of a pod, unless another revision would have it as well. A machine that is cut off judges no pod:
// its verdict would roll back the others when it returns.
func troubleOf(p lifecycle.ChildState, c lifecycle.Cluster) trouble {
	blame := BlameFor(p.Trouble)
	if blame == Blameless || podset.Isolated(c) {
		return trouble{}
	}

	line, output, hasOutput := strings.Cut(p.Trouble.Message, pod.LastLines)
	message := fmt.Sprintf("%s: %.300s", p.Object.Key, line)
	if hasOutput { // the logs go with the pod
		message += pod.LastLines + endOf(output)
	}
	hasOneTry := fields.PodSpec(p.Object.Fields).Restart() == host.RestartOnInterruption
	isFinal := blame == CrashLoop || p.Trouble.Step == stepPorts || (hasOneTry && pod.Finished(p.Object, c))
	return trouble{Message: message, CrashLoop: isFinal}
}

// endOf returns the end of some lines of output. It begins with a newline, and with a whole line if one fits.
func endOf(output string) string {
	const most = 1000
	end := strings.ToValidUTF8(output[max(len(output)-most, 0):], "")
	if _, whole, ok := strings.Cut(end, "\n"); ok {
		end = whole
	}
	return "\n" + end
}

// departureOf returns the departure of a pod with its recorded turn, so that the step runs again once that is in the log.
func departureOf(p lifecycle.ChildState, turn string, c lifecycle.Cluster) (d departure, unplaceable bool) {
	move, displaced := pod.MoveOf(p.Object, c)
	d = departure{
		Displacement: move.Displacement, From: move.From, Turn: turn,
		InService: move.InService || (displaced && hasJustReturned(p.Object)),
		Declined:  move.Declined,
		Stalled:   isStalled(p, c),
	}
	return d, move.Blocked || p.Trouble.Step == "schedule"
}

// isStalled returns [departure.Stalled].
func isStalled(p lifecycle.ChildState, c lifecycle.Cluster) bool {
	placed := p.Object.Results["schedule"].Finished
	if p.Trouble.Code == api.NoMajority && c.Now().Sub(placed).Abs() < defaultPatience { // it waits for its lease on a new machine
		c.WakeAt(placed.Add(defaultPatience))
		return false
	}
	return !p.Ready && !p.Available && (p.Trouble.Step != "" || !p.Progressing || pod.Finished(p.Object, c))
}

// keepsFailing returns [podState.KeepsFailing]. One crash does not show that.
func keepsFailing(p lifecycle.ChildState, c lifecycle.Cluster) bool {
	restarts := p.Trouble.Step == "container" && p.Trouble.State == lifecycle.StateRetrying && p.Trouble.Result.Failures < crashes
	return isStalled(p, c) && !restarts && !isAbsent(p.Object, c)
}
