package job

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/podset"
	"starling.dev/starling/kinds/schedule"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

const loop = "job"

// FieldRun counts the runs that people have asked for.
const FieldRun = "lifecycle.run"

// FieldCancel lists the runs that people have canceled last.
const FieldCancel = "lifecycle.cancel"

// fieldFailed is the time of the last failure of a run.
const fieldFailed = "status.loops." + loop + ".failed"

// The states of a run.
const (
	Queued    = "queued"
	Running   = "running"
	Succeeded = "succeeded"
	Failed    = "failed"
	Replaced  = "replaced"
)

// Kind returns the kind Job.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table:   table,
		Targets: []lifecycle.Target{{Name: api.TargetReady, Goal: true, Requires: []string{"runs"}, Doc: "No run is in progress, and the last one has not failed."}},
		Loops: []lifecycle.Loop{{Name: loop, Steps: []lifecycle.Step{{
			Name:  "runs",
			Reads: []string{"spec", FieldRun, FieldCancel, "revision", "pins", "children", "alarm", "isolated", volume.DerivedRestore},
			Outputs: []string{
				"status.runs", "status.last", "status.next", "status.skipped", "status.seen", "status.wake", fieldFailed, fieldHalted.Path,
			},
			Timeout:  7 * 24 * time.Hour,
			Children: "Pod",
			Manage:   manage,
		}}}},
		Exclusive: pod.Published, Sharing: pod.Sharing,
		Explainer: explainer(),

		Derive:  derive,
		Works:   succeeded,
		Needs:   pod.Volumes,
		Rollout: &lifecycle.Rollout{Covers: own.Covers},
		Sources: pod.Sources,
		Uses: func(f api.Fields, source api.Key, changed func(string) bool) []string {
			if len(pod.Effects(f, source, changed)) == 0 {
				return nil
			}
			return []string{"its next run gets the new values"}
		},
	}
}

// Done reports whether a job has no run that is due or in progress, and the last one has not failed.
func Done(o *lifecycle.Object) bool {
	r := o.Results["runs"]
	return r.Phase == lifecycle.PhaseDone && r.Outputs.Int("status.seen.revision") >= int64(o.Revisions.Newest)
}

// Completed reports whether the last run of a job has succeeded.
func Completed(o *lifecycle.Object) bool {
	return o.Results["runs"].Outputs.String("status.last") == Succeeded
}

// succeeded implements [lifecycle.Kind.Works]. A manual or scheduled job converges before its first run.
func succeeded(o *lifecycle.Object, converged bool) bool {
	return converged && o.Results["runs"].Outputs.Has("status.last")
}

// unused are the fields of pods that a job does not have.
var unused = []string{"spec.restart", "spec.maxRestarts", "spec.volumes", "spec.onLoss", "spec.bindsTo", pod.FieldSleep}

var table = api.Table{
	Name: "Job", Plural: "jobs", Namespaced: true, RunsToEnd: true, Aliases: []string{"cronjob", "cj"},
	Doc: "A Job runs pods to their end. Without a schedule, it runs when it is created, and when the spec of its pods changes. " +
		"Each attempt starts at most once, so it needs a majority of the voters. The pods of the last three runs are kept, with their logs.",
	Fields: slices.Concat([]api.Field(own), podset.Fields(unused...), statusFields),
	Groups: append(podset.Groups(unused...), []api.Group{
		{Path: "spec", Doc: "The desired state, which people write: the spec of a pod, and when and how often it runs."},
		{Path: "lifecycle", Doc: "Requests that commands make."},
		{Path: "status", Doc: "The observed state."},
		{Path: "status.loops", Doc: "Further fields, by the loop that writes them."},
		{Path: "status.loops." + loop, Doc: "Further facts about the runs."},
		{Path: "status.runs", Doc: "The latest runs, by name. That of a scheduled run is its time in UTC."},
		{Path: "status.runs.*", Key: api.KeyName, Doc: "One run."},
		{Path: "status.seen", Doc: "The causes of runs that have been handled."},
	}...),
	Columns:  []string{"spec.schedule", "status.last", "status.next"},
	Children: "Pod", Parent: loop, Rules: rules,
	Moved: map[string]string{
		"spec.restart":           "write spec.retries",
		"spec.maxRestarts":       "write spec.retries",
		"spec.backoffLimit":      "write spec.retries",
		"spec.parallelism":       "write spec.parallel",
		"spec.concurrencyPolicy": "write spec.overlap",
		"spec.suspend":           "write spec.manual",
		"spec.template":          "write the fields of the pod directly below spec",
		"spec.jobTemplate":       "write the fields of the pod directly below spec",
		"spec.volumes":           "declare a Volume, and mount it with volume: NAME",
		pod.FieldSleep:           "a job runs until it has ended, and can't sleep; to run it now and then, write spec.schedule",
	},
}

