package namespace

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// Kind returns the kind Namespace. It has no steps.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table:     table,
		Targets:   []lifecycle.Target{{Name: api.TargetReady, Goal: true, Doc: "The limits apply."}},
		Explainer: explainer(),
	}
}

const kindName = selector.NamespaceKind

// Of returns the namespace that an object is in, or that a Namespace is for.
func Of(key api.Key) string {
	if key.Kind == kindName {
		return key.Name
	}
	return key.Namespace
}

// Key returns the key of a namespace's object.
func Key(name string) api.Key { return api.Key{Kind: kindName, Name: name} }

var table = api.Table{
	Name: kindName, Plural: "namespaces", Level: 2, Rules: rules,
	Aliases: []string{"ns"},
	Columns: []string{"spec.quota.cpu", "spec.quota.memory", "spec.quota.disk", "spec.quota.pods"},
	Doc: "A Namespace sets limits for the objects in the namespace of its name. A namespace exists without one, as soon as an " +
		"object names it. Deleting a Namespace removes only the limits.",
	Fields: slices.Concat([]api.Field{
		{Path: "spec.quota.cpu", Type: api.TypeCPU,
			Doc: "The cores that all pods together may have as limits. Each container then needs resources.cpu."},
		{Path: "spec.quota.memory", Type: api.TypeBytes,
			Doc: "The memory that all pods together may have as limits. Each container then needs resources.memory."},
		{Path: "spec.quota.disk", Type: api.TypeBytes,
			Doc: "The total size of the volumes and their copies. Each volume then needs a size. " +
				"Snapshots and deleted volumes don't count."},
		{Path: "spec.quota.pods", Type: api.TypeInt,
			Doc: "The number of pods."},
		{Path: "spec.defaults.cpu", Type: api.TypeCPU,
			Doc: "The resources.cpu of a container that is applied without one."},
		{Path: "spec.defaults.memory", Type: api.TypeBytes,
			Doc: "The resources.memory of a container that is applied without one."},
		{Path: selector.FieldRequire + ".*", Type: api.TypeString,
			Doc: "The value that this label of the machine must have."},
		{Path: selector.FieldManagersOnly, Type: api.TypeBool,
			Doc: "Rules out the machines with the rank member."},

		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
			Doc: "The namespace's target."},
	}, forkFields),
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: "spec.quota", Doc: "The most that the namespace's specs may ask for. A change that would exceed it is refused. " +
			"Limits count, not reservations, also while a workload is stopped. A deployment counts its replicas or scale.max " +
			"without the surge, and an earlier revision's higher limits while its pods run. A job counts the pods that run at once, " +
			"also between runs. The return from a failed or unfinished rollout may exceed the quota, up to the usage before it."},
		{Path: "spec.defaults", Doc: "Limits that are written into a container's spec when it is applied. " +
			"A new default reaches a workload with its next apply, which restarts its containers."},
		{Path: selector.Field, Doc: "The machines that may have the namespace's pods, volumes and copies. By default, all may. " +
			"Members that it rules out don't get the namespace's secrets, and don't serve its sites. They erase the secrets once " +
			"they hear of the rule, but running containers keep their values. Pods and volumes leave a machine that is ruled out as " +
			"in a drain, and stay while no allowed one fits. The machine deletes its copy of a volume about ten minutes later, but " +
			"keeps data that was set aside. A manager that reaches no other manager hands out secrets by the last rule that it " +
			"knows."},
		{Path: selector.FieldRequire, Doc: "Labels that a machine must have. The label node.hostname is a machine's name."},
		{Path: selector.FieldRequire + ".*", Key: api.KeyLabel},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the namespace should reach."},
		forkGroup,
	},
}

func rules(_ *api.Catalog, f api.Fields, add api.Report) {
	if f.Int("spec.quota.pods") < 0 {
		add("spec.quota.pods", "the minimum is 0")
	}
	pod.CheckResources(f, "spec.defaults", add)

	for _, r := range resources {
		path := "spec.defaults." + r.name
		if quota, limited := r.quota(f); limited && quota > 0 && float64(r.read(f, path)) > quota {
			add(path, "it is more than the whole quota of %s", r.text(quota))
		}
	}
}

// WithDefaults returns a workload's fields with the namespace's defaults for the containers that lack a limit. It changes neither
// argument.
func WithDefaults(namespace, workload api.Fields) api.Fields {
	workload = workload.Clone()
	for _, container := range workload.Keys("spec.containers") {
		for name, value := range namespace.Sub("spec.defaults") {
			if path := resourcesOf(container) + name; !workload.Has(path) {
				workload[path] = value
			}
		}
	}
	return workload
}

func resourcesOf(container string) string {
	return api.Child("spec.containers", container) + ".resources."
}
