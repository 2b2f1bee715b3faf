package deployment

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/podset"
	"starling.dev/starling/lifecycle"
)

// A new revision is on trial until all pods have run it for a while. If it fails meanwhile, the pods return to
// the last revision that passed. The spec stays as people wrote it.

const (
	defaultPatience = 2 * time.Minute
	// probation is how long the trial lasts after all pods were ready.
	probation = time.Minute
	// crashes is the number of consecutive exits that end a trial at once.
	crashes = 3
	// minUptime is how long a container without probes has to run before the rollout goes on. It is ready from its start.
	minUptime = time.Second
	// minUptimeAgain replaces minUptime for a container that has failed before.
	minUptimeAgain = 10 * time.Second
	// stranded is the derived field with the number of pods that wait for silent machines.
	stranded = "machines.stranded"
)

// fieldFailed is when the trial failed.
const fieldFailed = "status.loops." + LoopDeployment + ".failed"

// dateFailure records the time if the trial has just failed, and keeps it while the failure lasts.
func dateFailure(out, last lifecycle.Outputs, now time.Time) {
	const failure = "status.trial.failure"
	switch {
	case !out.Has(failure):
	case out[failure] != last[failure]:
		out[fieldFailed] = api.Time(now)
	default:
		carry(out, last, fieldFailed)
	}
}

// patience returns how long a pod of a new revision may fail, or 0 if there is no limit.
func patience(f api.Fields) time.Duration {
	if f.Has("spec.rollback") || pod.HasVolumes(f) {
		return f.Duration("spec.rollback")
	}
	return defaultPatience
}

// witnessed is the derived field with a revision that has passed according to the pods, but not to the status.
const witnessed = "revisions.witnessed"

// lastGood returns the last revision before the newest one that has worked. After a partition, the status may be that
// of a side that has missed a rollout. So the oldest revision of the pods counts too, if one of them is ready with it.
func lastGood(o *lifecycle.Object, children []lifecycle.ChildState) int64 {
	oldest, ready := int64(o.Revisions.Newest), false
	for _, c := range children {
		if n := c.Object.Fields.Int("spec.parent.revision"); n < oldest {
			oldest, ready = n, c.Ready
		} else if n == oldest {
			ready = ready || c.Ready
		}
	}
	status := o.Results["pods"].Outputs
	good := passed(status, int64(o.Revisions.Newest))
	if ready && oldest < int64(o.Revisions.Newest) && oldest != status.Int("status.trial.rejected") {
		return max(good, oldest)
	}
	return good
}

// fallback returns the revision of the pods that don't run the newest one, and whether a trial can go back.
func fallback(o *lifecycle.Object, good int64) (r lifecycle.Revision, possible bool) {
	status, previous := o.Results["pods"].Outputs, lifecycle.Revision{Number: o.Revisions.Previous, Fields: o.Revisions.Before}
	known := append([]lifecycle.Revision{previous}, o.Revisions.Older...)
	i := slices.IndexFunc(known, func(r lifecycle.Revision) bool { return good > 0 && int64(r.Number) == good })
	if i > 0 && status.Int("status.trial.rejected") > good {
		previous = known[i]
	}
	if t := status.Sub("status.trial"); t.Has("proven") && status.Int("status.newest") == int64(o.Revisions.Newest) {
		return previous, t.Has("passedPins") && t["passedPins"] != t["pins"] && cmp.Or(o.Fields[FieldPercent], "100") == "100"
	}
	return previous, i >= 0
}

// passed returns the last revision before the newest one that all pods have run.
func passed(status api.Fields, newest int64) int64 {
	if last := status.Int("status.newest"); last < newest && proven(status.Sub("status.trial")) {
		return last
	}
	return status.Int("status.trial.passed")
}

func succeeded(trial api.Fields) bool { return trial.Has("complete") && !trial.Has("failure") }

// proven reports whether all pods have run the revision of a trial, with these values or earlier ones.
func proven(trial api.Fields) bool { return succeeded(trial) || trial.Has("proven") }

