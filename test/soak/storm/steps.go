package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const (
	machines = 4
	// roundLength is the longest time until a round heals.
	roundLength = 90 * time.Second
)

// step is an operation or a fault.
type step struct {
	round int
	// at is when it begins in its round, and hold how long it lasts, if it can be undone. Both are seconds.
	at, hold int
	name     string
	// machine is where it happens. Until it begins, 0 stands for the machine that runs the app.
	machine, other int
	app            string
}

const stepFormat = "step %d %d %d %s %d %d %s"

func (s step) String() string {
	return fmt.Sprintf(stepFormat, s.round, s.at, s.hold, s.name, s.machine, s.other, s.app)
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

// kind describes the steps of one name.
type kind struct {
	name   string
	weight int
	// run returns when the step has been undone.
	run func(*storm, step)
	// only lists the apps that it can concern. If it is empty, any will do.
	only []string
	// breaks names what it needs for itself. The step is skipped while another one has that. Optional.
	breaks func(step) string
	// sparesFirst reports whether it must leave m1 alone for a seed. Optional.
	sparesFirst func(seed uint64) bool
	harm
}

func kindOf(name string) (kind, bool) {
	all := slices.Concat(operations(), faults())
	i := slices.IndexFunc(all, func(k kind) bool { return k.name == name })
	if i < 0 {
		return kind{}, false
	}
	return all[i], true
}

// draw returns the steps of a round. Most concern one app, so that they collide.
func draw(seed uint64, round int) (steps []step) {
	dice := rand.New(rand.NewPCG(seed, uint64(round)))
	focus := pick(dice, slices.Concat(deployments, writers, []string{"web", "solo", "orders"}))

	add := func(kinds []kind, count int) {
		for range count {
			k := pickByWeight(dice, kinds)
			apps, order := deployments, dice.Perm(machines)
			if len(k.only) > 0 {
				apps = k.only
			}

			s := step{round: round, at: dice.IntN(75), hold: 5 + dice.IntN(56), name: k.name, other: order[1] + 1, app: pick(dice, apps)}
			s.machine = pick(dice, []int{0, order[0] + 1})
			if slices.Contains(apps, focus) && dice.Float64() < 0.7 {
				s.app = focus
			}
			steps = append(steps, s)
		}
	}
	add(operations(), 17)
	add(faults(), dice.IntN(7)) // in a round with few, little excuses a failed request

	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	return steps
}

func pick[T any](dice *rand.Rand, list []T) T { return list[dice.IntN(len(list))] }

func pickByWeight(dice *rand.Rand, kinds []kind) kind {
	var lots []kind
	for _, k := range kinds {
		lots = append(lots, slices.Repeat([]kind{k}, k.weight)...)
	}
	return pick(dice, lots)
}

// parseSchedule returns the steps among the lines of an earlier output.
func parseSchedule(text string) (steps []step, err error) {
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, "step ") {
			continue
		}

		var s step
		_, err := fmt.Sscanf(line, stepFormat, &s.round, &s.at, &s.hold, &s.name, &s.machine, &s.other, &s.app)
		_, isKnown := kindOf(s.name)
		inRange := s.round > 0 && s.machine >= 0 && s.machine <= machines && s.other > 0 && s.other <= machines
		if err != nil || !isKnown || !inRange || !slices.Contains(deployments, s.app) {
			return nil, fmt.Errorf("%q is no step; write step ROUND AT HOLD NAME MACHINE OTHER APP", strings.TrimSpace(line))
		}
		steps = append(steps, s)
	}
	return steps, nil
}
