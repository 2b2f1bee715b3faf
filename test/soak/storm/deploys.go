package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/project/verdict"
)

// deploy is one `peer deploy` of the project. Each has a version of its own.
type deploy struct {
	invocation
	version string
}

// deployTwice deploys two versions through two machines. For an even hold they begin in the same instant, and otherwise the second
// follows within ten seconds.
func deployTwice(s *storm, st step) {
	var first sync.WaitGroup
	first.Go(func() { s.deploy(st.machine) })
	if st.hold%2 == 1 {
		s.hold(st.hold / 6)
	}
	s.deploy(st.other)
	first.Wait()
}

// deploy deploys a new version of the project, and reports whether the command has succeeded.
func (s *storm) deploy(machine int) bool {
	version := fmt.Sprint(s.numbers.Add(1))
	note := "deploy-" + version
	done := s.command(machine, s.projectSpecs(version), "deploy", "-f", "-", "-m", note, "--timeout", "45s")

	s.deploys.add(deploy{done, version})
	if done.succeeded() {
		s.applied.add(note)
	}
	return done.succeeded()
}

// revisions returns the history of the project.
func (j *judge) revisions(ctx context.Context) ([]*apiv1.Revision, error) {
	history, err := j.clients[1].History(ctx, &apiv1.HistoryRequest{Key: &apiv1.Key{Namespace: project}, Revisions: true})
	return history.GetRevisions(), err
}

// settleProject deploys again if the project is reported as mixed.
func (j *judge) settleProject(ctx context.Context) error {
	revisions, err := j.revisions(ctx)
	if !slices.ContainsFunc(revisions, func(r *apiv1.Revision) bool { return verdict.State(r.GetOutcome()) == verdict.Mixed }) {
		return err
	}
	j.deploy(1)
	return errors.New("the operator has just deployed the mixed project again")
}

// projectVersion returns the one version that the project's specs have.
func (j *judge) projectVersion(ctx context.Context) (string, error) {
	apps, err := j.objects(ctx, 1, "Deployment")
	if err != nil {
		return "", err
	}
	return wholeVersion(apps)
}

// wholeProject checks that the project has the specs of one version, runs it, and answers.
func (j *judge) wholeProject(ctx context.Context) error {
	version, err := j.projectVersion(ctx)
	if err != nil {
		return err
	}

	for _, app := range projectApps {
		if got := j.witness.settings(app); !slices.Equal(got, []string{version}) {
			return fmt.Errorf("%s should run once with %q, and runs with %q", app, version, got)
		}
	}
	_, err = j.visit(1, projectWriter, http.MethodGet, "/", 2*patience)
	return err
}

// judgeDeploys compares the exit codes of the deploys with the processes, and with the version that is in force.
func (j *judge) judgeDeploys(ctx context.Context, t timeline, since time.Time) error {
	version, noVersion := j.projectVersion(ctx)
	revisions, noRevisions := j.revisions(ctx)
	if err := errors.Join(noVersion, noRevisions); err != nil {
		return err
	}

	end := projectState{timeline: t, deploys: j.deploys.all(), version: version}
	for _, r := range revisions {
		if verdict.State(r.GetOutcome()) == verdict.Undone {
			end.lastUndone = time.UnixMilli(r.GetTimeMs())
		}
	}
	for _, d := range end.deploys {
		if d.began.After(since) {
			j.report.breachIf(end.check(d))
		}
	}
	return nil
}

// wholeVersion returns the version of the project's deployments. It fails unless all have the fields of exactly that one.
func wholeVersion(apps map[string]object) (string, error) {
	const env = "spec.containers.app.env"
	version := apps[project+"/"+projectApps[0]].String(env + ".VERSION")
	want := []string{"APP", ownVariable(version), "VERSION"}

	for _, app := range projectApps {
		o := apps[project+"/"+app]
		got, names := o.String(env+".VERSION"), slices.Sorted(slices.Values(o.Keys(env)))
		if got != version || !slices.Equal(names, want) {
			const format = "the project is torn: %s has version %q and the variables %s, while %s has version %q"
			return "", fmt.Errorf(format, app, got, strings.Join(names, ", "), projectApps[0], version)
		}
	}
	return version, nil
}

// projectState is the project at rest, and how it got there.
type projectState struct {
	timeline
	deploys []deploy
	// version is in force.
	version string
	// lastUndone is the time of the last revision that has failed and was undone, or zero.
	lastUndone time.Time
}

// check returns an error if the exit code of a deploy does not fit its result.
func (p projectState) check(d deploy) error {
	if !d.succeeded() {
		wasReplaced := d.code == exitNotInForce && d.version != p.version
		if wasReplaced || p.isDisturbed(d.began, d.ended) {
			return nil
		}
		const format = "nothing explains why the deploy of version %s has exited with %d; version %s is in force"
		return fmt.Errorf(format, d.version, d.code, p.version)
	}

	for _, app := range projectApps {
		ranIt := func(run process) bool {
			return run.app == app && run.settings == d.version && run.began.Before(d.ended)
		}
		if !slices.ContainsFunc(p.processes, ranIt) {
			return fmt.Errorf("the deploy of version %s has exited with 0, but %s had not run it", d.version, app)
		}
	}

	// An undone revision brings an earlier version back. Its command may have begun before this one.
	mayBeUndone := p.lastUndone.After(d.began.Add(-commandLimit))
	isEarlier := func(other deploy) bool { return other.version == p.version && other.ended.Before(d.began) }
	if slices.ContainsFunc(p.deploys, isEarlier) && !mayBeUndone {
		return fmt.Errorf("the deploy of version %s has exited with 0, but the earlier version %s is in force", d.version, p.version)
	}
	return nil
}
