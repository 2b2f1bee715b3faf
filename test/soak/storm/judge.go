package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds"
)

// restWithin is how long the cluster may take to come to rest after a round.
const restWithin = 4 * time.Minute

// judge checks the cluster after each round.
type judge struct {
	*storm
	// suspects are the leftovers of the last round. Some things stay for a minute on purpose, so one counts when it is seen again.
	suspects []string
	growth   growth
}

// round reports what is broken after a round. It returns whether the cluster has come to rest, so that another round makes sense.
func (j *judge) round(ctx context.Context, number int, began time.Time) bool {
	healed, succeeded := time.Now(), j.successes.names()
	unrest := j.awaitRest(ctx)
	if ctx.Err() != nil {
		return false
	}
	past := j.timeline(began.Add(-restWithin))
	j.visitors.judgeRequests(past)
	if unrest != nil {
		j.report.breach("round %d has not come to rest: %v", number, unrest)
		return false
	}
	j.report.say("round %d is at rest after %s", number, time.Since(healed).Round(time.Second))

	checks := []func(context.Context) error{
		func(ctx context.Context) error { return j.judgeDeploys(ctx, past, began) },
		func(ctx context.Context) error { return j.judgeRuns(ctx, succeeded) },
		j.judgeData, j.judgeForks, j.records, j.leftovers, j.resources,
	}
	for _, check := range checks {
		if err := within(ctx, check); err != nil {
			j.report.breach("after round %d: %v", number, err)
		}
	}
	return true
}

func within(ctx context.Context, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return check(ctx)
}

// awaitRest returns nil once all is in order, or else what is still wrong in the end.
func (j *judge) awaitRest(ctx context.Context) error {
	checks := []func(context.Context) error{
		j.agreement, j.tidy, j.settleProject, j.forksEnded, j.states, j.containers, j.wholeProject, j.answers, j.problems,
	}
	said := ""
	for began := time.Now(); ; {
		var wrong error
		for _, check := range checks {
			if wrong == nil {
				wrong = within(ctx, check)
			}
		}
		if wrong == nil || time.Since(began) > restWithin || !syncs.After(ctx, 3*time.Second) {
			return wrong
		}

		if text := outcome(wrong.Error(), nil); text != said && time.Since(began) > afterReturn {
			said = text
			j.report.say("not at rest yet: %s", text)
		}
	}
}

func (j *judge) agreement(ctx context.Context) error {
	hashes := map[string]bool{}
	for _, m := range allMachines() {
		got, err := j.clients[m].Debug(ctx, &apiv1.DebugRequest{})
		if err != nil {
			return fmt.Errorf("ask m%d: %w", m, err)
		}
		hashes[got.GetStateHash()] = true
	}
	if len(hashes) > 1 {
		return errors.New("the machines have different states")
	}
	return nil
}

// tidy undoes what the steps have left: bad revisions, stops, deletions and drains.
func (j *judge) tidy(ctx context.Context) error {
	apps, err := j.objects(ctx, 1, "Deployment")
	if err != nil {
		return err
	}
	hosts, err := j.objects(ctx, 1, "Machine")
	if err != nil {
		return err
	}

	for _, app := range deployments {
		switch o, exists := apps[app]; {
		case !exists || isBad(o.Fields):
			j.apply(1, j.workload(app, j.numbers.Add(1), flawless))
		case o.String("lifecycle.target") == api.TargetStopped:
			j.command(1, "", "start", "deployment/"+app)
		default:
			continue
		}
		err = errors.New("the operator has just repaired an app")
	}
	for name, o := range hosts {
		if o.String("lifecycle.target") == api.TargetDrained {
			j.command(1, "", "machine", "resume", name)
			err = errors.New("the operator has just resumed a machine")
		}
	}
	return errors.Join(err, j.cancelRestores(ctx))
}

// cancelRestores ends each rollback with data that says it can't go on, as after its app was deleted and made again.
func (j *judge) cancelRestores(ctx context.Context) error {
	status, err := j.clients[1].Status(ctx, &apiv1.StatusRequest{Key: &apiv1.Key{Kind: "Volume"}})
	for _, state := range status.GetObjects() {
		isStuck := func(s *apiv1.StepStatus) bool { return s.GetCode() == api.VolumeRestoring }
		if slices.ContainsFunc(state.GetSteps(), isStuck) {
			j.command(1, "", "volume", "cancel", state.GetObject().GetKey().GetName())
			err = errors.New("the operator has just cancelled a rollback with data")
		}
	}
	return err
}

