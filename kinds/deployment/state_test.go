package deployment

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// This file has the states that the tests of the stages begin with.

var now = time.Unix(1e9, 0).UTC()

func specOf(image string) api.Fields { return api.Fields{"spec.containers.app.image": api.Str(image)} }

// The templates of revisions 1 to 3. Tests call them v1, v2 and v3.
var v1, v2, v3 = hashOf(specOf("web:1")), hashOf(specOf("web:2")), hashOf(specOf("web:3"))

var revisionNames = strings.NewReplacer(string(v1), "v1", string(v2), "v2", string(v3), "v3")

// show prints a value with the names of the templates.
func show(value any) string { return revisionNames.Replace(fmt.Sprint(value)) }

func slotOf(index int, template hash, serving bool) slot {
	p := slot{Index: index, podState: podState{Template: template, State: lifecycle.ChildChanging}}
	if serving {
		p.State = lifecycle.ChildServing
	}
	return p
}

// traits change a pod that serves.
var traits = map[string]func(*slot){
	"starting":  func(p *slot) { p.State = lifecycle.ChildChanging },
	"leaving":   func(p *slot) { p.State = lifecycle.ChildLeaving },
	"completed": func(p *slot) { p.State, p.Completed = lifecycle.ChildRunning, true },
	"failing":   func(p *slot) { p.State, p.Stalled, p.Trouble.Message = lifecycle.ChildChanging, true, "it fails" },
	"crashing": func(p *slot) {
		p.State, p.Stalled, p.Trouble = lifecycle.ChildChanging, true, trouble{"it crashes", true}
	},
	"unplaced": func(p *slot) { p.State, p.Stalled, p.Unplaceable = lifecycle.ChildChanging, true, true },
	"new":      func(p *slot) { p.JustStarted = true },
	"proving":  func(p *slot) { p.Proving = true },
	"doubted":  func(p *slot) { p.InDoubt = true },
	"skipping": func(p *slot) { p.SkipsJob = true },
	"drained":  func(p *slot) { p.Displacement, p.From, p.InService = "m1 drained", "m1", true },
	"turn":     func(p *slot) { p.Turn = "m1 drained" },
}

// podsOf returns the pods of a list such as "v2 drained turn, -, v3 failing". Each has a template and traits, and "-" is an empty slot.
func podsOf(list string) (slots []slot) {
	for i, text := range strings.Split(list, ",") {
		words := strings.Fields(text)
		if len(words) == 0 || words[0] == "-" {
			continue
		}

		p := slotOf(i, hash(words[0]), true)
		if template, ok := map[string]hash{"v1": v1, "v2": v2, "v3": v3}[words[0]]; ok {
			p.Template = template
		}
		for _, word := range words[1:] {
			traits[word](&p)
		}
		slots = append(slots, p)
	}
	return slots
}

// rollingOut returns three replicas whose revision 3 is on trial, after revision 2 has passed.
func rollingOut(pods string, changes ...func(*state)) state {
	spec := specOf("web:3")
	spec["spec.replicas"], spec["spec.surge"] = "3", "1"

	s := state{Key: api.Key{Kind: "Deployment", Namespace: "default", Name: "web"}, ID: "abcdef", Slots: podsOf(pods)}
	s.Spec, s.Percent, s.Pods = fields.DeploymentSpec(spec), 100, map[int]podState{}
	s.Revisions = revisions{Newest: 3, Previous: 2, PreviousSpec: specOf("web:2"), Rollback: codec.Some(false)}
	s.Last = status{Newest: 3, Trial: trial{ID: newTrialID(3, v3, 0), Passed: 2}, Proofs: codec.Some(proofs{v2})}
	s.lookups = lookups{Details: map[int]podDetails{}}
	s.OlderSpec = func(revision int64) api.Fields { return map[int64]api.Fields{1: specOf("web:1")}[revision] }

	for _, p := range s.Slots {
		revision := int64(slices.Index([]hash{v1, v2, v3}, p.Template) + 1)
		s.Pods[p.Index], s.Details[p.Index] = p.podState, podDetails{Spec: specOf(fmt.Sprint("web:", revision)), Revision: revision}
	}
	for _, change := range changes {
		change(&s)
	}
	return s
}

func unchanged(*state) {}

func paused(s *state) { s.Paused = true }

func withVolume(s *state) { s.Spec["spec.containers.app.mounts.data.volume"] = `"data"` }

func atPercent(n int64) func(*state) { return func(s *state) { s.Percent = n } }

// failureRecorded makes the status say that the trial has failed.
func failureRecorded(s *state) {
	s.Last.Trial, s.Revisions.Rollback = s.Last.Trial.fail("it crashes", 3), codec.Some(true)
}

func TestTheStructsAgreeWithTheTable(t *testing.T) {
	// These fields are for the kinds alone, so the table does not list them.
	unlisted := []string{
		maintenance.FieldTurns, maintenance.FieldTies, digests.Path(LoopDeployment), groupLoop + ".stuck",
		groupLoop + ".suspended",
	}
	err := errors.Join(codec.Check[reads](table), codec.Check[status](table, unlisted...), codec.CheckOwned[status](table, LoopDeployment))
	if err != nil {
		t.Error(err)
	}
}
