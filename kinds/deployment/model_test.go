package deployment

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"starling.dev/starling/lifecycle"
)

// This file models the pods of a deployment and the people who disturb them. The decisions are the real ones.

const (
	maxReplicas = 3
	maxSlots    = maxReplicas + 4 // a surge of two, and as many that leave
	maxVersions = 6
)

// setup is the part of a world that never changes.
type setup struct {
	bounds
	full    bool // no additional pod fits
	volumes bool
	// Two faults of version 0.3.0 can be planted: it has no candidates, and it takes any ready pod's word for its probes.
	noCandidates, trustsReadiness bool
}

func (s setup) String() string {
	return fmt.Sprintf("replicas=%d,surge=%d,unavailable=%d,full=%t,volumes=%t", s.replicas, s.surge, s.unavailable, s.full, s.volumes)
}

// version is a template, numbered in the order of the edits.
type version uint8

func (v version) String() string { return "ABCDEF"[v : v+1] }

func (v version) hash() hash { return hash(v.String()) }

// versions is a set.
type versions uint8

func (s versions) has(v version) bool { return s&(1<<v) != 0 }

func (s versions) proofs() (p proofs) {
	for v := range version(maxVersions) {
		if s.has(v) {
			p = append(p, v.hash())
		}
	}
	return p
}

// phase is the state of a pod.
type phase uint8

const (
	gone     phase = iota
	starting       // or restarting after a crash
	proving        // ready, but young, or only by an earlier probe
	serving
	failing
	unplaced
	leaving
)

var phaseNames = []string{"gone", "starting", "proving", "serving", "failing", "unplaced", "leaving"}

type modelPod struct {
	phase   phase
	version version
	// displaced is true while a drain or a balance wants it on another machine. A balance may be declined.
	displaced, byBalance, declined bool
	hasTurn                        bool
}

func (p modelPod) serves() bool { return p.phase == proving || p.phase == serving }

// world is a state of the model.
type world struct {
	pods [maxSlots]modelPod
	// newest is the last edit, and wanted the version that pods should run. They differ after a rollback to passed.
	newest, wanted, passed version
	// broken versions never serve. Those with a wrong probe seem to at first.
	broken, wrongProbe versions
	// recorded are the proofs in the deployment's status. proven is the truth.
	recorded, proven versions
}

func (w world) String() string {
	var pods []string
	for i, p := range w.pods {
		if p.phase != gone {
			move := when(p.displaced, " displaced") + when(p.hasTurn, " turn")
			pods = append(pods, fmt.Sprintf("%d:%s %s%s", i, p.version, phaseNames[p.phase], move))
		}
	}
	return fmt.Sprintf("wanted %s, proofs %v; %s", w.wanted, w.recorded.proofs(), strings.Join(pods, ", "))
}

func when(is bool, text string) string {
	if is {
		return text
	}
	return ""
}

type event struct {
	what string
	pod  int // its slot plus one, or 0
}

func (e event) String() string { return when(e.pod > 0, fmt.Sprint("pod ", e.pod-1, " ")) + e.what }

// start returns a deployment at rest.
func (s setup) start() world {
	w := world{recorded: 1, proven: 1}
	for i := range s.replicas {
		w.pods[i].phase = serving
	}
	return w
}

// with returns the world in which a pod has changed.
func (w world) with(i int, change func(*modelPod)) world {
	change(&w.pods[i])
	if p := w.pods[i]; p.phase == serving && (p.version != w.newest || w.wanted == w.newest) {
		w.proven |= 1 << p.version
	}
	return w
}

func (w world) inPhase(i int, next phase) world {
	return w.with(i, func(p *modelPod) { p.phase = next })
}

// disturb returns the worlds after an edit or a fault.
func (s setup) disturb(w world) iter.Seq2[event, world] {
	return func(yield func(event, world) bool) {
		good := w
		good.newest, good.wanted = w.newest+1, w.newest+1
		bad, wrongProbe, rotten := good, good, w
		bad.broken |= 1 << good.newest
		wrongProbe.wrongProbe |= 1 << good.newest
		yield(event{what: "a good edit"}, good)
		yield(event{what: "a bad edit"}, bad)
		yield(event{what: "an edit with a wrong probe"}, wrongProbe)

		drained := w
		rotten.broken |= 1 << w.passed
		for i, p := range w.pods {
			if p.serves() {
				yield(event{"crashes", i + 1}, w.inPhase(i, starting))
			}
			if p.serves() && p.version == w.passed {
				rotten.pods[i].phase = failing
			}
			if p.phase == gone || p.phase == leaving || i >= s.replicas {
				continue
			}

			yield(event{"is deleted", i + 1}, w.with(i, func(p *modelPod) { *p = modelPod{phase: leaving, version: p.version} }))
			if !p.displaced {
				yield(event{"is drained", i + 1}, w.with(i, func(p *modelPod) { p.displaced = true }))
				yield(event{"is balanced", i + 1}, w.with(i, func(p *modelPod) { p.displaced, p.byBalance = true, true }))
				drained.pods[i].displaced = true
			}
		}
		yield(event{what: "all pods are drained"}, drained)
		yield(event{what: "the old revision breaks everywhere"}, rotten)
	}
}

