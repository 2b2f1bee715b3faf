package job

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/schedule"
)

const loop = "job"

// FieldRun counts the runs that people have asked for.
const FieldRun = "lifecycle.run"

// FieldCancel lists the runs that people have canceled last.
const FieldCancel = "lifecycle.cancel"

// FieldPaused pauses the schedule.
const FieldPaused = "lifecycle.schedulePaused"

// PausedSince is the feature level that all machines need for [FieldPaused].
const PausedSince = level.Privacy

// FieldInherited is the revision of a fork's job that counts as run.
const FieldInherited = "lifecycle.inherited"

// fieldFailed is the time of the last failure of a run.
const fieldFailed = "status.loops." + loop + ".failed"

// fieldSucceeded has the [successes].
const fieldSucceeded = "status.loops." + loop + ".succeeded"

// The states of a run.
const (
	Queued    = "queued"
	Running   = "running"
	Succeeded = "succeeded"
	Failed    = "failed"
	Replaced  = "replaced"
)

// unused are the fields of pods that a job does not have.
var unused = []string{"spec.restart", "spec.maxRestarts", "spec.volumes", "spec.onLoss", "spec.bindsTo", pod.FieldSleep}

var table = api.Table{
	Name: "Job", Plural: "jobs", Namespaced: true, RunsToEnd: true, Aliases: []string{"cronjob", "cj"},
	Doc: "A Job runs pods to their end. Without a schedule, it runs when it is created, and when the spec of its pods changes. " +
		"The voters let each attempt start once, so it needs a majority of them. A run that has succeeded stays a success. " +
		"The pods of the last three runs are kept, with their logs. " +
		"All runs keep the digests of the first, until an update, or until a container gets another image or refresh.",
	Fields: slices.Concat([]api.Field(own), updateFields, podset.Fields(unused...), statusFields),
	Groups: append(podset.Groups(unused...), []api.Group{
		{Path: "spec", Doc: "The desired state, which people write: the spec of a pod, and when and how often it runs."},
		{Path: "lifecycle", Doc: "Requests that commands make."},
		{Path: update.Images, Doc: "The images that updates of the project have chosen, a map by container."},
		{Path: update.Images + ".*", Key: api.KeyName},
		{Path: update.State, Doc: "The progress of updates. An apply does not change it."},
		{Path: update.Original, Doc: "The images from before the first update, a map by container."},
		{Path: update.Original + ".*", Key: api.KeyName},
		{Path: "status", Doc: "The observed state."},
		{Path: "status.loops", Doc: "Further fields, by the loop that writes them."},
		{Path: "status.loops." + loop, Doc: "Further facts about the runs."},
		{Path: fieldSucceeded, Doc: "The latest successful runs, a map by the machine that has judged them."},
		{Path: fieldSucceeded + ".*", Key: api.KeyName},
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
	{Path: FieldPaused, Type: api.TypeBool, Since: PausedSince,
		Doc: "Whether the schedule starts no runs. No run makes up for those times. `peer stop` sets it, and `peer start` removes it."},
	{Path: FieldInherited, Type: api.TypeInt,
		Doc: "The revision whose run succeeds without a pod, since the data of a fork has its result. `peer fork` writes it."},
	fieldRestore,
}

// updateFields are not among the job's own fields, since a new image makes it run.
var updateFields = []api.Field{
	{Path: update.Images + ".*", Type: api.TypeString,
		Doc: "The container's image with the digest of its last update. An apply keeps it, " +
			"unless the container gets another image or refresh."},
	{Path: update.Original + ".*", Type: api.TypeString,
		Doc: "The image that the project ran before the container's first update. A rollback to that time gives it to the job."},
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
	{Path: fieldSucceeded + ".*", Type: api.TypeStrings, Owner: loop, Doc: "The names of up to 10 runs. They overrule status.runs."},
	fieldHalted,
}

func rules(_ *api.Catalog, f api.Fields, add api.Report) {
	add.IntRange(f, "spec.completions", 1, 100)
	add.IntRange(f, "spec.parallel", 1, 100)
	add.IntRange(f, "spec.retries", 0, 10)
	add.DurationRange(f, "spec.deadline", time.Second, 7*24*time.Hour)
	schedule.Check(f, "spec", add)
	update.Check(f, add)
	pod.CheckSpec(podSpec(f), add)
}
