package workloads

import (
	"context"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/level"
)

// scheduleEdits returns the edits that pause or resume the schedules of the jobs among some apps. It names the jobs that go on.
func scheduleEdits(ctx context.Context, c *command.Parts, apps []*apiv1.Object, pause bool) (edits []*apiv1.Edit, err error) {
	var old string
	if pause && slices.ContainsFunc(apps, isScheduled) {
		if old, err = peerBelow(ctx, c, job.PausedSince); err != nil {
			return nil, err
		}
	}

	for _, o := range apps {
		if !isJob(o) || o.GetDeleting() {
			continue
		}
		key := client.KeyOf(o.GetKey())
		if pause && o.GetVerdict() == "progressing" {
			c.Term.Say("note: the run of %s goes on; `peer job cancel %[1]s` ends it", key)
		}

		switch isPaused := api.Fields(o.GetFields()).Bool(job.FieldPaused); {
		case pause == isPaused, pause && !isScheduled(o):
		case old == "":
			edits = append(edits, scheduleEdit(o.GetKey(), pause))
		case !isManual(o):
			c.Term.Say("warning: %s keeps its schedule, since the peer of %s is too old to pause it; run `peer upgrade`", key, old)
		}
	}
	return edits, nil
}

func scheduleEdit(key *apiv1.Key, pause bool) *apiv1.Edit {
	edit := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: key, MustExist: true}
	if pause {
		edit.Fields = api.Fields{job.FieldPaused: api.Bool(true)}
	} else {
		edit.Unset = []string{job.FieldPaused}
	}
	return edit
}

// switchSchedule pauses or resumes the schedule of one job.
func switchSchedule(ctx context.Context, c *command.Parts, key *apiv1.Key, pause bool) error {
	if !pause {
		return c.Change(ctx, "resume the schedule", scheduleEdit(key, false))
	}

	o, err := c.Conn.GetOne(ctx, key)
	if err != nil {
		return err
	}
	if !isScheduled(o) {
		return fmt.Errorf("%s has no schedule to pause; end a run with `peer job cancel %[1]s`", client.KeyOf(key))
	}

	err = c.Change(ctx, "pause the schedule", scheduleEdit(key, true))
	if err == nil && !c.DryRun() {
		c.Term.Say("The schedule of %s is paused until `peer start %[1]s`. A run that has begun goes on.", client.KeyOf(key))
	}
	return err
}

// peerBelow returns the first machine whose peer is below a feature level, or "".
func peerBelow(ctx context.Context, c *command.Parts, needed int) (string, error) {
	machines, err := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	for _, m := range machines.GetObjects() {
		if level.Lacks(m.GetStatus(), needed) && !m.GetDeleting() {
			return m.GetKey().GetName(), nil
		}
	}
	return "", err
}
