package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	netservice "starling.dev/starling/netstack/service"
)

// This file plans the start of the dependencies of a one-off command, and finds them again.

// withoutDependencies is the remedy for a dependency that a run can't start.
const withoutDependencies = "run `peer deploy` first, or add --no-deps"

// findDependencies walks the dependencies of the service. A deployed one has those of its deployed spec, too. As in Docker, the
// service's own pre_start hooks don't run. They have no dependencies beside those of the service.
func (r *runPlanner) findDependencies(ctx context.Context) error {
	if r.options.NoDeps {
		return nil
	}

	var direct []api.Key
	for _, name := range r.target.DependsOn {
		if other, isSelected := r.project.Services[name]; isSelected && other.preStartOf != r.options.Service {
			direct = append(direct, other.Workload)
		}
	}

	ready := awaitedReady(r.project.Objects[r.target.Workload])
	seen := map[api.Key]bool{r.target.Workload: true}
	for queue := direct; len(queue) > 0; queue = queue[1:] {
		key := queue[0]
		if seen[key] {
			continue
		}
		seen[key] = true
		queue = slices.Concat(queue, requiredBy(r.project.Objects[key]), requiredBy(r.deployed[key].GetFields()))

		isStarted, err := r.start(ctx, key)
		if err != nil {
			return err
		}

		switch mustBeReady := slices.Contains(ready, key.String()); {
		case isStarted && !mustBeReady && slices.Contains(direct, key):
			r.Wanted = append(r.Wanted, key)
		case isStarted, mustBeReady && !isUp(r.deployed[key]):
			r.Required = append(r.Required, key)
		}
	}
	return nil
}

// requiredBy returns the objects that a spec waits for.
func requiredBy(f api.Fields) (keys []api.Key) {
	for _, text := range pod.Required(f) {
		if key, err := kinds.Catalog().ParseKey(text); err == nil { // the spec is valid
			keys = append(keys, key)
		}
	}
	return keys
}

// start plans the start of a workload, and reports whether it needs one. One that only earlier runs have written follows the files.
func (r *runPlanner) start(ctx context.Context, key api.Key) (bool, error) {
	old, wanted := api.Fields(r.deployed[key].GetFields()), r.project.Objects[key]
	if old.String("lifecycle.target") == api.TargetStopped {
		to := &apiv1.SwitchTo{Target: api.TargetReady}
		r.Edits = append(r.Edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_SWITCH, Key: client.KeyTo(key), SwitchTo: to})
		return true, nil
	}
	if wanted == nil {
		return false, nil
	}

	isOurs, err := r.belongsToRuns(ctx, key)
	switch {
	case err != nil:
		return false, err
	case isOurs:
		r.missing = append(r.missing, key)
	case kinds.Catalog().Table(key.Kind).RunsToEnd:
		return false, r.checkJob(key, old, wanted)
	}
	return isOurs, nil
}

// belongsToRuns reports whether a workload is missing, or was created by a run and is part of no deploy since.
func (r *runPlanner) belongsToRuns(ctx context.Context, key api.Key) (bool, error) {
	if r.deployed[key] == nil {
		return true, nil
	}

	list := api.Fields(r.deployed[config.Key(key.Namespace, inventory)].GetFields())
	history, hasHistory := r.cluster.(Historian)
	if !hasHistory || slices.Contains(strings.Fields(list.String(inventoryField)), lineOf(key)) {
		return false, nil
	}
	return wasCreatedByRun(ctx, history, key)
}

// checkJob fails if the files give a deployed job other work than it has done, since the command would find the results of the old one.
// A build can't be compared: on another computer, the same files give another digest.
func (r *runPlanner) checkJob(key api.Key, deployed, wanted api.Fields) error {
	work := []string{filesLabel, "spec.containers.*.image", "spec.containers.*.command", "spec.containers.*.args", "spec.containers.*.env.*"}
	for _, path := range slices.Concat(wanted.Paths(), deployed.Paths()) {
		isWork := slices.ContainsFunc(work, func(pattern string) bool { return api.Match(pattern, path) })
		_, isBuilt := r.builds[wanted.String(path)]

		switch {
		case !isWork || deployed[path] == wanted[path]:
		case isBuilt:
			r.Notes = unique(append(r.Notes, fmt.Sprintf("%s has run with its deployed image; `peer deploy` runs it with a new build", key)))
		default:
			return fmt.Errorf("the command depends on %s, which has changed in %s, and a run repeats no deployed job; %s",
				key, path, withoutDependencies)
		}
	}
	return nil
}

