package job

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/base/retry"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/podset"
	"starling.dev/starling/kinds/schedule"
	"starling.dev/starling/lifecycle"
)

// The states of a pod.
const (
	podActive  = "active"
	podStuck   = "stuck" // it can't start
	podEnded   = "ended"
	podLeaving = "leaving"
	podGone    = "gone" // it is deleted, and is not known to run
)

const (
	indexVariable = "STARLING_INDEX"
	keptRuns      = 3
	maxQueued     = 10
	// punctual is how late a run may begin without having been missed.
	punctual   = 2 * time.Minute
	firstPause = 5 * time.Second
	// canceled is the message of a canceled run, and its only lasting mark in the status of every release.
	canceled = "the run was canceled"
	// scheduledName is the layout of the name of a scheduled run.
	scheduledName = "20060102t1504"
)

// Requested returns the name of the run for a value of [FieldRun].
func Requested(n int64) string { return fmt.Sprint("run", n) }

// NextRun returns the value of [FieldRun] that asks for another run.
func NextRun(fields, status api.Fields) int64 {
	return max(fields.Int(FieldRun), status.Int("status.seen.run")) + 1
}

type run struct {
	name, state, message string
	number, exit         int64
	started              time.Time
}

func (r *run) open() bool { return r.state == Queued || r.state == Running }

// decision is the state of one decision about a job.
type decision struct {
	view     lifecycle.View
	in       lifecycle.Inputs
	now      time.Time
	runs     []*run              // oldest first
	pods     map[string][]string // tickets, by run
	out      lifecycle.Outputs
	children []lifecycle.Child
}

func manage(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, []lifecycle.Child, error) {
	if in.Fields.Has("isolated") {
		return nil, nil, &lifecycle.Error{Code: api.NoMajority, Wait: true, Message: "no run starts without a majority of the voters"}
	}
	d := &decision{view: v, in: in, now: v.Now().Truncate(time.Second), pods: map[string][]string{}, out: lifecycle.Outputs{}}
	d.load()
	for _, r := range d.runs {
		d.judge(r)
		if r.open() && slices.Contains(in.Fields.Strings(FieldCancel), r.name) {
			r.state, r.message = Failed, canceled
		}
	}
	d.addRequested()
	d.addScheduled()
	d.adopt()
	d.replaceForRestore()
	d.proceed()
	d.dateFailure()
	err := d.report()
	err = cmp.Or(d.confirmRestore(), err)
	return d.out, d.children, err
}

// runsIn returns the runs in a job's status, oldest first.
func runsIn(status api.Fields) (runs []*run) {
	for _, name := range status.Keys("status.runs") {
		f := status.Sub(api.Child("status.runs", name))
		runs = append(runs, &run{name, f.String("state"), f.String("message"), f.Int("number"), f.Int("exit"), f.Time("started")})
	}
	slices.SortStableFunc(runs, func(a, b *run) int { return cmp.Compare(a.number, b.number) })
	return runs
}

// Open returns the names of the runs in a job's status that are in progress or queued.
func Open(status api.Fields) (names []string) {
	for _, r := range runsIn(status) {
		if r.open() {
			names = append(names, r.name)
		}
	}
	return names
}

// Latest returns when the last run in a job's status began, and whether the last one that has succeeded or failed has failed.
func Latest(status api.Fields) (started time.Time, failed bool) {
	for _, r := range runsIn(status) {
		if !r.started.IsZero() {
			started = r.started
		}
		if r.state == Succeeded || r.state == Failed {
			failed = r.state == Failed
		}
	}
	return started, failed
}

func (d *decision) load() {
	d.runs = runsIn(d.in.Previous)
	for _, ticket := range d.in.Fields.Keys("children") {
		name, _, _ := strings.Cut(ticket, "-")
		d.pods[name] = append(d.pods[name], ticket)
	}
}

func (d *decision) state(ticket string) string {
	return d.in.Fields.String(api.Child("children", ticket) + ".state")
}

// has reports whether a run has a pod in one of the states.
func (d *decision) has(name string, states ...string) bool {
	return slices.ContainsFunc(d.pods[name], func(ticket string) bool { return slices.Contains(states, d.state(ticket)) })
}

func (d *decision) knows(name string) bool {
	return slices.ContainsFunc(d.runs, func(r *run) bool { return r.name == name })
}

// add queues a run, unless it is known. It replaces the open runs that match.
func (d *decision) add(name string, replaces func(*run) bool) {
	if d.knows(name) {
		return
	}
	added := &run{name: name, state: Queued, number: 1}
	for _, r := range d.runs {
		added.number = r.number + 1
		if r.open() && replaces(r) {
			r.state, r.message = Replaced, ""
		}
	}
	d.runs = append(d.runs, added)
}

