package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
)

// deployers checks invariant 21. Two people deploy through any machines, while partitions come and go, clocks differ and voters change.
type deployers struct {
	*following
	followers []*projects.Follower // one for each machine
	versions  []version
	waiting   []deployCommand
	breaches  []string
}

// deployCommand is a deploy that waits for its verdict.
type deployCommand struct {
	at    *machine
	files version
	of    projects.Revision
}

func newDeployers(t *testing.T, seed uint64) *deployers {
	s := scenarioOf(t, Config{Seed: seed, Peers: 3 + int(seed%2), Duration: time.Minute, Calm: true})
	d := &deployers{following: &following{scenario: s}}
	for _, m := range d.machines {
		m.skew += d.random.chaos.Between(0, 5*time.Second)
		d.followers = append(d.followers, &projects.Follower{
			Query: func(_ context.Context, do func(*peer.Core)) error {
				do(m.core)
				return nil
			},
			Commit: func(_ context.Context, change projects.Change, _ []api.Key) error {
				m.post(peer.Write{Author: api.ProgramAuthor + "trial", Edits: change.Edits, Whole: change.Whole})
				return nil
			},
		})
	}
	return d
}

func randomFiles(r random.Source, n int) string {
	text := idle("web", fmt.Sprintf("V: v%d", n))
	for _, name := range []string{"a", "b", "c"} {
		if r.Chance(0.7) {
			text += idle(name, random.Pick(r, []string{"X: x", "Y: y", "X: z, Y: y"}))
		}
	}
	return text
}

func (d *deployers) deploy(at *machine) {
	files := d.versionOf(randomFiles(d.random.chaos, len(d.versions)))
	d.versions = append(d.versions, files)
	d.deployWhole(at, files, true)
}

// findCommands adds the deploys that their machines have written.
func (d *deployers) findCommands(at *machine, files version) {
	const field = "spec.containers.app.env.V"
	for _, r := range projects.Revisions(at.core, api.DefaultNamespace) {
		i := slices.IndexFunc(r.Parts, func(p projects.Part) bool { return p.Key == followerKey && p.Author == "user:alice" })
		if i < 0 {
			continue
		}
		for _, op := range r.Parts[i].Ops {
			if op.Path == field && op.Value == files[followerKey][field] {
				d.waiting = append(d.waiting, deployCommand{at, files, r})
			}
		}
	}
}

// run lets the followers work and the commands ask for some time. A command that learns of its success must have its files in force.
func (d *deployers) run(length time.Duration) {
	const step = 500 * time.Millisecond
	for range length/step + 1 {
		d.runFor(step)
		for _, f := range d.followers {
			f.Round(d.t.Context())
		}

		d.waiting = slices.DeleteFunc(d.waiting, func(c deployCommand) bool {
			rollout := rolloutOf(c.of)
			rollout.Workloads = slices.SortedFunc(maps.Keys(c.files), api.Key.Compare)
			state := projects.Standing(c.at.core, rollout, projects.Patience{IsAttended: true}).State
			if got := deployed(c.at); state.Runs() && !got.equals(c.files) {
				d.breaches = append(d.breaches, fmt.Sprintf("a deploy of %v succeeds while %s has %v", c.files, c.at.name, got))
			}
			return state.Runs() || state.IsNotInForce()
		})
	}
}

// storm deploys six times, through one or two machines each, and returns the breaches of invariant 21.
func (d *deployers) storm() []string {
	r, mend := d.random.chaos, func() {}
	for range 6 {
		if r.Chance(0.5) {
			mend()
			mend = d.net.block(map[int]bool{r.IntN(3): true, r.IntN(3): r.Chance(0.5)}, false)
		}
		if r.Chance(0.2) {
			random.Pick(r, d.machines).post(peer.Resign{Lasts: 3 * time.Second})
		}

		var writers []*machine
		for _, i := range r.Perm(len(d.machines))[:1+r.IntN(2)] {
			writers = append(writers, d.machines[i])
			d.deploy(d.machines[i])
		}
		d.runFor(100 * time.Millisecond)
		for i, at := range writers {
			d.findCommands(at, d.versions[len(d.versions)-len(writers)+i])
		}
		d.run(r.About(3 * time.Second))
	}
	mend()
	d.run(40 * time.Second)

	for _, m := range d.machines {
		if got := deployed(m); !slices.ContainsFunc(d.versions, got.equals) {
			d.breaches = append(d.breaches, fmt.Sprintf("%s has %v, want the files of one deploy", m.name, got))
		}
	}
	return d.breaches
}

func TestAProjectEndsWithTheFilesOfOneDeploy(t *testing.T) {
	first := number(t, "FIRST", 1)
	for n := range number(t, "SEEDS", manySeeds(5000)) {
		t.Run(fmt.Sprint(first+n), func(t *testing.T) {
			t.Parallel()
			for _, breach := range newDeployers(t, first+n).storm() {
				t.Error(breach)
			}
		})
	}
}

func TestDeploysWithoutAnOrderAreCaughtTearingAProject(t *testing.T) {
	const seeds = 20
	for seed := range uint64(seeds) {
		d := newDeployers(t, seed+1)
		d.isUnordered = true
		if len(d.storm()) > 0 {
			return
		}
	}
	t.Errorf("none of %d seeds breaks invariant 21", seeds)
}
