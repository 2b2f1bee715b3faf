package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
)

// Run carries out a plan. Unless it fails with an error that says otherwise, exactly one side serves afterwards.
func (t *Takeover) Run(ctx context.Context, p *Plan) error {
	if err := t.prepare(ctx, p); err != nil {
		return fmt.Errorf("%w\nDocker's containers were not touched", client.AsError(err))
	}
	check := p.podCheck(ctx, t.machine)

	if err := t.leaveDocker(ctx, p); err != nil {
		return t.giveUp(ctx, err, false)
	}
	if !t.NoFallback {
		if err := t.try(ctx, p, check); err != nil {
			return t.giveUp(ctx, err, true)
		}
	}
	if err := t.open(ctx, p); err != nil {
		return t.giveUp(ctx, err, true)
	}

	if err := t.Await(ctx, p.workloads(), check); err != nil {
		return fmt.Errorf("%w\nThe project may have served, so Docker's containers stay stopped; repair it with a plain `peer deploy`",
			client.AsError(err))
	}
	if err := t.checkFirewall(ctx, "warning"); err != nil {
		t.Say("warning: %v", err)
	}
	t.Say("%s runs here now. Docker keeps its stopped containers and its data until you remove them.", t.project)
	return nil
}

// roundsAhead is the number of copies while Docker serves. Each one has the changes during the one before.
const roundsAhead = 3

// prepare does all that it can while Docker serves.
func (t *Takeover) prepare(ctx context.Context, p *Plan) error {
	if err := t.importImages(ctx, p); err != nil {
		return err
	}
	if err := t.createVolumes(ctx, p); err != nil {
		return err
	}

	t.Say("copying the data while Docker serves")
	for range roundsAhead {
		if err := t.copyData(ctx, p); err != nil {
			return err
		}
	}
	if err := t.checkDocker(ctx, p, func(_, _ docker.Container) bool { return true }); err != nil {
		return err
	}
	return t.recordShakedown(ctx, p)
}

// checkDocker lists the containers again. It fails if the plan no longer fits them, or unless each is as expected.
func (t *Takeover) checkDocker(ctx context.Context, p *Plan, expected func(before, now docker.Container) bool) error {
	before := t.own
	if err := t.list(ctx); err != nil {
		return err
	}
	if !slices.EqualFunc(before, t.own, func(a, b docker.Container) bool { return a.ID == b.ID && expected(a, b) }) {
		return errors.New("another program has started or replaced the project's containers in Docker; turn that off, and repeat the command")
	}
	p.checkOthers(t.others)
	return errors.Join(p.problems...)
}

// recordShakedown closes the ports, and records all that a fallback needs.
func (t *Takeover) recordShakedown(ctx context.Context, p *Plan) error {
	j, levels := t.journal, p.levels()
	j.Containers, j.Created = nil, nil
	for _, c := range t.own {
		level, selected := levels[c.Service()]
		if !selected {
			level = len(levels) // a proxy or an updater stops first
		}
		j.Containers = append(j.Containers, original{ID: c.ID, Restart: c.Restart(), Running: c.State.Running, Level: level})
	}
	for _, e := range p.shakedownEdits() {
		if key := client.KeyOf(e.GetKey()); p.created[key] && !volume.Is(key) && !secret.Is(key) {
			j.Created = append(j.Created, key.Kind+"/"+key.Name)
		}
	}
	_, err := j.write(ctx, config.StageShakedown, "stop Docker's containers")
	return err
}

// leaveDocker stops Docker's containers permanently, and copies their last changes.
func (t *Takeover) leaveDocker(ctx context.Context, p *Plan) error {
	t.Say("stopping Docker's containers")
	if err := stopAll(ctx, t.journal.Containers); err != nil {
		return err
	}
	if err := t.checkDocker(ctx, p, func(_, now docker.Container) bool { return !now.State.Running }); err != nil {
		return err
	}
	t.Say("copying the last changes")
	return t.copyData(ctx, p)
}

// open applies the whole project and opens its ports, in one change set. There is no way back from it.
func (t *Takeover) open(ctx context.Context, p *Plan) error {
	stayedStopped := func(before, now docker.Container) bool { return before.State.StartedAt == now.State.StartedAt }
	if err := t.checkDocker(ctx, p, stayedStopped); err != nil {
		return err
	}

	if err := t.demandNew(ctx, p.edits); err != nil {
		return err
	}

	exempt, err := t.keepOpen(ctx, p)
	if err != nil {
		return err
	}

	t.Say("opening ports and sites")
	done, err := t.journal.write(ctx, stageDone, t.message(), slices.Concat(p.edits, exempt)...)
	if len(done.GetOutcomes()) > 0 {
		done.Warnings = nil // the plan had them
		t.Applied(done)
	}
	return err
}

func (t *Takeover) message() string { return cmp.Or(t.Note, "take over from Docker") }
