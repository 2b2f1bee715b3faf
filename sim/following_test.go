package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/feature/projects/updater"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

const updatesOften = `update: {schedule: "* * * * *"},`

// following is a cluster whose first machine has an updater and follows trials, and the registry of followedTag.
type following struct {
	scenario
	updater *updater.Updater
	trials  *projects.Follower
	build   int // that the tag means
	broken  int // the build that crashes, or -1
	// brokenIn limits the crashes to the workload of this name, unless it is "".
	brokenIn string
	// oneShot names a deployment whose pods end at once, as those of jobs do.
	oneShot string
	// hasTrials puts whole deploys on trial. With isUnordered, they get no entry in the project's order, as in 0.4.0.
	hasTrials, isUnordered bool
	// programs has the builds that are the same program as another one, or with -1 lack the machines' processor.
	programs map[int]int
	// snapshotFault fails all snapshots, unless it is nil.
	snapshotFault  error
	heads, updates int
	duringPull     func()
	// starts has the workload and the build of each container, in the order in which they were first seen.
	starts []string
	seen   map[string]bool // by the container's ID
}

var followerKey = api.Key{Kind: "Deployment", Namespace: api.DefaultNamespace, Name: "web"}

func follower(name, spec, container string) string {
	return fmt.Sprintf("{kind: Deployment, name: %s, spec: {%s containers: {app: {%s image: %q}}}}\n---\n", name, spec, container, followedTag)
}

func newFollowing(t *testing.T, specs string) *following { return followingOn(t, 1, specs) }

func followingOn(t *testing.T, machines int, specs string) *following {
	f := &following{scenario: newScenario(t, machines, specs), broken: -1, duringPull: func() {}, seen: map[string]bool{}}
	f.restart()
	return f
}

// leader returns the first machine that runs.
func (f *following) leader() *machine { return f.running()[0] }

func (f *following) restart() {
	query := func(_ context.Context, do func(*peer.Core)) error {
		do(f.leader().core)
		return nil
	}
	now := func() time.Time { return f.leader().clock() }
	f.updater = updater.New(updater.Config{Query: query, Commit: f.commit, Registry: f, Now: now})
	f.trials = &projects.Follower{Query: query, Commit: f.commit}
}

func (f *following) digest(build int) string { return fmt.Sprintf("sha256:%064x", build) }

func (f *following) Head(context.Context, string) (string, error) {
	f.heads++
	return f.digest(f.build), nil
}

func (f *following) LoadedDigest(_ context.Context, tag string) string {
	if tag != builtTag {
		return ""
	}
	return f.digestOf(tag)
}

func (f *following) IsCopy(context.Context, string, string, string) (bool, error) { return false, nil }

func (f *following) Configs(_ context.Context, _, digest string, architectures []string) (map[string]string, error) {
	for build, program := range f.programs {
		if digest == f.digest(build) && program < 0 {
			return nil, nil
		}
		if digest == f.digest(build) {
			digest = f.digest(program)
		}
	}
	return map[string]string{architectures[0]: digest}, nil
}

func (f *following) Ensure(context.Context, string) (string, error) {
	f.duringPull()
	return "", nil
}

func (f *following) writeAs(author string, edits ...peer.Edit) {
	f.people.ask(f.machines[0], "edit", author, func(peer.Answer) {}, edits)
	f.runFor(15 * time.Second)
}

func (f *following) commit(_ context.Context, change projects.Change, _ []api.Key) error {
	at, edits := f.leader(), change.Edits
	plans, fault := at.core.Plan("user:alice", edits)
	if fault != nil {
		f.t.Fatal(fault, fault.Problems)
	}
	if change.Snapshot && f.snapshotFault != nil {
		return f.snapshotFault
	}

	if change.Snapshot {
		f.updates++
		for _, take := range rollback.NewPlan(at.core, plans, true, projects.NeverServed).Takes {
			edits = append(edits, take.Mark(fmt.Sprint(f.updates), at.clock()))
		}
	}
	write := peer.Write{Author: api.ProgramAuthor + "update", Message: change.Message, Edits: edits, Whole: change.Whole}
	if change.Record.Action = audit.Change; change.Record.Note != (audit.Note{}) {
		write.Audit = change.Record.Encode()
	}
	at.post(write)
	f.runFor(time.Second)
	return nil
}

func (f *following) runRounds(minutes int) {
	for range minutes * 12 {
		f.round()
	}
}

// round runs the containers, the updater and the follower for five seconds. The pods of jobs end at once.
func (f *following) round() {
	for _, m := range f.running() {
		for _, id := range sortedIDs(m.host.pods) {
			f.runContainer(m, id)
		}
	}
	f.runFor(time.Second)
	f.updater.Round(f.t.Context(), func(step func()) { step() })
	f.trials.Round(f.t.Context())
	f.runFor(4 * time.Second)
}

func (f *following) runContainer(m *machine, podID string) {
	in := m.host.pods[podID]
	o, known := m.core.ByID(podID)
	if !in.runs() || !known {
		return
	}

	c := in.containers["app"]
	kind, owner, _ := strings.Cut(o.Fields.String("spec.parent.object"), "/")
	if !f.seen[podID+c.status.ID] {
		f.seen[podID+c.status.ID], f.starts = true, append(f.starts, owner+":"+c.spec.Digest[len(c.spec.Digest)-1:])
	}
	switch {
	case c.spec.Digest == f.digest(f.broken) && (f.brokenIn == "" || f.brokenIn == owner):
		m.host.exit(in, c, 1)
	case kind == "job", owner == f.oneShot && owner != "":
		m.host.exit(in, c, 0)
	}
}

// after runs rounds for some minutes. It then checks the number of updates so far, the builds that deployments run, and the findings.
func (f *following) after(minutes, updates int, builds []int, codes ...string) {
	f.t.Helper()
	f.runRounds(minutes)

	var got, want []string
	for _, o := range f.leader().core.Objects("Pod") {
		if !o.Deleted && o.Fields.String("spec.restart") != "never" {
			got = append(got, o.Status().String("status.images.app"))
		}
	}
	found, _ := f.updater.Findings(f.t.Context())
	for _, one := range found {
		got = append(got, one.Code)
	}
	for _, build := range builds {
		want = append(want, f.digest(build))
	}
	if want = append(want, codes...); f.updates != updates || !slices.Equal(got, want) || f.violation != nil {
		f.t.Fatalf("%d updates and %v, want %d and %v; %v", f.updates, got, updates, want, f.violation)
	}
}
