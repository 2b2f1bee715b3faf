package deployment

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/kinds/service"
)

// LoopDeployment creates the pods of a Deployment.
const LoopDeployment = "deployment"

// Values of spec.rounding.
const (
	RoundNearest = "nearest"
	RoundUp      = "up"
	RoundDown    = "down"
)

// Share returns how many of a deployment's replicas run its newest revision.
func Share(replicas, percent int64, rounding string) int64 {
	hundredths := replicas * percent
	switch rounding {
	case RoundUp:
		return (hundredths + 99) / 100
	case RoundDown:
		return hundredths / 100
	}
	return (hundredths + 50) / 100
}

// Fields that say how far the newest revision is rolled out.
const (
	FieldPercent = "lifecycle.percent"
	FieldPaused  = "lifecycle.paused"
	FieldRetry   = "lifecycle.retry"
)

const (
	fieldOnErrors     = "spec.rollbackOnErrors"
	fieldShareVolumes = "spec.shareVolumes"

	groupLoop    = "status.loops." + LoopDeployment
	groupScale   = groupLoop + ".scale"
	groupVerdict = groupLoop + ".verdict"
)

var table = api.Table{
	Name: "Deployment", Plural: "deployments", Namespaced: true, Aliases: []string{"deploy", "replicaset", "rs"},
	Doc: "A Deployment keeps a number of equal pods. Its spec is that of a pod, with the number of pods and the bounds of a rollout. " +
		"A change rolls out to all pods, or to a percentage of them, which may stay as it is: `peer roll NAME 10%`. " +
		"Its name, NAME.NAMESPACE.svc.cluster, leads to its ready pods, at a stable address if they have ports. Each pod has a name as well: NAME-SLOT.NAME.",
	Fields: slices.Concat([]api.Field(own), []api.Field{fieldUpdated}, podset.Fields(), statusFields),
	Groups: slices.Concat(groups, updateGroups, podset.Groups()),

	Columns: []string{"status.ready", "status.replicas", "status.updated", "status.address"},

	Children: "Pod",
	Parent:   LoopDeployment,
	Rules:    rules,
	Moved:    moved(),
}

// moved says how older fields, and those of other systems, are written.
func moved() map[string]string {
	m := maps.Clone(pod.Moved)
	maps.Copy(m, map[string]string{
		"spec.next":        "write the fields of the pod directly below spec",
		"spec.previous":    "leave it out: the deployment's history has the previous revision",
		"spec.percentNext": "`peer roll NAME 10%` sets the percentage, which is lifecycle.percent",
		"spec.paused":      "`peer roll NAME pause` pauses a rollout, by lifecycle.paused",
		"spec.template":    "write the fields of the pod directly below spec",
		"spec.selector":    "leave it out: a deployment knows its pods",
		"spec.strategy":    "write spec.surge and spec.unavailable",
	})
	return m
}

