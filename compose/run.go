package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
)

// RunOptions describes a one-off command.
type RunOptions struct {
	Service string
	// Container names another container of the service's pod. Optional.
	Container string
	// NoDeps starts no dependencies, and NoVolumes mounts no volumes. Pull looks up the tag of the image again.
	NoDeps, NoVolumes, Pull bool
}

// Run is the plan of a one-off command. It changes no deployed service, no stored value, no site and no inventory.
type Run struct {
	// Workload is that of the service, and need not exist. Spec has the fields of its pods, and Container names the one to run.
	Workload  api.Key
	Spec      api.Fields
	Container string
	// HasEntrypoint is false if the service has an empty one. The words of a command then replace the whole program.
	HasEntrypoint bool
	// Objects creates the volumes that the container lacks, and the secrets that only this command gets.
	Objects []*apiv1.Edit

	// Edits come first. They create the missing dependencies with all that these need, and start the stopped ones.
	Edits []*apiv1.Edit
	// Required lists the workloads that must become ready. Wanted lists those that were started, and only have to run.
	Required, Wanted []api.Key

	// Omitted and Notes are those of [Project].
	Omitted, Notes []string
	// builds has the project's builds, by the name that stands for the result in the specs.
	builds map[string]Build
}

// ReadRun reads the files, and plans a one-off command. It needs o.Cluster, and leaves the builds to [Run.Build]. It reads all selected
// services, since the others decide which paths are volumes.
func ReadRun(ctx context.Context, o Options, wanted RunOptions) (*Run, error) {
	run := &Run{builds: map[string]Build{}}
	o.run, o.Build = wanted.Service, run.deferBuild
	p, err := Read(ctx, o)
	if err != nil {
		return nil, err
	}
	target, isKnown := p.Services[wanted.Service]
	if !isKnown {
		names := slices.Sorted(maps.Keys(p.Services))
		return nil, fmt.Errorf("the files have no service %q%s", wanted.Service, api.DidYouMean(wanted.Service, names))
	}

	run.Notes = slices.Clone(p.Notes) // the later ones are about an apply
	if _, err := p.Track(ctx, o.Cluster, false); err != nil {
		return nil, err
	}
	r := &runPlanner{Run: run, options: wanted, project: p, cluster: o.Cluster, target: target, variables: api.Fields{}}
	for _, stage := range []func(context.Context) error{
		r.readDeployed,      // What exists?
		r.findDependencies,  // Which workloads are missing, stopped, or not ready?
		r.addDependencies,   // What do the missing ones need?
		r.describeContainer, // What does the command get, and where from?
		r.addNetwork,        // Which Services and Allows are missing for them all?
		r.addVariables,      // Which values must a later deploy find?
	} {
		if err := stage(ctx); err != nil {
			return nil, err
		}
	}
	run.Omitted = r.omitted()
	return run, nil
}

// dropProfiles selects a service of the loader's model, and the services that it requires.
func dropProfiles(services map[string]any, dependencies map[string]types.DependsOnConfig, name string) {
	seen := map[string]bool{}
	for queue := []string{name}; len(queue) > 0; queue = queue[1:] {
		settings, _ := services[queue[0]].(map[string]any)
		delete(settings, "profiles")
		for other, on := range dependencies[queue[0]] {
			if on.Required && !seen[other] {
				seen[other] = true
				queue = append(queue, other)
			}
		}
	}
}

// deferBuild records a build, and returns a name for its result. That has a digest, so it matches no deployed image.
func (r *Run) deferBuild(_ context.Context, b Build) (string, error) {
	name := fmt.Sprintf("%s@sha256:%064d", b.Image, len(r.builds))
	r.builds[name] = b
	return name, nil
}

// Build builds the images of the command and of its dependencies. The function is that of [Options.Build].
func (r *Run) Build(ctx context.Context, build func(context.Context, Build) (string, error)) (err error) {
	uses := []imageUse{{fields: r.Spec, path: api.Child("spec.containers", r.Container) + ".image"}}
	for _, e := range r.Edits {
		fields := api.Fields(e.GetFields())
		for _, container := range fields.Keys("spec.containers") {
			uses = append(uses, imageUse{fields: fields, path: api.Child("spec.containers", container) + ".image"})
		}
	}

	built := map[string]string{}
	for _, use := range uses {
		name := use.fields.String(use.path)
		b, isBuild := r.builds[name]
		if !isBuild {
			continue
		}
		if built[name] == "" {
			if built[name], err = build(ctx, b); err != nil {
				return err
			}
		}
		use.fields[use.path] = api.Str(built[name])
	}
	return nil
}