// isUp reports whether a deployment has a ready pod, or a job has succeeded.
func isUp(o *apiv1.Object) bool {
	status := api.Fields(o.GetStatus())
	return status.Int("status.ready") > 0 || status.String("status.last") == job.Succeeded
}

// addDependencies creates the missing workloads, with their volumes and values.
func (r *runPlanner) addDependencies(ctx context.Context) error {
	for _, key := range r.missing {
		if former, found := r.formerWorkload(key); found {
			return fmt.Errorf("%s would run beside %s, which it replaces; %s", key, former, withoutDependencies)
		}
		if err := r.storeValues(ctx, key); err != nil {
			return err
		}

		for _, need := range pod.Volumes(key, r.project.Objects[key]) {
			r.create(&r.Edits, need.Key)
		}
		r.write(key)
	}
	return nil
}

// formerWorkload returns a deployed workload that has left the files, and has the service or a volume of a new one.
func (r *runPlanner) formerWorkload(key api.Key) (api.Key, bool) {
	p := r.project
	for _, other := range r.deployedWorkloads() {
		if p.Objects[other] != nil || slices.Contains(p.dormant, other) {
			continue
		}
		if other == otherWorkload(key) || p.superseded[other] == key {
			return other, true
		}
		for _, need := range pod.Volumes(key, p.Objects[key]) {
			if r.keepsMounted(other, need.Key) {
				return other, true
			}
		}
	}
	return api.Key{}, false
}

// keepsMounted reports whether a deployed workload mounts a volume, and is no job.
func (r *runPlanner) keepsMounted(workload, volume api.Key) bool {
	for _, need := range pod.Volumes(workload, r.deployed[workload].GetFields()) {
		if need.Key == volume {
			return !kinds.Catalog().Table(workload.Kind).RunsToEnd
		}
	}
	return false
}

// addNetwork creates the Services and Allows of the missing dependencies, and the Allow that keeps the command from the outside. It
// leaves out those that would select a deployed workload.
func (r *runPlanner) addNetwork(context.Context) error {
	var created, deployed []api.Fields
	for _, key := range r.missing {
		created = append(created, r.project.Objects[key])
	}
	for _, key := range r.deployedWorkloads() {
		if !slices.Contains(r.missing, key) {
			deployed = append(deployed, r.deployed[key].GetFields())
		}
	}

	for _, key := range r.project.Keys() {
		f := r.project.Objects[key]
		selects := func(specs []api.Fields, paths ...string) bool {
			return slices.ContainsFunc(paths, func(path string) bool { return selectsAny(f.Map(path), specs) })
		}

		all := []string{"spec.select", "spec.from.labels", "spec.to.labels"}
		confinesCommand := f.Has("spec.to.outside") && selects([]api.Fields{r.Spec}, "spec.from.labels")
		isNeeded := confinesCommand || selects(created, all...)
		if key.Namespace == r.project.Namespace && isNeeded && !selects(deployed, all...) {
			r.create(&r.Edits, key)
		}
	}
	return nil
}

// selectsAny reports whether some labels select the pods of one of some specs. No labels select none.
func selectsAny(labels map[string]string, specs []api.Fields) bool {
	return len(labels) > 0 && slices.ContainsFunc(specs, func(f api.Fields) bool { return netservice.Match(labels, f.Map("spec.labels")) })
}

// Historian is a cluster that also lists the changes of objects.
type Historian interface {
	Cluster
	History(context.Context, *apiv1.HistoryRequest) (*apiv1.HistoryResponse, error)
}

// StartedByRuns returns the objects that one-off commands have created, and that may be in no inventory. It leaves out the same
// objects as [Project.Applied], and the known ones.
func (p *Project) StartedByRuns(ctx context.Context, c Historian, known []api.Key) (keys []api.Key, err error) {
	deployed, err := deployedIn(ctx, c, p.Namespace)
	if err != nil {
		return nil, err
	}

	for _, key := range slices.SortedFunc(maps.Keys(deployed), api.Key.Compare) {
		if holdsData(key) || slices.Contains(p.spared, key) || slices.Contains(known, key) {
			continue
		}
		created, err := wasCreatedByRun(ctx, c, key)
		if err != nil {
			return nil, err
		}
		if created {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func wasCreatedByRun(ctx context.Context, c Historian, key api.Key) (bool, error) {
	got, err := c.History(ctx, &apiv1.HistoryRequest{Key: client.KeyTo(key)})
	return slices.ContainsFunc(got.GetEntries(), (*apiv1.HistoryEntry).GetCreatedForOneOff), err
}