var own = append(podset.Own{
	{Path: "spec.replicas", Type: api.TypeInt, Default: "1",
		Doc: "How many pods there are; 0 to 1000."},
	{Path: FieldReplicates, Type: api.TypeBool, Computed: "false", Since: level.Retention,
		Doc: "Whether a pod may begin with empty spec.volumes beside others, because the program replicates its data, or its pods need " +
			"none of each other's. Otherwise a second replica and spec.scaling are refused. It is not needed while the deployment has " +
			"several replicas, nor for replicas whose volumes exist."},
	service.AdmitField(),
	{Path: "spec.perMachine", Type: api.TypeBool, Computed: "false",
		Doc: "Whether there is one pod on each machine that has the labels of spec.require and is not drained. These pods have no surge."},
	{Path: "spec.rollback", Type: api.TypeDuration, Computed: "2m, or 0s for pods with volumes",
		Doc: "How long a pod of a new revision may fail before all pods return to the last revision that worked. Three crashes in a row " +
			"are enough, too. With 0s they never return, since an older program may damage newer data. A return needs a majority of the " +
			"voters, and works for nine failed revisions in a row. A revision has worked a minute after all pods were ready, or when " +
			"one of its configs or secrets changes in that minute."},
	{Path: fieldOnErrors, Type: api.TypeBool, Computed: "false",
		Doc: "Whether the pods also return if a new revision fails clearly more of the requests of sites than the previous one. " +
			"That takes at least 200 requests to each. A request fails with no answer, with a status from 500 except 501, or if its " +
			"visitor gives up after a second or more. Clearly more is at least one percentage point, twice the odds, and too many for " +
			"chance. Once the previous revision has no ready pod, only an outage counts: 90% fail, and successes fall to a tenth. " +
			"Paused rollouts and changes of only a config or secret are not judged. Requests that members pass to other machines don't " +
			"count."},
	{Path: fieldMin, Type: api.TypeInt, Computed: "1",
		Doc: "The least number of pods; at least 1."},
	{Path: fieldMax, Type: api.TypeInt,
		Doc: "The greatest number of pods. A namespace's quota counts this number."},
	{Path: fieldCPU, Type: api.TypeCPU,
		Doc: "The processor use that each pod should have, such as 500m. A pod's use adds no pods until it is ready and has run for " +
			"30s."},
	{Path: fieldRequests, Type: api.TypeInt,
		Doc: "The requests per second that each pod should get from sites. Those that a member passes to other machines add no pods."},
	{Path: fieldDownAfter, Type: api.TypeDuration, Computed: "5m",
		Doc: "How long the load must stay low before pods are removed; 10s to 1h."},
	{Path: "spec.scaling", Type: api.TypeString,
		Doc: "The loop whose status.loops.LOOP.replicas replaces spec.replicas, such as an autoscaler. Until it has written one, and when this field is removed, spec.replicas counts."},
	{Path: "spec.rounding", Type: api.TypeString, Default: `"nearest"`, Enum: []string{RoundNearest, RoundUp, RoundDown},
		Doc: "How the number of pods that run the newest revision is rounded; nearest rounds one half up."},
	{Path: fieldSurge, Type: api.TypeInt, Computed: "a quarter of the replicas, rounded up; 1 with volumes, new resources or new placement",
		Doc: "How many pods more than replicas there may be at any instant while pods change or move. These pods try a new revision " +
			"first. There are none if the pods have volumes, except with spec.shareVolumes. Nor are there any if a host port, the " +
			"machine's network or spec.apart calls for a spare machine, and there is none."},
	{Path: fieldShareVolumes, Type: api.TypeBool, Computed: "false",
		Doc: "Whether the additional pods of a rollout may mount the named volumes beside the old pods. Two revisions then use the " +
			"same files at once, which suits uploads, and damages a database. The volumes' machine needs room for the surge."},
	{Path: "spec.unavailable", Type: api.TypeInt, Default: "0",
		Doc: "How many fewer pods than replicas may be ready at any instant while pods change. " +
			"A restart in place counts. At least 1 if there can be no surge. " +
			"Without an additional pod, so many try a new revision first. If it is 0 and no additional pod fits, one that keeps failing does. " +
			"A move to another machine uses it only without a surge. If failing pods hold up a move for 2m, or for a longer spec.rollback, " +
			"one pod moves all the same."},

	{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady, api.TargetStopped},
		Doc: "The deployment's target. A stopped one has no pods."},
	{Path: "lifecycle.from", Type: api.TypeString,
		Doc: "The last target that the deployment reached. A cancelled switch returns to it. `peer switch` writes it."},
	{Path: "lifecycle.mode", Type: api.TypeString, Enum: api.SwitchModes,
		Doc: "Whether another switch may replace this one (replace, the default) or not (irreversible). `peer switch --mode` writes it."},
	{Path: "lifecycle.skip", Type: api.TypeStrings,
		Doc: "Steps that the switch skips. `peer switch --skip` writes it."},
	{Path: FieldPercent, Type: api.TypeInt, Default: "100",
		Doc: "How many of the pods run the newest revision, in percent. The others run the revision that was last rolled out to all " +
			"pods. Below 100, these pods get the revision even if no pod has proven it. " +
			"`peer roll` writes it. The next change of the pods' spec sets it to 100, unless that gives a percentage itself, or " +
			"begins the deployment's first rollout. It does not hold back new values of configs and secrets; a pause does."},
	{Path: FieldRetry, Type: api.TypeInt,
		Doc: "A number that `peer roll NAME retry` changes, so that a failed revision gets another trial."},
	{Path: FieldPaused, Type: api.TypeBool, Default: "false",
		Doc: "Whether pods keep the revision that they run. " +
			"Missing pods are still created, with the previous revision while other pods have an earlier one. `peer roll` writes it."},
	fieldRestore,
}, updateFields...)

