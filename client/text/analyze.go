package text

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// barWidth is the width of the bar for a whole run, in characters.
const barWidth = 40

// sameRun is how long after its last requirement finished a step may become due and still belong to the same
// run. The clocks of two machines differ a little.
const sameRun = 1000 // milliseconds

// Analyze prints where an object's last run spent its time: how long each step waited and worked, the critical
// chain of steps (marked *), and the slowest step of that chain. fromMs is when the revision
// was written whose run is requested, or 0 for the last run.
func (s Style) Analyze(o *apiv1.ObjectState, fromMs int64) string {
	run := newRun(o.GetSteps(), fromMs)
	key := client.KeyOf(o.GetObject().GetKey())
	switch {
	case len(run.steps) == 0 && fromMs > 0:
		return fmt.Sprintf("no step of %s ran for revision %s: no step reads the changed fields\n", key, o.GetObject().GetRev())
	case len(run.steps) == 0:
		return fmt.Sprintf("no step of %s has finished yet\n", key)
	}
	rows := [][]string{{"STEP", "WAITED", "WORKED", "MACHINE", ""}}
	for _, st := range run.steps {
		name, shown := st.GetStep(), st.GetStep()
		if run.critical[name] {
			shown += " *"
		}
		rows = append(rows, []string{shown, tookMs(st.GetStartedMs() - run.due[name]), tookMs(st.GetFinishedMs() - st.GetStartedMs()), st.GetMachine(), run.bar(st)})
	}
	slowest := run.slowest()
	return s.Table(rows) + fmt.Sprintf("\n%s took %s; the slowest step is %s with %s\n",
		key, tookMs(run.end-run.begin), slowest.GetStep(), tookMs(run.span(slowest)))
}

// run is an object's last run, from the first step that became due to the last that finished.
type run struct {
	steps      []*apiv1.StepStatus // finished steps, in the order in which they became due
	critical   map[string]bool
	due        map[string]int64 // when a step could have started, in Unix milliseconds
	begin, end int64
	from       int64 // steps that finished earlier don't belong to the run
}

func newRun(all []*apiv1.StepStatus, from int64) run {
	r := run{from: from, critical: map[string]bool{}, due: map[string]int64{}}
	byName := map[string]*apiv1.StepStatus{}
	var last *apiv1.StepStatus
	for _, st := range all {
		byName[st.GetStep()] = st
		if r.has(st) && (last == nil || st.GetFinishedMs() >= last.GetFinishedMs()) {
			last = st
		}
	}
	if last == nil {
		return r
	}
	for _, st := range all {
		r.due[st.GetStep()] = dueMs(st)
		if p := lastRequired(st, byName); p != nil {
			r.due[st.GetStep()] = min(max(dueMs(st), p.GetFinishedMs()), st.GetStartedMs())
		}
	}
	r.end = last.GetFinishedMs()
	for st := last; st != nil && !r.critical[st.GetStep()]; st = r.before(st, byName) {
		r.critical[st.GetStep()], r.begin = true, r.due[st.GetStep()]
	}
	for _, st := range all {
		if r.has(st) && st.GetFinishedMs() >= r.begin {
			r.steps = append(r.steps, st)
		}
	}
	slices.SortStableFunc(r.steps, func(a, b *apiv1.StepStatus) int {
		return cmp.Compare(r.due[a.GetStep()], r.due[b.GetStep()])
	})
	return r
}

func (r run) has(st *apiv1.StepStatus) bool { return finished(st) && st.GetFinishedMs() >= r.from }

func finished(st *apiv1.StepStatus) bool {
	return !st.GetTarget() && st.GetStartedMs() > 0 && st.GetFinishedMs() >= st.GetStartedMs()
}

// dueMs returns when a step was queued, or when it started if that is earlier.
func dueMs(st *apiv1.StepStatus) int64 {
	if q := st.GetQueuedMs(); q > 0 && q < st.GetStartedMs() {
		return q
	}
	return st.GetStartedMs()
}

// before returns the requirement whose end made a step due, or nil if the run began with this step.
func (r run) before(st *apiv1.StepStatus, byName map[string]*apiv1.StepStatus) *apiv1.StepStatus {
	p := lastRequired(st, byName)
	if p == nil || !r.has(p) || r.due[st.GetStep()]-p.GetFinishedMs() > sameRun {
		return nil
	}
	return p
}

// lastRequired returns the required step that finished last.
func lastRequired(st *apiv1.StepStatus, byName map[string]*apiv1.StepStatus) *apiv1.StepStatus {
	var last *apiv1.StepStatus
	for _, p := range requiredSteps(st, byName, len(byName)) {
		if finished(p) && (last == nil || p.GetFinishedMs() > last.GetFinishedMs()) {
			last = p
		}
	}
	return last
}

// requiredSteps returns the steps that st requires. It replaces targets, which take no time, by the steps that
// they require. limit bounds the recursion.
func requiredSteps(st *apiv1.StepStatus, byName map[string]*apiv1.StepStatus, limit int) []*apiv1.StepStatus {
	var steps []*apiv1.StepStatus
	for _, name := range st.GetRequires() {
		p := byName[name]
		switch {
		case p == nil || limit == 0:
		case p.GetTarget():
			steps = append(steps, requiredSteps(p, byName, limit-1)...)
		default:
			steps = append(steps, p)
		}
	}
	return steps
}

// span returns how long a step delayed the steps that require it.
func (r run) span(st *apiv1.StepStatus) int64 { return st.GetFinishedMs() - r.due[st.GetStep()] }

// slowest returns the slowest step of the critical chain.
func (r run) slowest() *apiv1.StepStatus {
	var slowest *apiv1.StepStatus
	for _, st := range r.steps {
		if r.critical[st.GetStep()] && (slowest == nil || r.span(st) > r.span(slowest)) {
			slowest = st
		}
	}
	return slowest
}

// bar draws waiting as dots and work as blocks, scaled to the whole run.
func (r run) bar(st *apiv1.StepStatus) string {
	cell := func(ms int64) int {
		return int(min(max(ms-r.begin, 0), r.end-r.begin) * barWidth / max(r.end-r.begin, 1))
	}
	due, start, end := cell(r.due[st.GetStep()]), cell(st.GetStartedMs()), cell(st.GetFinishedMs())
	return strings.Repeat(" ", due) + strings.Repeat("·", start-due) + strings.Repeat("█", max(end-start, 1))
}

// Dot returns an object's graph of steps for Graphviz.
func Dot(o *apiv1.ObjectState, fromMs int64) string {
	r := newRun(o.GetSteps(), fromMs)
	var b strings.Builder
	fmt.Fprintf(&b, "digraph %q {\n  rankdir=RL\n  node [shape=box]\n", client.KeyOf(o.GetObject().GetKey()).String())
	for _, st := range o.GetSteps() {
		label := st.GetStep() + `\n` + st.GetState()
		if finished(st) {
			label += `\n` + tookMs(st.GetFinishedMs()-st.GetStartedMs())
		}
		style := ""
		if st.GetTarget() {
			style = ", shape=ellipse"
		}
		if r.critical[st.GetStep()] {
			style += ", penwidth=2"
		}
		fmt.Fprintf(&b, "  %q [label=\"%s\"%s]\n", st.GetStep(), label, style)
		for _, p := range st.GetRequires() {
			fmt.Fprintf(&b, "  %q -> %q\n", st.GetStep(), p)
		}
	}
	return b.String() + "}\n"
}
