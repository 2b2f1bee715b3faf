package takeover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/config"
)

var errServed = errors.New("the ports have opened all the same, so the project stays here; see `peer status`")

// giveUp falls back, also after an interrupt, and returns the error of the takeover.
func (t *Takeover) giveUp(ctx context.Context, cause error, started bool) error {
	if ctx.Err() == nil {
		t.Say("%v", client.AsError(cause))
	}

	err := t.fallBack(context.WithoutCancel(ctx), started)
	if err == nil {
		err = errors.New("the takeover failed, and Docker's containers run again")
	}
	return err
}

// fallBack returns the project to Docker. started means that pods may run. They end first, since both sides use the
// machine's directories. Otherwise Docker's containers start even if the peer is down.
func (t *Takeover) fallBack(ctx context.Context, started bool) error {
	const unfinished = "going back to Docker failed, and the project may be down: %w\nRepair that, and repeat the command"

	t.Say("going back to Docker")
	if started {
		if err := t.endShakedown(ctx); errors.Is(err, errServed) {
			return err
		} else if err != nil {
			return fmt.Errorf(unfinished, err)
		}
	}
	if err := t.list(ctx); err != nil {
		return fmt.Errorf(unfinished, err)
	}

	// Others may write the record, so it counts only for the project's own containers.
	containers := slices.DeleteFunc(slices.Clone(t.journal.Containers), func(o original) bool {
		return !slices.ContainsFunc(t.own, func(c docker.Container) bool { return c.ID == o.ID })
	})
	_ = stopAll(ctx, containers) // a stop that is in progress would end a container after its start
	if err := t.startAll(ctx, containers); err != nil {
		return fmt.Errorf(unfinished, err)
	}

	if _, err := t.journal.write(ctx, stageCopying, "go back to Docker"); err != nil {
		return fmt.Errorf("the containers run in Docker again, but the cluster has not recorded that: %w", err)
	}
	return nil
}

// endShakedown deletes the objects of the shakedown, unless the ports have opened. A request whose answer was lost may have opened them.
func (t *Takeover) endShakedown(ctx context.Context) error {
	var j *journal
	err := t.until(ctx, "the peer does not answer", func() (_ bool, err error) {
		j, err = openJournal(ctx, t.Session, t.journal.key.Namespace)
		return true, err
	})
	switch {
	case err != nil:
		return err
	case j.served:
		return errServed
	case j.id != t.journal.id:
		return fmt.Errorf("someone has deleted %s, which has opened the ports", j.key)
	}

	var keys []api.Key
	for _, name := range j.Created {
		key := api.Key{Namespace: j.key.Namespace}
		key.Kind, key.Name, _ = strings.Cut(name, "/")
		keys = append(keys, key)
	}
	t.journal = j
	j.Fallbacks++
	return t.remove(ctx, "end the trial", keys)
}

// remove deletes objects of the shakedown, and waits until they and their pods are gone.
func (t *Takeover) remove(ctx context.Context, message string, keys []api.Key) error {
	var edits []*apiv1.Edit
	for _, key := range keys {
		o, err := get(ctx, t.Peer, key)
		if err != nil {
			return err
		}
		if o != nil && client.KeyOf(o.GetKey()) == key {
			edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: o.GetKey()})
		}
	}
	if _, err := t.journal.write(ctx, config.StageShakedown, message, edits...); err != nil {
		return err
	}

	remains := func(o *apiv1.Object) bool {
		parent := api.Fields(o.GetFields()).String("spec.parent.object")
		return slices.ContainsFunc(keys, func(k api.Key) bool { return k == client.KeyOf(o.GetKey()) || k.String() == parent })
	}
	return t.until(ctx, "the pods have not ended", func() (bool, error) {
		for _, kind := range []string{"Deployment", "Job", "Service", "Pod"} {
			got, err := t.Peer.Get(ctx, &apiv1.GetRequest{Kind: kind, Namespace: t.journal.key.Namespace})
			if err != nil || slices.ContainsFunc(got.GetObjects(), remains) {
				return false, err
			}
		}
		return true, nil
	})
}

// stopAll turns the restart policies off, and then stops each container before those that it depends on.
func stopAll(ctx context.Context, containers []original) error {
	if err := each(containers, func(c original) error { return docker.SetRestart(ctx, c.ID, "no") }); err != nil {
		return err
	}
	for _, level := range slices.Backward(byLevel(containers)) {
		if err := each(level, func(c original) error { return docker.Stop(ctx, c.ID) }); err != nil {
			return err
		}
	}
	return nil
}

// healthPatience limits the wait for the first health checks of a level. Docker runs them after 30 seconds by default.
const healthPatience = time.Minute

// startAll undoes stopAll. It goes on after an error. As in Compose, a container may need those below it to be healthy.
func (t *Takeover) startAll(ctx context.Context, containers []original) (err error) {
	for _, level := range byLevel(containers) {
		err = errors.Join(err, each(level, func(c original) error {
			restored := docker.SetRestart(ctx, c.ID, c.Restart)
			if !c.Running {
				return restored
			}
			return errors.Join(restored, docker.Start(ctx, c.ID))
		}))

		starting := func(c docker.Container) bool { return c.State.Running && c.State.Health.Status == "starting" }
		limited, cancel := context.WithTimeout(ctx, healthPatience)
		for t.list(ctx) == nil && slices.ContainsFunc(t.own, starting) {
			if !syncs.After(limited, time.Second) {
				break
			}
		}
		cancel()
	}

	for _, c := range t.own {
		if !c.State.Running && slices.ContainsFunc(containers, func(o original) bool { return o.ID == c.ID && o.Running }) {
			t.Say("warning: %s has ended after its start; see `docker logs %[1]s`", c.Name)
		}
	}
	return err
}

// byLevel groups containers, the lowest level first.
func byLevel(containers []original) (levels [][]original) {
	groups := map[int][]original{}
	for _, c := range containers {
		groups[c.Level] = append(groups[c.Level], c)
	}
	for _, level := range slices.Sorted(maps.Keys(groups)) {
		levels = append(levels, groups[level])
	}
	return levels
}

// each calls do for all containers at once, and returns the first error.
func each(containers []original, do func(original) error) error {
	var group errgroup.Group
	for _, c := range containers {
		group.Go(func() error { return do(c) })
	}
	return group.Wait()
}
