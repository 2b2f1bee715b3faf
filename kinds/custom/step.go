package custom

import (
	"time"

	"starling.dev/starling/api"
)

// LoopSteps checks whether the steps of custom loops fit into their lifecycles.
const LoopSteps = "steps"

// Values of spec.existing.
const (
	ExistingNow     = "now"
	ExistingNextRun = "next-run"
)

// Values of spec.where.
const (
	WhereMachine  = "machine"
	WhereExecutor = "executor"
)

var stepTable = api.Table{
	Name: "Step", Plural: "steps", Defines: api.DefinesStep, Rules: stepRules,
	Doc: "A Step adds a step of a custom loop to the lifecycle of every object of a kind, without editing these objects. " +
		"The loop is a program that attaches to the peer of each machine. In the lifecycle its step is called LOOP:NAME. " +
		"A Step is refused if it reads an unknown field, writes another loop's, or closes a cycle. " +
		"Deleting it deletes its children and, with spec.undo, undoes it for every object.",
	Fields: []api.Field{
		{Path: "spec.kind", Type: api.TypeString, Required: true,
			Doc: "The kind whose lifecycle gets the step."},
		{Path: "spec.loop", Type: api.TypeString, Required: true,
			Doc: "The custom loop that runs the step: the name with which its program attaches."},
		{Path: "spec.step", Type: api.TypeString, Computed: "the name of the Step",
			Doc: "The name of the step within its loop."},
		{Path: "spec.after", Type: api.TypeStrings,
			Doc: "Steps and targets that must have finished before this one begins, successfully or not."},
		{Path: "spec.before", Type: api.TypeStrings,
			Doc: "Steps and targets that begin only after this one has finished, successfully or not."},
		{Path: "spec.requires", Type: api.TypeStrings,
			Doc: "Steps and targets that must have succeeded before this one begins."},
		{Path: "spec.requiredBy", Type: api.TypeStrings,
			Doc: "Steps and targets that begin only after this one has succeeded."},
		{Path: "spec.wants", Type: api.TypeStrings,
			Doc: "Steps and targets that run first, but whose failure does not block this one."},
		{Path: "spec.wantedBy", Type: api.TypeStrings,
			Doc: "Steps and targets that wait for this one, but are not blocked by its failure."},
		{Path: "spec.reads", Type: api.TypeStrings,
			Doc: "The fields that the loop receives, including all fields below them. A change to any of them runs the step again. * stands for any key of a map."},
		{Path: "spec.consults", Type: api.TypeStrings,
			Doc: "Kinds that can unblock the step: while it is blocked, it runs again when an object of one of these kinds changes."},
		{Path: "spec.outputs", Type: api.TypeStrings,
			Doc: "The fields that the step writes, below status.loops.LOOP."},
		{Path: "spec.claims", Type: api.TypeStrings,
			Doc: claimsDoc},
		{Path: "spec.children", Type: api.TypeString,
			Doc: "The kind of the child objects that the step creates and owns."},
		{Path: "spec.timeout", Type: api.TypeDuration, Default: `"1m"`,
			Doc: "The time limit for one attempt."},
		{Path: "spec.every", Type: api.TypeDuration,
			Doc: "Runs the step again at this interval, even without a change, so that it can check external state; at least 1s. An unchanged result writes nothing to the log."},
		{Path: "spec.entries", Type: api.TypeInt, Computed: "60",
			Doc: "How many log entries the loop may write for one object in a burst, from 2 to 600. After that it may write one every 2 s. If Steps of the same loop and kind differ, the largest value counts."},
		{Path: "spec.by", Type: api.TypeStrings,
			Doc: "Authors whose edits run the step, as in user:alice, 'user:*' or loop:deployment; by default, all authors. The loop receives the spec as one of them last wrote it and never sees later edits by others. Objects that none of them has edited are skipped."},
		{Path: "spec.notBy", Type: api.TypeStrings,
			Doc: "Authors whose edits don't run the step, even if spec.by includes them."},
		{Path: "spec.undo", Type: api.TypeBool, Default: "false",
			Doc: "Whether the loop is also called to undo the step when the object stops or is deleted."},
		{Path: "spec.where", Type: api.TypeString, Computed: "machine for pods and machines, executor for the others", Enum: []string{WhereMachine, WhereExecutor},
			Doc: "Which peer runs the step: the one on the object's machine, or one that consistent hashing chooses (executor)."},
		{Path: "spec.existing", Type: api.TypeString, Default: `"next-run"`, Enum: []string{ExistingNow, ExistingNextRun},
			Doc: "When existing objects run the step: now, or when their spec next changes."},

		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
			Doc: "The Step's target."},

		{Path: "status.fits", Type: api.TypeBool, Owner: LoopSteps,
			Doc: "Whether the step is part of the lifecycle. A step that conflicts with an older one is not used on any peer."},
	},
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the Step should reach."},
		{Path: "status", Doc: "The observed state. Each loop writes its own fields."},
	},
}