// runPlanner makes a [Run].
type runPlanner struct {
	*Run
	options RunOptions
	project *Project
	cluster Store
	target  Service

	// deployed is the result of [deployedIn].
	deployed map[api.Key]*apiv1.Object
	// missing lists the dependencies that get created, or that earlier runs have created.
	missing []api.Key
	// variables has the fields that the project's secret lacks.
	variables api.Fields
}

func (r *runPlanner) readDeployed(ctx context.Context) (err error) {
	r.deployed, err = deployedIn(ctx, r.cluster, r.project.Namespace)
	return err
}

// deployedIn returns the objects of a namespace, without those of parents and those that go with a one-off command.
func deployedIn(ctx context.Context, c Cluster, namespace string) (map[api.Key]*apiv1.Object, error) {
	got, err := c.Get(ctx, &apiv1.GetRequest{Namespace: namespace})
	deployed := map[api.Key]*apiv1.Object{}
	for _, o := range got.GetObjects() {
		if !o.GetDeleting() && client.ParentID(o) == "" && !pod.IsOneOff(o.GetFields()) {
			deployed[client.KeyOf(o.GetKey())] = o
		}
	}
	return deployed, err
}

// deployedWorkloads returns the keys of the deployed objects that have containers, sorted.
func (r *runPlanner) deployedWorkloads() (keys []api.Key) {
	for key := range r.deployed {
		if kinds.Catalog().Table(key.Kind).IsWorkload() {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, api.Key.Compare)
	return keys
}

// create adds the edit that creates an object of the project, unless it exists or is planned.
func (r *runPlanner) create(edits *[]*apiv1.Edit, key api.Key) {
	isPlanned := func(e *apiv1.Edit) bool { return client.KeyOf(e.GetKey()) == key }
	fields := r.project.Objects[key]
	if fields != nil && r.deployed[key] == nil && !slices.ContainsFunc(slices.Concat(r.Edits, r.Objects), isPlanned) {
		*edits = append(*edits, creation(key, fields))
	}
}

// write adds the edit that creates or replaces an object of a dependency, unless that is planned.
func (r *runPlanner) write(key api.Key) {
	if slices.ContainsFunc(r.Edits, func(e *apiv1.Edit) bool { return client.KeyOf(e.GetKey()) == key }) {
		return
	}

	edit := creation(key, r.project.Objects[key])
	if old := r.deployed[key]; old != nil {
		edit.Seen = api.Seen(old.GetId(), old.GetRev())
	}
	r.Edits = append(r.Edits, edit)
}

// creation returns an edit that fails as overtaken if the object exists.
func creation(key api.Key, fields api.Fields) *apiv1.Edit {
	return &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: client.KeyTo(key), Fields: fields, Seen: api.SeenNone}
}

// describeContainer makes the spec of the command's pod.
func (r *runPlanner) describeContainer(ctx context.Context) error {
	own := strings.TrimPrefix(r.target.Container, "spec.containers.")
	r.Workload, r.Container = r.target.Workload, cmp.Or(r.options.Container, own)
	r.HasEntrypoint = !r.target.clearsEntrypoint || r.Container != own

	r.Spec = api.Fields{}
	for path, value := range r.project.Objects[r.Workload] {
		if _, isOfPods := kinds.Catalog().FieldOf("Pod", path); isOfPods {
			r.Spec[path] = value
		}
	}
	r.dropInitContainers()

	at := api.Child("spec.containers", r.Container)
	if r.options.Pull && r.Spec.Has(at+".image") && !strings.Contains(r.Spec.String(at+".image"), "@") {
		r.Spec[at+".refresh"] = api.Time(time.Now())
	}
	for _, name := range r.Spec.Keys(at + ".mounts") {
		if err := r.provideMount(ctx, api.Child(at+".mounts", name), name); err != nil {
			return err
		}
	}
	r.provideVariables(at)
	return nil
}

// dropInitContainers removes the service's own pre_start hooks from the spec. A guest has none.
func (r *runPlanner) dropInitContainers() {
	if r.target.Container+"." != app {
		return
	}
	for _, name := range without(r.Spec.Keys("spec.containers"), append(serviceContainers(r.Spec), r.Container)) {
		maps.DeleteFunc(r.Spec, func(path, _ string) bool { return api.Below(path, api.Child("spec.containers", name)) })
	}
}

// omitted returns the lines about the services that the run starts.
func (r *runPlanner) omitted() (lines []string) {
	for name, s := range r.project.Services {
		if name != r.options.Service && !slices.Contains(r.missing, s.Workload) {
			continue
		}
		for _, line := range r.project.Omitted {
			if strings.HasPrefix(line, "services."+name+".") || strings.HasPrefix(line, "services."+name+":") {
				lines = append(lines, line)
			}
		}
	}
	return unique(lines)
}