// adopt adds the runs that another executor began, whose result was overwritten.
func (d *decision) adopt() {
	for _, name := range slices.Sorted(maps.Keys(d.pods)) {
		if d.has(name, podActive, podStuck, podEnded) {
			d.add(name, func(*run) bool { return false })
		}
	}
}

// addRequested adds the runs for a new revision and for `peer job run`. They replace runs that have not started a pod.
func (d *decision) addRequested() {
	f, seen := d.in.Fields, d.in.Previous
	unstarted := func(r *run) bool { return !d.has(r.name, podActive, podEnded) }
	if f.Int("revision") > seen.Int("status.seen.revision") && !f.Has("spec.schedule") && !f.Bool("spec.manual") {
		d.add("rev"+f["revision"], unstarted)
	}
	if f.Int(FieldRun) > seen.Int("status.seen.run") {
		d.add(Requested(f.Int(FieldRun)), unstarted)
	}
	d.out["status.seen.revision"] = api.Int(max(f.Int("revision"), seen.Int("status.seen.revision")))
	d.out["status.seen.run"] = api.Int(max(f.Int(FieldRun), seen.Int("status.seen.run")))
}

func (d *decision) addScheduled() {
	f, seen := d.in.Fields, d.in.Previous
	s, next := schedule.Of(f, "spec"), seen.Time("status.next")
	if f.Bool("spec.manual") || s.Next(d.now).IsZero() {
		return
	}
	d.out["status.seen.schedule"] = api.Str(f.String("spec.schedule") + " " + f.String("spec.timeZone"))
	if seen.Has("status.skipped") {
		d.out["status.skipped"] = seen["status.skipped"]
	}
	if seen["status.seen.schedule"] != d.out["status.seen.schedule"] || misdated(s, next, d.now) {
		next = s.Next(d.now)
	}
	if !next.After(d.now) {
		due, overlap := s.Last(next, d.now), f.String("spec.overlap")
		open := len(slices.DeleteFunc(slices.Clone(d.runs), func(r *run) bool { return !r.open() }))
		next = s.Next(due)
		if f.String("spec.missed") == "skip" && d.now.Sub(due) > punctual || overlap == "skip" && open > 0 || open > maxQueued {
			d.out["status.skipped"] = api.Time(due)
		} else {
			d.add(due.Format(scheduledName), func(*run) bool { return overlap == "replace" })
		}
	}
	d.out["status.next"] = api.Time(next)
	d.reached(next)
}

// reached reports whether a time has come. If not, there will be another decision then.
func (d *decision) reached(t time.Time) bool {
	t = t.Truncate(time.Second)
	if t.After(d.now) && (!d.out.Has("status.wake") || t.Before(d.out.Time("status.wake"))) {
		d.out["status.wake"] = api.Time(t)
	}
	return !t.After(d.now)
}

func ticket(r *run, index, attempt int64) string {
	return strings.TrimSuffix(fmt.Sprintf("%s-%d-retry%d", r.name, index, attempt), "-retry0")
}

// pauseAfter returns the wait between a failed attempt and the next.
func pauseAfter(attempt int64) time.Duration {
	return retry.Delay(firstPause, retry.NoLimit, int(attempt)+1)
}

// last returns the number of the last attempt of a completion, and the state of its pod, which may be empty.
func (d *decision) last(r *run, index int64) (attempt int64, state api.Fields) {
	for d.state(ticket(r, index, attempt+1)) != "" {
		attempt++
	}
	return attempt, d.in.Fields.Sub(api.Child("children", ticket(r, index, attempt)))
}

// judge ends a run that has succeeded or failed.
func (d *decision) judge(r *run) {
	if r.state != Running {
		return
	}
	f, done := d.in.Fields, int64(0)
	for i := range f.Int("spec.completions") {
		switch attempt, p := d.last(r, i); {
		case p["exit"] == "0":
			done++
		case p.Has("exit") && attempt >= f.Int("spec.retries"):
			r.state, r.exit = Failed, p.Int("exit")
			r.message = d.describeFailure(d.key(ticket(r, i, attempt)), r.exit)
			return
		}
	}
	r.message = fmt.Sprintf("%d of %d pods have succeeded", done, f.Int("spec.completions"))
	if done == f.Int("spec.completions") {
		r.state = Succeeded
	} else if f.Has("spec.deadline") && d.reached(r.started.Add(f.Duration("spec.deadline"))) {
		r.state, r.message = Failed, "it did not finish within its deadline of "+f.String("spec.deadline")+d.describeHoldUp(r)
	}
}