// deriveTrouble adds the failure of a pod, unless another revision would have it as well. A machine that is cut off
// judges no pod: its verdict would roll back the others when it returns.
func deriveTrouble(c lifecycle.ChildState, v lifecycle.Cluster, at string, f api.Fields) {
	s := c.Trouble
	blameless := []string{"", api.ObjectNotUp, api.NoMajority, api.EntriesSpent, api.RuntimeUnavailable, api.VolumeConverting}
	if !slices.Contains(blameless, s.Code) && !podset.Isolated(v) {
		line, output, ok := strings.Cut(s.Message, pod.LastLines)
		line = fmt.Sprintf("%s: %.300s", c.Object.Key, line)
		if ok { // the logs go with the pod
			line += pod.LastLines + endOf(output)
		}
		f[at+".trouble"], f[at+".crashes"] = api.Str(line), api.Bool(s.Step == "container" && s.Result.Failures >= crashes)
	}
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

// young reports whether a pod is ready only because it has no probe, and has started a moment ago.
func young(c lifecycle.ChildState, v lifecycle.Cluster) (is bool) {
	status := c.Object.Results["container"].Outputs
	for _, name := range status.Keys("status.containers") {
		at, uptime := api.Child("status.containers", name), minUptime
		if status.Int(at+".restarts") > 0 {
			uptime = minUptimeAgain
		}
		if started := status.Time(at + ".started"); c.Ready && v.Now().Sub(started).Abs() < uptime && !slices.ContainsFunc(pod.Probes(c.Object.Fields, name), gatesReadiness) {
			is = true
			v.WakeAt(started.Add(uptime))
		}
	}
	return is
}

// gatesReadiness reports whether a probe keeps a dead program from being ready. An image may have no check of its own.
func gatesReadiness(p pod.Probe) bool { return p.Name != "liveness" && p.Image == "" }

// everywhere reports whether all pods run the newest revision, except those that belong to silent machines.
func (d *deployment) everywhere() bool {
	silent := int(max(d.in.Fields.Int("machines.silent"), d.in.Fields.Int(stranded)))
	good := slices.DeleteFunc(slices.Clone(d.slots), func(s slot) bool { return !s.works() || s.template != d.newest })
	return d.unfinished(false) == nil || silent > 0 && len(good) >= max(len(d.want)-silent, 1)
}

// healthy reports whether the rollout of a trial has ended, and all pods still serve.
func (d *deployment) healthy(trial api.Fields) bool {
	return trial.Has("complete") && !trial.Has("deadline") && !slices.ContainsFunc(d.slots, func(s slot) bool { return !s.serving })
}

// current returns the trial so far, or a new one if the revision or its configs have changed. A healthy revision is
// not blamed for later values of its secrets.
func (d *deployment) current() api.Fields {
	f, t := d.in.Fields, d.in.Previous.Sub("status.trial")
	id, pins := api.Str(fmt.Sprint(f["revisions.newest"], "-", d.newest, "-", f.Int(FieldRetry))), configPins(f)
	same := d.in.Previous["status.newest"] == f["revisions.newest"]
	retried := !strings.HasSuffix(t.String("id"), fmt.Sprint("-", f.Int(FieldRetry)))
	if last := t; t["id"] != id && (!same || t.Has("failure") || !retried && d.healthy(t) || t.Has("pins") && t["pins"] != pins) {
		t = api.Fields{"rejected": api.Int(t.Int("rejected")), "passed": api.Int(passed(d.in.Previous, f.Int("revisions.newest"))), "passedPins": t["passedPins"]}
		if succeeded(last) {
			t["passedPins"] = last["pins"]
		}
		if !same && last.Has("deadline") && !proven(last) { // it was replaced while it was failing
			t["rejected"] = d.in.Previous["status.newest"]
		}
		if same && proven(last) {
			t["proven"] = "true"
		}
	}
	if f.Has(witnessed) {
		t["passed"], t["passedPins"] = f[witnessed], ""
	}
	if f.Int(FieldPercent) < 100 && d.unfinished(false) == nil {
		delete(t, "passedPins") // the current values work, although the trial may never end
	}
	t["id"], t["pins"], t["workingPins"] = id, pins, d.workingPins()
	maps.DeleteFunc(t, func(_, value string) bool { return value == "" })
	return t
}

// try returns the fields below status.trial.
func (d *deployment) try(now time.Time, advice Advice) api.Fields {
	f, t := d.in.Fields, d.current()
	deadline := t.Time("deadline")
	delete(t, "deadline")
	if t.Has("failure") {
		return t
	}
	if !t.Has("complete") && f.Int(FieldPercent) == 100 && len(d.want) > 0 && d.everywhere() {
		t["complete"] = api.Time(now)
	}
	over := t.Has("complete") && now.Sub(t.Time("complete")).Abs() > probation && deadline.IsZero()
	if over || !f.Has("revisions.trial") || f.Bool(FieldPaused) || !slices.Contains(d.want, d.newest) {
		return t
	}
	if f.Bool(fieldOnErrors) && advice.Failure != "" && advice.Trial == t.String("id") && !t.Has("proven") {
		t["failure"], t["rejected"] = api.Str(advice.Failure), f["revisions.newest"]
		return t
	}
	watchedSlot := t["slot"]
	for _, s := range d.slots {
		p, slot := f.Sub(fmt.Sprint("children.", s.index)), api.Int(s.index)
		watched := !deadline.IsZero() && watchedSlot == slot
		switch {
		case s.template != d.newest || s.leaving || s.works():
		case p.Bool("crashes"), p.Has("trouble") && watched && !now.Before(deadline):
			delete(t, "deadline")
			t["failure"] = p["trouble"]
			if !t.Has("proven") {
				t["rejected"] = f["revisions.newest"]
			}
			return t
		case watched: // also if another pod has begun to fail since
			t["deadline"], t["slot"] = api.Time(deadline), slot
		case p.Has("trouble") && !t.Has("deadline"):
			t["deadline"], t["slot"] = api.Time(now.Add(patience(f))), slot
		}
	}
	return t
}
