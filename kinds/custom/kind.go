package custom

import "starling.dev/starling/api"

// LoopKinds checks whether custom kinds can be used as written.
const LoopKinds = "kinds"

var kindTable = api.Table{
	Name: "Kind", Plural: "kinds", Defines: api.DefinesKind, Aliases: []string{"customresourcedefinition", "crd"},
	Rules: kindRules, CheckName: checkKindName,
	Extend: func(c *api.Catalog, name string, f api.Fields) *api.Catalog {
		if k, ok := Define(c, name, f); ok {
			return c.With(k)
		}
		return c
	},
	Doc: "A Kind defines a custom kind: its fields, its rules, and the lifecycle that custom loops carry out for each " +
		"object. The Kind's name, in lower case letters and digits, names the kind: the Kind database defines `kind: Database`. " +
		"Its objects have a namespace and work with every command, as those of built-in kinds do. " +
		"A change of the Kind is refused if it would make an object invalid, or remove a step that has to be undone.",
	Fields: kindFields,
	Groups: kindGroups,
}

var kindFields = []api.Field{
	{Path: "spec.doc", Type: api.TypeString, Required: true,
		Doc: "Describes the kind in one or two sentences."},
	{Path: "spec.plural", Type: api.TypeString, Computed: "the name with an s",
		Doc: "The plural of the kind's name, as in `peer get databases`."},
	{Path: "spec.columns", Type: api.TypeStrings,
		Doc: "Additional columns of `peer get`, as paths of fields."},

	{Path: "spec.fields.*.type", Type: api.TypeString, Required: true,
		Enum: []string{string(api.TypeString), string(api.TypeInt), string(api.TypeBool), string(api.TypeStrings), string(api.TypeCPU), string(api.TypeBytes),
			string(api.TypeDuration), string(api.TypePort), string(api.TypeTime), string(api.TypeJSON)},
		Doc: "The type of the values."},
	{Path: "spec.fields.*.doc", Type: api.TypeString, Required: true,
		Doc: "Describes the field in one or two sentences. `peer explain` shows it."},
	{Path: "spec.fields.*.owner", Type: api.TypeString, Computed: "people below spec; the loop that the path names below status.loops",
		Doc: "Who writes the field: people, or a loop. The path determines the owner, so this can be left out."},
	{Path: "spec.fields.*.unit", Type: api.TypeString,
		Doc: "The unit of the values, for display."},
	{Path: "spec.fields.*.default", Type: api.TypeJSON,
		Doc: "The value if none is given. It is never stored, so a new default applies to every object that does not set the field."},
	{Path: "spec.fields.*.required", Type: api.TypeBool, Default: "false",
		Doc: "Whether the field must be set. In a map, that applies to each key."},
	{Path: "spec.fields.*.enum", Type: api.TypeStrings,
		Doc: "The permitted values of a string."},

	{Path: "spec.rules.*.check", Type: api.TypeString, Required: true,
		Doc: "A CEL expression that is true if the object is valid. It can use spec (with defaults), name and namespace. CPU values are thousandths of a core; durations and times have CEL's own types."},
	{Path: "spec.rules.*.message", Type: api.TypeString, Required: true,
		Doc: "The error message: what is wrong, and how to correct it."},
	{Path: "spec.rules.*.field", Type: api.TypeString, Computed: "the first field that the expression reads",
		Doc: "The field that the error is reported for."},

	{Path: "spec.steps.*.loop", Type: api.TypeString, Required: true,
		Doc: "The custom loop that runs the step: the name with which its program attaches. In the lifecycle the step is called LOOP:NAME."},
	{Path: "spec.steps.*.after", Type: api.TypeStrings,
		Doc: "Steps and targets that must have finished before this one begins, successfully or not."},
	{Path: "spec.steps.*.requires", Type: api.TypeStrings,
		Doc: "Steps and targets that must have succeeded before this one begins. For steps of the same Kind, the name is enough."},
	{Path: "spec.steps.*.reads", Type: api.TypeStrings,
		Doc: "The fields that the loop receives, including all fields below them. A change to any of them runs the step again. * stands for any key of a map."},
	{Path: "spec.steps.*.consults", Type: api.TypeStrings,
		Doc: "Kinds that can unblock the step: while it is blocked, it runs again when an object of one of these kinds changes."},
	{Path: "spec.steps.*.outputs", Type: api.TypeStrings,
		Doc: "The fields that the step writes, below status.loops.LOOP."},
	{Path: "spec.steps.*.claims", Type: api.TypeStrings,
		Doc: claimsDoc},
	{Path: "spec.steps.*.children", Type: api.TypeString,
		Doc: "The kind of the child objects that the step creates and owns."},
	{Path: "spec.steps.*.timeout", Type: api.TypeDuration, Default: `"1m"`,
		Doc: "The time limit for one attempt."},
	{Path: "spec.steps.*.every", Type: api.TypeDuration,
		Doc: "Runs the step again at this interval, even without a change; at least 1s."},
	{Path: "spec.steps.*.entries", Type: api.TypeInt, Computed: "60",
		Doc: "How many log entries the loop may write for one object in a burst, from 2 to 600. After that it may write one every 2 s. If steps of the same loop differ, the largest value counts."},
	{Path: "spec.steps.*.undo", Type: api.TypeBool, Default: "false",
		Doc: "Whether the loop is also called to undo the step when the object stops or is deleted."},

	{Path: "spec.targets.*.requires", Type: api.TypeStrings,
		Doc: "Steps and targets that must have succeeded for an object to be at the target."},
	{Path: "spec.targets.*.goal", Type: api.TypeBool, Default: "true",
		Doc: "Whether `peer switch` accepts the target."},
	{Path: "spec.targets.*.doc", Type: api.TypeString, Required: true,
		Doc: "Describes the state of an object at the target."},

	{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
		Doc: "The Kind's target."},

	{Path: "status.fits", Type: api.TypeBool, Owner: LoopKinds,
		Doc: "Whether the kind is in use. A kind that conflicts with another one is not used on any peer."},
}

var kindGroups = []api.Group{
	{Path: "spec", Doc: "The desired state, which people write."},
	{Path: "spec.fields", Doc: "The fields of the kind, by path. People write the fields below spec, a loop those below status.loops.LOOP."},
	{Path: "spec.fields.*", Key: fieldKey, Doc: "One field."},
	{Path: "spec.rules", Doc: "Rules for the whole object, by name. A spec that breaks a rule is refused. If a merge of concurrent edits breaks one, the last valid spec stays in force."},
	{Path: "spec.rules.*", Key: api.KeyName, Doc: "One rule."},
	{Path: "spec.steps", Doc: "The steps of the lifecycle, by name. A custom loop runs each one, on a peer chosen by consistent hashing."},
	{Path: "spec.steps.*", Key: api.KeyName, Doc: "One step."},
	{Path: "spec.targets", Doc: "Points of the lifecycle that an object can be switched to, by name. The target ready always exists; unless defined here, it requires every step."},
	{Path: "spec.targets.*", Key: api.KeyName, Doc: "One target."},
	{Path: "lifecycle", Doc: "The point of its lifecycle that the Kind should reach."},
	{Path: "status", Doc: "The observed state. Each loop writes its own fields."},
}

// fieldKey checks the keys of spec.fields.
var fieldKey = api.KeyRule{Name: "field", Check: checkFieldPath}