var own = podset.Own{
	{Path: "spec.schedule", Type: api.TypeString,
		Doc: `When the job runs, in the format of cron: "0 3 * * *". A time that daylight saving skips counts when the clocks have changed, and a repeated one counts once.`},
	{Path: "spec.timeZone", Type: api.TypeString, Default: `"UTC"`, Doc: "The time zone of the schedule."},
	{Path: "spec.manual", Type: api.TypeBool, Default: "false", Doc: "Whether only `peer job run` starts the job."},
	{Path: "spec.overlap", Type: api.TypeString, Default: `"skip"`, Enum: []string{"skip", "queue", "replace"},
		Doc: "What happens to a scheduled time while an earlier run lasts. At most 10 runs wait in the queue."},
	{Path: "spec.missed", Type: api.TypeString, Default: `"once"`, Enum: []string{"once", "skip"},
		Doc: "Whether one run makes up for times that are more than two minutes past, for example after a power cut."},
	{Path: "spec.completions", Type: api.TypeInt, Default: "1", Doc: "How many pods must succeed in a run; at most 100. Each has its number, from 0, in " + indexVariable + "."},
	{Path: "spec.parallel", Type: api.TypeInt, Default: "1", Doc: "How many of them run at once."},
	{Path: "spec.retries", Type: api.TypeInt, Default: "0",
		Doc: "How often a failed pod is replaced; at most 10. The pause doubles from 5 seconds. A pod also fails when its machine is silent for its grace, although it may still run there."},
	{Path: "spec.deadline", Type: api.TypeDuration, Doc: "How long a run may take. Then it fails, and its unfinished pods are deleted."},
	{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady}, Doc: "The job's target."},
	{Path: FieldRun, Type: api.TypeInt, Doc: "A counter that `peer job run` increments."},
	{Path: FieldCancel, Type: api.TypeStrings, Doc: "The runs that `peer job cancel` has ended last."},
	fieldRestore,
}

var statusFields = []api.Field{
	{Path: "status.last", Type: api.TypeString, Owner: loop, Doc: "The state of the last run that has begun."},
	{Path: "status.next", Type: api.TypeTime, Owner: loop, Doc: "The next scheduled time."},
	{Path: "status.skipped", Type: api.TypeTime, Owner: loop, Doc: "The last scheduled time that got no run."},
	{Path: "status.wake", Type: api.TypeTime, Owner: loop, Doc: "The next scheduled time, retry or deadline."},
	{Path: "status.seen.schedule", Type: api.TypeString, Owner: loop, Doc: "The schedule from which status.next comes."},
	{Path: "status.seen.revision", Type: api.TypeInt, Owner: loop, Doc: "The last revision that changed the pods."},
	{Path: "status.seen.run", Type: api.TypeInt, Owner: loop, Doc: "The highest value of lifecycle.run."},
	{Path: "status.runs.*.number", Type: api.TypeInt, Owner: loop, Doc: "The run's place in the order of runs."},
	{Path: "status.runs.*.state", Type: api.TypeString, Owner: loop, Doc: "queued, running, succeeded, failed or replaced."},
	{Path: "status.runs.*.started", Type: api.TypeTime, Owner: loop, Doc: "When the run began."},
	{Path: "status.runs.*.exit", Type: api.TypeInt, Owner: loop, Doc: "The exit code of the pod that made it fail."},
	{Path: "status.runs.*.message", Type: api.TypeString, Owner: loop, Doc: "How far it is, or why it failed."},
	{Path: fieldFailed, Type: api.TypeTime, Owner: loop, Doc: "When a run last failed."},
	fieldHalted,
}

func rules(_ *api.Catalog, f api.Fields, add api.Report) {
	add.IntRange(f, "spec.completions", 1, 100)
	add.IntRange(f, "spec.parallel", 1, 100)
	add.IntRange(f, "spec.retries", 0, 10)
	add.DurationRange(f, "spec.deadline", time.Second, 7*24*time.Hour)
	schedule.Check(f, "spec", add)
	pod.CheckSpec(podSpec(f), add)
}

func podSpec(f api.Fields) api.Fields {
	spec := own.Spec(f)
	spec["spec.restart"] = api.Str(host.RestartNever)
	return spec
}

// derive adds the state of each pod, below "children." and its ticket.
func derive(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	f := api.Fields{"revision": api.Int(int64(o.Revisions.Newest))}
	if pins := pod.Pins(o.Key.Namespace, o.Fields, c); pins != "" {
		f["pins"] = pins
	}
	volume.DeriveRestore(o, c, f)
	for _, child := range c.Children(o, loop) {
		at, r := api.Child("children", child.Object.Fields.String(pod.FieldTicket)), child.Object.Results["container"]
		f[at+".state"] = api.Str(podActive)
		switch {
		case child.Object.Deleted:
			f[at+".state"] = api.Str(podLeaving)
			stopped := r.Executor == "" || r.Phase == lifecycle.PhaseUndone
			if stopped || (!c.Member(r.Executor).Alive && !f.Has(volume.DerivedRestore)) {
				f[at+".state"] = api.Str(podGone)
			}
		case pod.Finished(child.Object, c):
			_, code := pod.FailedExit(r.Outputs)
			f[at+".state"], f[at+".exit"], f[at+".time"] = api.Str(podEnded), api.Int(code), api.Time(r.Finished)
		case isStuck(child):
			f[at+".state"] = api.Str(podStuck)
		}
	}
	podset.Alarm(c, o, "status.wake", f)
	if next := o.Results["runs"].Outputs.Time("status.next"); misdated(schedule.Of(o.Fields, "spec"), next, c.Now()) {
		f["alarm"] = api.Time(next)
	}
	if podset.Isolated(c) { // pods from here would compete with those of the others
		f["isolated"] = "true"
	}
	return f
}

// misdated reports whether the next time comes from a clock that was far ahead.
func misdated(s schedule.Schedule, next, now time.Time) bool {
	return next.After(s.Next(now.Add(time.Hour)))
}
