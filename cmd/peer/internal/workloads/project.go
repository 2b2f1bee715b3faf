package workloads

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/job"
)

// appsOf returns the deployments, jobs and single pods of a project, with the fields that say whether they run.
func appsOf(ctx context.Context, c *command.Parts, project string) ([]*apiv1.Object, error) {
	objects, err := c.Keys.ObjectsIn(ctx, project, command.TargetField, "spec.schedule", "spec.manual", job.FieldPaused)
	return slices.DeleteFunc(objects, func(o *apiv1.Object) bool { return !command.IsApp(o) }), err
}

func isJob(o *apiv1.Object) bool { return kinds.Catalog().Table(o.GetKey().GetKind()).RunsToEnd }

func isScheduled(o *apiv1.Object) bool { return api.Fields(o.GetFields()).Has("spec.schedule") }

func isManual(o *apiv1.Object) bool { return api.Fields(o.GetFields()).Bool("spec.manual") }

// keepsRunning reports whether an app is one that can be stopped and started without repeating finished work.
func keepsRunning(o *apiv1.Object) bool {
	isCompletedPod := kinds.Catalog().Table(o.GetKey().GetKind()).HasContainers && o.GetPhase() == "completed"
	return !isJob(o) && !o.GetDeleting() && !isCompletedPod
}

func targetOf(o *apiv1.Object) string {
	return cmp.Or(api.Fields(o.GetFields()).String(command.TargetField), api.TargetReady)
}

// switchProject stops or starts the apps and schedules of a project, in one change set.
func switchProject(ctx context.Context, c *command.Parts, project string, to *apiv1.SwitchTo) error {
	stop := to.GetTarget() == api.TargetStopped
	if (!stop && to.GetTarget() != api.TargetReady) || len(to.GetSkip()) > 0 {
		return fmt.Errorf("%s is a project, which can only be stopped and started; name one of its apps as %[1]s/NAME", project)
	}
	apps, err := appsOf(ctx, c, project)
	if err != nil {
		return err
	}

	edits, err := scheduleEdits(ctx, c, apps, stop)
	if err != nil {
		return err
	}
	for _, o := range apps {
		if keepsRunning(o) && targetOf(o) != to.GetTarget() {
			edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_SWITCH, Key: o.GetKey(), SwitchTo: to})
		}
	}
	if len(edits) == 0 {
		c.Term.Say("Nothing changes: no app of %s needs to switch to %s.", project, to.GetTarget())
		return nil
	}

	err = c.Change(ctx, "switch to "+to.GetTarget(), edits...)
	if err == nil && stop && !c.DryRun() {
		c.Term.Say("The project stops, and keeps its specs and its volumes. Start it again with `peer start namespace/%s`.", project)
	}
	return err
}

// restartProject restarts the running apps of a project, one after the other.
func restartProject(ctx context.Context, c *command.Parts, project string) error {
	objects, err := c.Keys.ObjectsIn(ctx, project, command.TargetField)
	if err != nil {
		return err
	}
	parents := map[string]bool{}
	for _, o := range objects {
		parents[client.ParentID(o)] = true
	}

	running := slices.DeleteFunc(objects, func(o *apiv1.Object) bool {
		hasPods := parents[o.GetId()] || kinds.Catalog().Table(o.GetKey().GetKind()).HasContainers
		return !command.IsApp(o) || !keepsRunning(o) || targetOf(o) == api.TargetStopped || !hasPods
	})
	if len(running) == 0 {
		return fmt.Errorf("no app of %s is running; `peer start namespace/%[1]s` starts those that are stopped", project)
	}

	for _, o := range running {
		if err := c.Workloads().Restart(ctx, o.GetKey(), c.Term.Applied); err != nil {
			return err
		}
	}
	return nil
}

// goal is a condition that an object has to meet.
type goal struct {
	key       *apiv1.Key
	condition string
}

// projectGoals returns the condition to await for each app of a project. A job that runs once must have ended for the project
// to be ready. Other jobs only count for a deletion.
func projectGoals(ctx context.Context, c *command.Parts, project, condition string) ([]goal, error) {
	apps, err := appsOf(ctx, c, project)
	if err != nil {
		return nil, err
	}

	var goals []goal
	for _, o := range apps {
		switch {
		case condition == "deleted", keepsRunning(o) && condition != "completed":
			goals = append(goals, goal{o.GetKey(), condition})
		case o.GetDeleting(), isScheduled(o), isManual(o), keepsRunning(o):
		case condition == api.TargetReady, condition == "converged", condition == "completed":
			goals = append(goals, goal{o.GetKey(), "converged"})
		}
	}
	if len(goals) == 0 && condition != "deleted" {
		return nil, fmt.Errorf("the project %s has no app that can become %s; `peer get -n %[1]s` lists its objects", project, condition)
	}
	return goals, nil
}