var statusFields = []api.Field{
	fieldHalted,
	{Path: "status.replicas", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The desired number of pods: spec.replicas, or the number that spec.scale or the loop of spec.scaling sets."},
	{Path: groupScale + ".replicas", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The number of pods that spec.scale has set."},
	{Path: groupScale + ".from", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The number of pods before the last decision."},
	{Path: groupScale + ".at", Type: api.TypeTime, Owner: LoopDeployment,
		Doc: "When that was decided."},
	{Path: groupScale + ".figure", Type: api.TypeString, Owner: LoopDeployment,
		Doc: "The figure behind the decision."},
	{Path: groupScale + ".slots", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The number of slots in use. Pods beyond them were added by the other side of a partition, and are kept."},
	{Path: groupVerdict + ".at", Type: api.TypeTime, Owner: LoopDeployment,
		Doc: "When the revision was judged."},
	{Path: groupVerdict + ".reason", Type: api.TypeString, Owner: LoopDeployment,
		Doc: "The revision, and the figures by which it failed."},
	{Path: "status.ready", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The number of pods that serve, with whichever revision."},
	{Path: "status.updated", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "How many pods run the newest revision."},
	{Path: "status.newest", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The revision that changed the pods last."},
	{Path: "status.previous", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The revision that pods return to when a rollout is aborted."},
	{Path: "status.trial.id", Type: api.TypeString, Owner: LoopDeployment,
		Doc: "The identity of the trial."},
	{Path: "status.trial.complete", Type: api.TypeTime, Owner: LoopDeployment,
		Doc: "When all pods were ready with the newest revision."},
	{Path: "status.trial.slot", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The slot of a pod that fails."},
	{Path: "status.trial.deadline", Type: api.TypeTime, Owner: LoopDeployment,
		Doc: "When that pod must be ready."},
	{Path: "status.trial.failure", Type: api.TypeString, Owner: LoopDeployment,
		Doc: "Why the newest revision was rolled back."},
	{Path: "status.trial.passed", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The last earlier revision with which all pods were ready."},
	{Path: "status.trial.pins", Type: api.TypeStrings, Owner: LoopDeployment,
		Doc: "The versions of the configs that are on trial."},
	{Path: "status.trial.passedPins", Type: api.TypeStrings, Owner: LoopDeployment,
		Doc: "The last earlier versions with which all pods were ready."},
	{Path: "status.trial.workingPins", Type: api.TypeStrings, Owner: LoopDeployment,
		Doc: "The versions of the configs and secrets with which all pods last worked."},
	{Path: "status.trial.proven", Type: api.TypeBool, Owner: LoopDeployment,
		Doc: "Whether the revision has passed, and only the configs are on trial."},
	{Path: "status.trial.rejected", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The last revision that was rolled back."},
	{Path: groupLoop + ".next", Type: api.TypeStrings, Owner: LoopDeployment,
		Doc: "The pods that a rollout is about to change. Services use them only if no other pod is ready."},
	{Path: groupLoop + ".proofs", Type: api.TypeStrings, Owner: LoopDeployment,
		Doc: "Hashes of the specs and values that pods have proven. A pod proves them by passing each of their probes, and without a " +
			"readiness or startup probe by running for 1s, or 10s after a crash. Until then they reach only the pods of their trial, " +
			"and new pods with volumes, whose data may have seen them."},
	{Path: groupLoop + ".failed", Type: api.TypeTime, Owner: LoopDeployment,
		Doc: "When the trial of the newest revision failed."},
	{Path: "status.address", Type: api.TypeString, Owner: service.LoopAddress,
		Doc: "The deployment's random IPv6 address, which leads to its ready pods. It never changes."},
	{Path: "status.slots.*.pod", Type: api.TypeString, Owner: LoopDeployment,
		Doc: "The name of the slot's pod."},
	{Path: "status.slots.*.wanted", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The revision that the pod should run."},
	{Path: "status.slots.*.running", Type: api.TypeInt, Owner: LoopDeployment,
		Doc: "The revision that the pod runs; absent until it runs one."},
	{Path: "status.slots.*.ready", Type: api.TypeBool, Owner: LoopDeployment,
		Doc: "Whether the pod serves."},
}

var groups = []api.Group{
	{Path: "spec", Doc: "The desired state, which people write: the spec of a pod, the number of pods and the limits of a rollout."},
	{Path: "spec.scale", Doc: "Makes the number of pods follow the load, in place of replicas. It needs max, and cpu or requests. The " +
		"load is the mean of all pods over 15s, and may differ from the target by 10%. Idle far pods can hide an overloaded near one, " +
		"so give each place its own deployment. No pod is removed without a majority, while none is ready, or while a machine with " +
		"figures is silent; for requests, that is any machine."},
	{Path: "lifecycle", Doc: "The point of its lifecycle that the deployment should reach, and how far its newest revision is rolled out."},
	{Path: "status", Doc: "The observed state. Each loop writes its own fields."},
	{Path: "status.loops", Doc: "Further fields, by the loop that writes them."},
	{Path: groupLoop, Doc: "The decisions that follow from measurements."},
	{Path: groupScale, Doc: "The last decision by spec.scale."},
	{Path: groupVerdict, Doc: "The last revision that spec.rollbackOnErrors has rolled back."},
	{Path: "status.trial", Doc: "How the newest revision does. It can be rolled back until a minute after all pods were ready."},
	{Path: "status.slots", Doc: "The first 32 pods, a map by slot. Slots beyond the replicas are the surge."},
	{Path: "status.slots.*", Key: api.KeyName, Doc: "One pod."},
}

// MaxReplicas is the maximum number of pods of a deployment.
const MaxReplicas = 1000

func rules(c *api.Catalog, f api.Fields, add api.Report) {
	add.IntRange(f, "spec.replicas", 0, MaxReplicas)
	add.IntRange(f, "spec.surge", 0, MaxReplicas)
	add.IntRange(f, "spec.unavailable", 0, MaxReplicas)
	add.IntRange(f, FieldPercent, 0, 100)
	service.CheckAdmit(f, add)
	if loop := f.String("spec.scaling"); f.Has("spec.scaling") {
		if err := api.CheckName(loop); err != nil {
			add("spec.scaling", "%v", err)
		} else if c.HasLoop(loop) {
			add("spec.scaling", "%q is a built-in loop, which can't scale", loop)
		}
	}
	if f["spec.surge"] == "0" && (f["spec.unavailable"] == "0" || !f.Has("spec.unavailable")) {
		add("spec.surge", "surge and unavailable are both 0, so pods could never be updated; increase one of them")
	}
	add.DurationRange(f, "spec.rollback", 0, 24*time.Hour)
	if f.Bool("spec.perMachine") && (cmp.Or(f["spec.replicas"], "1") != "1" || f.Has("spec.scaling")) {
		add("spec.perMachine", "the machines determine the number of pods; leave out replicas and scaling")
	}
	if f.Bool("spec.perMachine") && pod.HasVolumes(f) {
		add("spec.perMachine", "these pods can't follow a volume; mount a directory with machine: /PATH")
	}
	if f.Bool(fieldShareVolumes) && len(f.Keys("spec.volumes")) > 0 {
		add(fieldShareVolumes, "each pod has its own spec.volumes, which would be empty in an additional pod; mount a Volume by its name")
	}
	checkScale(f, add)
	checkUpdate(f, add)
	if f.Bool(fieldOnErrors) && patience(fields.DeploymentSpec(f)) == 0 {
		add(fieldOnErrors, "these pods never return, because spec.rollback is 0s, which is also the default with volumes; set rollback: 2m")
	}
	pod.CheckSpec(f, add)
}
