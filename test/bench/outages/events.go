package outages

import (
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/sim/lab"
)

// Event is something that happens to the shop.
type Event struct {
	Name, What string
	Target     Target
	Layout     Layout
	hits       victim
	script     script
}

// victim chooses the machine that an event hits.
type victim func(*Shop) int

// Events returns all events.
func Events() []Event {
	solo, db := func(s *Shop) int { return s.solo }, func(s *Shop) int { return s.db }
	unnoticed, readable := Target{Reads: true, Orders: true, Rows: true}, Target{Reads: true, Rows: true}
	stop, kill := (*lab.Lab).Stop, (*lab.Lab).KillPeer
	const respawn = time.Second // systemd's pause after a crash

	return []Event{
		{"quiet", "nothing happens", unnoticed, Three, solo, quiet()},
		{"update-app", "a rollout of three replicas", unnoticed, Three, solo, update("app")},
		{"update-solo", "a rollout of a single replica", unnoticed, Three, solo, update("solo")},
		{"update-volume", "a rollout of a single replica with a volume", unnoticed, Three, solo, withVolume("updated", update("solo"))},
		{"update-backend", "a rollout of the backend", unnoticed, Three, solo, update("backend")},
		{"update-db", "a rollout of the database", readable, Three, solo, update("db")},
		{"secret", "a secret is rotated", unnoticed, Three, solo, rotateSecret()},
		{"drain-solo", "a drain of a single replica", unnoticed, Three, solo, drain()},
		{"drain-volume", "a drain of a single replica with a volume", unnoticed, Three, solo, withVolume("drained", drain())},
		{"drain-all", "a drain of all replicas, which take 6 s to start", unnoticed, Three, solo, drainAll(6 * time.Second)},
		{"drain-db", "a drain of the database", readable, Three, db, drain()},
		{"peer-restart", "a peer restarts", unnoticed, Three, solo, endPeer(stop, 0)},
		{"peer-restart-10s", "a peer takes 10 s to restart", unnoticed, Three, solo, endPeer(stop, 10*time.Second)},
		{"peer-kill", "a peer crashes", unnoticed, Three, solo, endPeer(kill, respawn)},
		{"peer-kill-db", "the database's peer crashes", readable, Three, db, endPeer(kill, respawn)},
		{"peer-dead-60s", "a peer is dead for 60 s", unnoticed, Three, solo, endPeer(kill, time.Minute)},
		{"peer-dead-60s-db", "the database's peer is dead for 60 s", readable, Three, db, endPeer(kill, time.Minute)},
		{"power-solo", "a power cut under solo and one of three replicas", Target{Repeated: true}, Three, solo, cutPower(recovery)},
		{"power-db", "a power cut under the database", Target{NewHome: 45 * time.Second}, Three, db, cutPower(newHome, recovery)},
		{"reboot-db", "the database's machine reboots at once", Target{Rows: true}, Three, db, reboot(0)},
		{"reboot-60s-db", "the database's machine takes 60 s to reboot", Target{Rows: true}, Three, db, reboot(time.Minute)},
		{"partition-15s-db", "the database's machine is cut off for 15 s", Target{}, Three, db, partition(15 * time.Second)},
		{"partition-60s-db", "the database's machine is cut off for 60 s", Target{}, Three, db, partition(time.Minute)},
		{"blackout", "all machines lose their power for 5 s", Target{}, Three, db, blackout(5 * time.Second)},
		{"two-lose-one", "one of two machines has no power for 60 s", Target{}, Two, solo, cutPower(pause(time.Minute))},
		{"places-forget", "a home's router forgets its connections", Target{}, Places, db, forget()},
		{"places-renumber", "a home gets a new address", Target{}, Places, db, renumber()},
		{"places-carrier", "a power cut of the machine between two homes", Target{}, Places, db, loseCarrier()},
	}
}

// Find returns the event with a name.
func Find(name string) (Event, error) {
	all := Events()
	i := slices.IndexFunc(all, func(e Event) bool { return e.Name == name })
	if i < 0 {
		return Event{}, fmt.Errorf("there is no event %q", name)
	}
	return all[i], nil
}

// calmFor is how long the shop must serve without a failure before and after an event.
const calmFor = 4 * time.Second

// Run takes the shop through an event, and waits until it serves again. After an error, the shop is unfit for further events.
func (s *Shop) Run(ctx context.Context, e Event) (Result, error) {
	if e.Layout != s.cfg.Layout {
		return Result{}, fmt.Errorf("%s needs a shop with another layout", e.Name)
	}
	if err := s.arrange(ctx); err != nil {
		return Result{}, fmt.Errorf("arrange the shop: %w", err)
	}

	t := &experiment{shop: s, machine: e.hits(s), visitors: &visitors{lab: s.lab, patience: giveUpAfter}}
	during, end := context.WithCancel(ctx)
	err := slices.Concat(e.script, script{converge, calm(calmFor)}).run(during, t)
	ended := time.Now()
	end()
	t.visitors.running.Wait()
	if err != nil {
		return Result{}, err
	}

	stored, err := t.visitors.storedRows(s.door)
	if err != nil {
		return Result{}, err
	}
	r := evaluate(t.visitors.samples, t.began, ended, stored)
	r.NewHome = t.newHome
	return r, nil
}