// progress returns the worlds after a step of a pod, or after the trial has failed.
func (s setup) progress(w world) iter.Seq2[event, world] {
	return func(yield func(event, world) bool) {
		for i, p := range w.pods {
			switch {
			case p.phase == leaving:
				yield(event{"is gone", i + 1}, w.with(i, func(p *modelPod) { *p = modelPod{} }))
			case p.phase == starting && w.broken.has(p.version), p.phase == proving && w.wrongProbe.has(p.version):
				yield(event{"fails", i + 1}, w.inPhase(i, failing))
			case p.phase == starting && (!w.recorded.has(p.version) || w.wrongProbe.has(p.version)):
				yield(event{"is ready", i + 1}, w.inPhase(i, proving))
			case p.phase == starting, p.phase == proving:
				yield(event{"serves", i + 1}, w.inPhase(i, serving))
			}

			if p.displaced && p.hasTurn && !p.declined {
				yield(event{"moves", i + 1}, w.with(i, func(p *modelPod) { p.phase, p.displaced, p.byBalance = starting, false, false }))
			}
			if p.byBalance && p.hasTurn && !p.declined {
				yield(event{"stays", i + 1}, w.with(i, func(p *modelPod) { p.declined = true }))
			}
		}

		fails := func(p modelPod) bool { return p.version == w.newest && p.phase == failing }
		if !s.volumes && w.wanted != w.passed && slices.ContainsFunc(w.pods[:], fails) {
			w.wanted = w.passed
			w.proven &^= 1 << w.newest
			yield(event{what: "the trial fails"}, w)
		}
	}
}

// see returns the pods as their deployment sees them.
func (s setup) see(w world) (slots []slot) {
	for i, p := range w.pods {
		if p.phase == gone {
			continue
		}

		isStalled := p.phase == failing || p.phase == unplaced
		seen := slotOf(i, p.version.hash(), p.serves())
		if p.phase == leaving {
			seen.State = lifecycle.ChildLeaving
		}
		seen.JustStarted = p.phase == proving && !(s.trustsReadiness && w.wrongProbe.has(p.version))
		seen.KeepsFailing, seen.Stalled, seen.Unplaceable = isStalled, isStalled, p.phase == unplaced
		seen.Displacement, seen.Turn = when(p.displaced, "m1"), when(p.hasTurn, "m1")
		seen.InService, seen.Declined = p.displaced && p.serves(), p.declined
		slots = append(slots, seen)
	}
	return slots
}

// decision is the result of the stages that the model covers.
type decision struct {
	turns
	edits
}

// decide lets the deployment decide, and returns a breach of an invariant.
func (s setup) decide(w world, overdue bool) (next world, isStuck bool, fault string) {
	slots, goal := s.see(w), slices.Repeat([]hash{w.wanted.hash()}, s.replicas)
	to := targets{Goal: goal, Allowed: goal}

	proven := w.recorded.proofs().with(slots)
	if w.wanted != w.newest {
		proven = proven.without(w.newest.hash())
	}
	if !s.noCandidates {
		to.Candidate = candidateOf(goal[0], slices.Max(proven), proven, false, s.volumes)
	}
	d := decision{turns: giveTurns(slots, s.bounds, overdue)}
	d.edits = planEdits(d.turns, to, s.bounds)

	next = s.apply(w, d)
	if len(d.Now) == 0 { // the engine discards the outputs otherwise
		next = s.record(next, d, proven)
	}
	for _, check := range []func(before, after world, d decision, overdue bool) string{s.keepsBounds, s.keepsBoundsOfMoves, s.confinesTrial} {
		if fault := check(w, next, d, overdue); fault != "" {
			return next, false, fmt.Sprintf("%s, by the edits %v", fault, d.Now)
		}
	}
	return next, d.Stuck, ""
}

func (s setup) apply(w world, d decision) world {
	for _, m := range d.Now {
		p := &w.pods[m.slot]
		if m.remove {
			*p = modelPod{phase: leaving, version: p.version}
			continue
		}

		v := version(m.template[0] - 'A')
		switch {
		case s.full && m.slot >= s.replicas:
			p.phase = unplaced
		case p.serves() && w.wrongProbe.has(v): // nothing restarts
			p.phase = proving
		default:
			p.phase = starting
		}
		p.version = v
	}
	return w
}