// stepRules checks what the table of Step can't express.
func stepRules(c *api.Catalog, f api.Fields, add api.Report) {
	if err := api.CheckName(f.String("spec.step")); f.Has("spec.step") && err != nil {
		add("spec.step", "%v", err)
	}
	kind := f.String("spec.kind")
	if k, _ := c.KindByName(kind); f.String("spec.where") == WhereMachine && !k.OnMachine {
		add("spec.where", "a %s has no machine; write executor, or leave it out", kind)
	}
	for _, path := range []string{"spec.by", "spec.notBy"} {
		for _, pattern := range f.Strings(path) {
			if err := (api.Authors{By: []string{pattern}}).Check(); err != nil {
				add(path, "%v", err)
			}
		}
	}
	loopRules(c, f, "spec", kind, add)
}

// The limits of a loop's entry budget. One run writes two entries, and each goes to the disk of
// every machine.
const minEntries, maxEntries = 2, 600

// StepSpec is the declaration of a custom loop's step in a Step or a Kind.
type StepSpec struct {
	Kind, Loop, Step     string
	After, Before        []string
	Wants, WantedBy      []string
	Requires, RequiredBy []string
	Reads, Consults      []string
	Outputs, Claims      []string
	Children             string
	Timeout, Every       time.Duration
	Entries              int64
	Authors              api.Authors
	Undo                 bool
	Where                string
	Existing             string
}

// decodeStep decodes the effective fields of a step below a path.
func decodeStep(f api.Fields, at string) StepSpec {
	return StepSpec{
		Kind: f.String(at + ".kind"), Loop: f.String(at + ".loop"), Step: f.String(at + ".step"),
		After: f.Strings(at + ".after"), Before: f.Strings(at + ".before"),
		Wants: f.Strings(at + ".wants"), WantedBy: f.Strings(at + ".wantedBy"),
		Requires: f.Strings(at + ".requires"), RequiredBy: f.Strings(at + ".requiredBy"),
		Reads: f.Strings(at + ".reads"), Consults: f.Strings(at + ".consults"), Children: f.String(at + ".children"),
		Outputs: f.Strings(at + ".outputs"), Claims: f.Strings(at + ".claims"),
		Timeout: f.Duration(at + ".timeout"), Every: f.Duration(at + ".every"), Undo: f.Bool(at + ".undo"),
		Entries: f.Int(at + ".entries"), Authors: api.Authors{By: f.Strings(at + ".by"), NotBy: f.Strings(at + ".notBy")},
		Where: f.String(at + ".where"), Existing: f.String(at + ".existing"),
	}
}

const claimsDoc = "External resources that only this loop may change. With pool:10.0.0.0/24, no other loop can claim that pool or a part " +
	"of it. If two claims clash, the newer one is not used."