// describeFailure returns the message of a run whose pod has failed.
func (d *decision) describeFailure(key api.Key, exit int64) string {
	if exit == pod.ExitUnknown {
		if !pod.HasVolumes(d.in.Fields) {
			return key.String() + " lost its machine, so its result is unknown"
		}
		return key.String() + " lost its machine, or its volume changed, so its result is unknown"
	}
	if o, known := d.view.Cluster().Object(key); known {
		if _, kill := pod.Killed(o.Status()); kill != "" {
			return fmt.Sprintf("%s; %s exited with code %d", kill, key, exit)
		}
	}

	message := fmt.Sprintf("%s exited with code %d%s; see `peer logs %[1]s`", key, exit, pod.ExitMeaning(exit))
	if exit == 255 {
		message += "; a power cut of its machine gives that code too"
	}
	return message
}

// proceed works on the runs in their order, one at a time, and drops old ones.
func (d *decision) proceed() {
	busy, closed := d.isHalted(), 0
	for _, r := range d.runs {
		if r.state == Queued && !busy {
			r.state, r.started = Running, d.now
			d.judge(r)
		}
		if r.state == Running {
			d.startPods(r)
		}
		busy = busy || r.open() || d.has(r.name, podActive, podStuck, podLeaving)
	}
	for i, r := range slices.Backward(slices.Clone(d.runs)) {
		if r.open() {
			continue
		}
		if closed++; closed > keptRuns && !d.has(r.name, podActive, podStuck, podLeaving) {
			d.runs = slices.Delete(d.runs, i, i+1)
		}
		if d.awaitsRecord(r) {
			d.reached(d.now.Add(time.Second)) // asks for the next decision
			continue
		}
		for _, t := range d.pods[r.name] {
			if closed > keptRuns || d.state(t) != podEnded {
				d.children = append(d.children, lifecycle.Child{Key: d.key(t), Delete: true, Note: "its run is over"})
			}
		}
	}
}

// startPods creates the pods that are due. A pod that can't start gets the current spec.
func (d *decision) startPods(r *run) {
	room := d.in.Fields.Int("spec.parallel")
	for i := int64(0); i < d.in.Fields.Int("spec.completions") && room > 0; i++ {
		switch attempt, p := d.last(r, i); {
		case p["exit"] == "0":
			continue
		case len(p) == 0, p.String("state") == podStuck:
			d.write(r, i, attempt)
		case p.Has("exit") && (p.Time("time").After(d.now.Add(punctual)) || d.reached(p.Time("time").Add(pauseAfter(attempt)))):
			d.write(r, i, attempt+1)
		}
		room--
	}
}

func (d *decision) key(ticket string) api.Key { return podset.Key(d.in.Key, d.in.ID, ticket) }

func (d *decision) write(r *run, index, attempt int64) {
	spec, t := podSpec(d.in.Fields), ticket(r, index, attempt)
	spec[pod.FieldTicket] = api.Str(t)
	if d.in.Fields.Has("pins") {
		spec[pod.FieldPins] = d.in.Fields["pins"]
	}
	for _, name := range spec.Keys("spec.containers") {
		spec[api.Join("spec", "containers", name, "env", indexVariable)] = api.Str(fmt.Sprint(index))
	}
	d.children = append(d.children, lifecycle.Child{Key: d.key(t), Slot: int(index), Fields: spec, Note: "run " + r.name})
}

// dateFailure records the time if a run has just failed, and otherwise keeps the last one.
func (d *decision) dateFailure() {
	last := d.in.Previous
	isNew := func(r *run) bool {
		return r.state == Failed && last.String(api.Child("status.runs", r.name)+".state") != Failed
	}
	if slices.ContainsFunc(d.runs, isNew) {
		d.out[fieldFailed] = api.Time(d.now)
	} else if last.Has(fieldFailed) {
		d.out[fieldFailed] = last[fieldFailed]
	}
}

// report adds the runs to the outputs, and returns the step's result.
func (d *decision) report() (err error) {
	for _, r := range d.runs {
		at := api.Child("status.runs", r.name)
		d.out[at+".state"], d.out[at+".number"] = api.Str(r.state), api.Int(r.number)
		if !r.started.IsZero() {
			d.out["status.last"], d.out[at+".started"], d.out[at+".message"] = api.Str(r.state), api.Time(r.started), api.Str(r.message)
		}
		switch _, pending := errors.AsType[*lifecycle.Pending](err); {
		case r.state == Failed:
			d.out[at+".exit"], err = api.Int(r.exit), &lifecycle.Error{Code: api.JobFailed, Wait: true, Message: r.message, Outputs: d.out}
		case pending:
		case r.open():
			err = &lifecycle.Pending{Message: cmp.Or(r.message, "the pods of an earlier run are stopping")}
		case r.state == Succeeded:
			err = nil
		}
	}
	return err
}