// eachStatus collects what is wrong in the status of each machine.
func (j *judge) eachStatus(ctx context.Context, inspect func(*apiv1.StatusResponse) []string) error {
	for _, m := range allMachines() {
		status, err := j.clients[m].Status(ctx, &apiv1.StatusRequest{})
		if err != nil {
			return fmt.Errorf("ask m%d: %w", m, err)
		}
		if wrong := inspect(status); len(wrong) > 0 {
			return fmt.Errorf("m%d says: %s", m, strings.Join(wrong, "; "))
		}
	}
	return nil
}

func (j *judge) states(ctx context.Context) error {
	return j.eachStatus(ctx, func(status *apiv1.StatusResponse) (wrong []string) {
		for _, other := range status.GetView().GetUnreachable() {
			wrong = append(wrong, other+" can't be reached")
		}
		for _, state := range status.GetObjects() {
			if o := state.GetObject(); o.GetVerdict() != "converged" && !strings.HasPrefix(o.GetKey().GetName(), "tick") {
				wrong = append(wrong, fmt.Sprintf("%s %s is %s: %s", o.GetKey().GetKind(), o.GetKey().GetName(), o.GetVerdict(), o.GetPhase()))
			}
		}
		return wrong
	})
}

func (j *judge) problems(ctx context.Context) error {
	return j.eachStatus(ctx, func(status *apiv1.StatusResponse) (wrong []string) {
		for _, p := range status.GetProblems() {
			f := p.GetFinding()
			table, _ := kinds.Catalog().KindByName(f.GetObject().GetKind())
			if f.GetCode() == "WritesLost" && strings.HasPrefix(f.GetObject().GetName(), "orders-") { // it fails over, and nobody decides
				continue
			}
			if f.GetCode() != "Conflict" || table.HasContainers { // people's edits may conflict, and they edit no pods
				wrong = append(wrong, f.GetCode()+": "+f.GetRule())
			}
		}
		return wrong
	})
}

// containers checks that exactly the wanted containers run outside the project, with the newest settings.
func (j *judge) containers(ctx context.Context) error {
	key, hidden := j.peer(1, "", "secret", "reveal", "cookies", "key")
	configs, noConfigs := j.objects(ctx, 1, "Config")
	apps, noApps := j.objects(ctx, 1, "Deployment")
	if err := errors.Join(hidden, noConfigs, noApps); err != nil {
		return err
	}

	for _, app := range deployments {
		o := apps[app]
		replicas := max(int(o.Int("spec.replicas")), 1)
		if app == "agent" {
			replicas = machines
		}
		want := fmt.Sprint(o.String("spec.containers.app.env.VERSION"), " ", key, " ", configs["mood"].String("spec.values.mood"))

		got := j.witness.settings(app)
		isAsleep := app == "wiki" && len(got) == 0
		if !isAsleep && !slices.Equal(got, slices.Repeat([]string{want}, replicas)) {
			return fmt.Errorf("%s should run %d times with %q, and runs with %q", app, replicas, want, got)
		}
	}
	return nil
}

// answers checks that each app answers at each machine, by its site and by its name.
func (j *judge) answers(ctx context.Context) error {
	pods, err := j.objects(ctx, 1, "Pod")
	if err != nil {
		return err
	}

	for _, m := range allMachines() {
		for _, app := range served {
			if _, err := j.visit(m, app, http.MethodGet, "/", 2*patience); err != nil {
				return fmt.Errorf("the site of %s does not answer on m%d: %w", app, m, err)
			}
		}
	}
	for name := range pods {
		if !strings.HasPrefix(name, "agent") {
			continue
		}
		if _, err := j.peer(1, "", append([]string{"exec", "pod/" + name, "--", program}, served...)...); err != nil {
			return err
		}
	}
	return nil
}

// records checks that each machine has every acknowledged apply, and has not panicked.
func (j *judge) records(ctx context.Context) error {
	for _, m := range allMachines() {
		history, err := j.clients[m].History(ctx, &apiv1.HistoryRequest{By: []string{"user:*"}})
		if err != nil {
			return err
		}
		for _, note := range j.applied.all() {
			if !slices.ContainsFunc(history.GetEntries(), func(e *apiv1.HistoryEntry) bool { return e.GetMessage() == note }) {
				j.report.breach("the history of m%d lacks %s", m, note)
			}
		}

		log, _ := os.ReadFile(j.Log(m))
		if line := regexp.MustCompile(`(?m)^.*(panic|fatal error).*`).Find(log); line != nil {
			j.report.breach("the log of m%d has: %s", m, line)
		}
	}
	return nil
}
