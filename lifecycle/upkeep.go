package lifecycle

// This file keeps an object up on its machine while its placement is blocked; see [Step.Stays]. All later steps wait for the
// placement then. Without upkeep, they would not run again after a crash or a reboot.

// noteStay records that a blocked step leaves the object on its machine.
func noteStay(v *evaluator, n *node, s *StepState) {
	if s.State == StateBlocked && n.step.Stays != nil && v.env.Machine != "" && n.step.Stays(v.inputs(n)) {
		v.upheld.add(n.at)
	}
}

// keepUp runs a waiting step again if it only waits for such a placement, and has run on the machine with the same reads. So it
// restores what was there, and applies no edit. Only a reservation that was refused is tried with other reads, too. The step's state
// still says that it waits.
func keepUp(v *evaluator, n *node, s *StepState) {
	if v.upheld == 0 || !restsOnUpheld(v, n) {
		return
	}
	if n.step == nil {
		v.upheld.add(n.at)
		return
	}

	r := &s.Result
	ranHere := r.Phase != PhaseNever && r.Phase != PhaseUndone && v.holds(n, r)
	onlyReports := n.step.Goal && !n.acts() // as readiness does, whose reads change with each restart
	switch {
	case !ranHere:
		return
	case n.step.Reserves && r.Phase == PhaseDone && !v.adopts(n, r): // its reservation stands, even if the machine's capacity differs
		v.upheld.add(n.at)
		return
	case n.step.Reserves && r.Phase == PhaseFailed: // more capacity may end its refusal
	case r.Reads != v.hash(n) && !onlyReports:
		return
	}

	own := StepState{Result: *r}
	v.judge(n, &own)
	if own.State == StateDone {
		v.upheld.add(n.at)
	}
}

// restsOnUpheld reports whether all nodes that come directly before n are done, or upheld. One that n is only ordered after may
// also have failed.
func restsOnUpheld(v *evaluator, n *node) bool {
	for i := range ((n.requires | n.after) & v.needed &^ v.upheld).all {
		s := &v.eval.Steps[i]
		mayFail := !n.requires.has(i) && s.Result.Phase == PhaseFailed
		if s.State != StateDone && s.State != StateSkipped && !mayFail {
			return false
		}
	}
	return true
}