// record stores the outputs of a decision.
func (s setup) record(w world, d decision, proven proofs) world {
	for _, seen := range d.Slots {
		w.pods[seen.Index].hasTurn = seen.Turn != ""
	}
	w.recorded = 0
	for _, template := range proven {
		w.recorded |= 1 << (template[0] - 'A')
	}
	if s.isRolledOut(w) {
		w.passed = w.wanted
	}
	return w
}

func (s setup) isRolledOut(w world) bool {
	for i, p := range w.pods {
		isWanted := p.phase == serving && p.version == w.wanted && (!p.displaced || p.declined)
		if (i < s.replicas && !isWanted) || (i >= s.replicas && p.phase != gone) {
			return false
		}
	}
	return true
}

// hasEnded reports whether a rollout has finished, or waits for a person. Each drain must finish even then.
func (s setup) hasEnded(w world) bool {
	isDrained := !slices.ContainsFunc(w.pods[:], func(p modelPod) bool { return p.displaced && !p.declined })
	isBad := w.broken.has(w.wanted) || w.wrongProbe.has(w.wanted)
	needsRoom := s.full && s.unavailable == 0 && w.count(func(i int, p modelPod) bool { return i < s.replicas && p.phase != serving }) == 0
	return s.isRolledOut(w) || (isDrained && (isBad || needsRoom))
}

func (w world) count(matches func(i int, p modelPod) bool) (n int) {
	for i, p := range w.pods {
		if p.phase != gone && matches(i, p) {
			n++
		}
	}
	return n
}

// keepsBounds checks invariant 12.
func (s setup) keepsBounds(before, after world, d decision, _ bool) string {
	all := func(int, modelPod) bool { return true }
	if n := after.count(all); n > before.count(all) && n > s.replicas+s.surge {
		return fmt.Sprintf("invariant 12: there are %d pods", n)
	}

	taken := 0
	for _, m := range d.Now {
		if before.pods[m.slot].serves() {
			taken++
		}
	}
	left := before.count(func(_ int, p modelPod) bool { return p.serves() }) - taken
	if taken > 0 && left < s.replicas-s.unavailable {
		return fmt.Sprintf("invariant 12: only %d pods stay in service", left)
	}
	return ""
}

// keepsBoundsOfMoves checks invariant 17. One pod may move beyond the bounds if there is no room, or if failing pods hold it up.
func (s setup) keepsBoundsOfMoves(before, after world, _ decision, overdue bool) string {
	given := after.count(func(i int, p modelPod) bool { return p.serves() && p.hasTurn && !before.pods[i].hasTurn })
	remaining := after.count(func(_ int, p modelPod) bool { return p.serves() && (!p.hasTurn || !p.displaced || p.declined) })
	failed := after.count(func(i int, p modelPod) bool { return i < s.replicas && p.phase == failing })
	noRoom := after.count(func(_ int, p modelPod) bool { return p.phase == unplaced }) > 0

	isExcused := given == 1 && (noRoom || overdue)
	if given > 0 && remaining+failed < s.replicas-s.unavailable && !isExcused {
		return fmt.Sprintf("invariant 17: %d pods may move, and %d stay in service", given, remaining)
	}
	return ""
}

// confinesTrial checks invariant 20.
func (s setup) confinesTrial(before, after world, d decision, _ bool) string {
	for _, m := range d.Now {
		was, v := before.pods[m.slot], after.pods[m.slot].version
		switch {
		case m.remove || m.slot >= s.replicas:
			continue
		case v != before.wanted && was.phase != gone:
			return fmt.Sprintf("invariant 20: pod %d does not keep its revision", m.slot)
		case before.proven.has(v), s.volumes && was.phase == gone:
			continue
		}

		inPlace := after.count(func(i int, p modelPod) bool { return i < s.replicas && p.version == v })
		surgeIsTaken := before.count(func(i int, p modelPod) bool { return i >= s.replicas && p.serves() }) >= s.surge
		switch {
		case !s.full && !surgeIsTaken:
			return fmt.Sprintf("invariant 20: pod %d gets the unproven %s, although an additional pod fits", m.slot, v)
		case inPlace > max(s.unavailable, 1):
			return fmt.Sprintf("invariant 20: %d replicas have the unproven %s", inPlace, v)
		case s.unavailable == 0 && was.phase != failing:
			return fmt.Sprintf("invariant 20: pod %d gets the unproven %s, although it does not keep failing", m.slot, v)
		}
	}
	return ""
}
