package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/order"
)

// version holds the specs of a project's files.
type version map[api.Key]api.Fields

func (f *following) versionOf(text string) version {
	specs, err := kinds.Catalog().ParseYAML("specs", []byte(text))
	if err != nil {
		f.t.Fatal(err)
	}
	v := version{}
	for _, spec := range specs {
		v[spec.Key] = spec.Fields
	}
	return v
}

// idle returns a deployment without pods.
func idle(name, env string) string {
	const format = "{kind: Deployment, name: %s, spec: {replicas: 0, containers: {app: {image: %q, env: {%s}}}}}\n---\n"
	return fmt.Sprintf(format, name, built(0), env)
}

// deployed returns the specs of a machine's workloads and sites.
func deployed(at *machine) version {
	v := version{}
	for _, kind := range []string{"Deployment", "Job", "Site"} {
		for _, o := range at.core.Objects(kind) {
			if seen, _ := at.core.See(o.Key); !o.Deleted {
				v[o.Key] = api.Fields(seen.Folded.Values()).Clone()
				maps.DeleteFunc(v[o.Key], func(path, _ string) bool { return !api.Below(path, "spec") })
			}
		}
	}
	return v
}

func (v version) equals(other version) bool { return maps.EqualFunc(v, other, maps.Equal) }

// deployWhole writes files as the server does in a project's turn. With prune, it deletes the objects that they lack.
func (f *following) deployWhole(at *machine, files version, prune bool) {
	if change, isDue := projects.Settle(at.core, api.DefaultNamespace); isDue {
		at.post(peer.Write{Author: api.ProgramAuthor + "trial", Edits: change.Edits, Whole: change.Whole})
		f.runFor(100 * time.Millisecond)
	}

	write := peer.Write{Author: "user:alice", Whole: &order.Draft{Project: api.DefaultNamespace}}
	if f.isUnordered {
		write.Whole = nil
	}
	if f.hasTrials {
		write.Audit = audit.Record{Action: audit.Change, Note: audit.Note{TrialMs: 1}}.Encode()
	}
	for _, key := range slices.SortedFunc(maps.Keys(files), api.Key.Compare) {
		write.Edits = append(write.Edits, peer.Edit{Kind: peer.EditApply, Key: key, Fields: files[key]})
	}
	for _, key := range slices.SortedFunc(maps.Keys(deployed(at)), api.Key.Compare) {
		if prune && files[key] == nil {
			write.Edits = append(write.Edits, peer.Edit{Kind: peer.EditDelete, Key: key})
		}
	}
	at.post(write)
}

func emptyProject(t *testing.T, seed uint64) *following {
	s := scenarioOf(t, Config{Seed: seed, Peers: 3, Duration: time.Minute, Calm: true})
	f := &following{scenario: s, broken: -1, duringPull: func() {}, seen: map[string]bool{}}
	f.restart()
	return f
}

// contest deploys a base, then the loser's files on a machine that is cut off, and then the winner's. during runs before the cut ends.
func contest(t *testing.T, base, loser, winner string, prune bool, during func(*following)) *following {
	f := emptyProject(t, 7)
	f.deployWhole(f.machines[0], f.versionOf(base), prune)
	f.runRounds(1)

	mend := f.net.block(map[int]bool{2: true}, false)
	f.deployWhole(f.machines[2], f.versionOf(loser), prune)
	f.runFor(time.Second)
	f.deployWhole(f.machines[0], f.versionOf(winner), prune)
	f.runFor(time.Second)
	during(f)
	mend()
	f.runRounds(2)
	return f
}

func (f *following) wantDeployed(text, mixed string) {
	f.t.Helper()
	for _, m := range f.running() {
		if got := deployed(m); !got.equals(f.versionOf(text)) {
			f.t.Fatalf("%s has %v, want:\n%s", m.name, got, text)
		}
		if got := peer.OrderOf(m.core, api.DefaultNamespace).Mixed(); !strings.Contains(got, mixed) || (got == "") != (mixed == "") {
			f.t.Fatalf("the project is mixed because %q, want %q", got, mixed)
		}
	}
}

func TestOneOfTwoConcurrentDeploysWinsInEveryObject(t *testing.T) {
	base := idle("web", "V: base") + idle("worker", "V: base") + idle("old", "V: base") + idle("kept", "V: base")
	loser := idle("web", "V: bob, CACHE: on") + idle("worker", "V: bob") + idle("old", "V: bob") + idle("new", "V: bob") + idle("both", "B: b")
	winner := idle("web", "V: alice, SCHEMA: on") + idle("worker", "V: base") + idle("kept", "V: base") + idle("both", "A: a")
	f := contest(t, base, loser, winner, true, func(*following) {})
	f.wantDeployed(winner, "")
	f.wantOutcomes(verdict.Applied, verdict.Superseded, verdict.Applied, verdict.Works)

	for _, step := range []struct{ to, want string }{{"", base}, {"2", loser}, {"3", winner}} {
		f.rollBack(step.to)
		want := f.versionOf(step.want)
		got := deployed(f.leader())
		maps.DeleteFunc(got, func(key api.Key, _ api.Fields) bool { return want[key] == nil }) // the namespace default keeps newer objects
		if !got.equals(want) {
			t.Errorf("a rollback to %q gives %v, want %v", step.to, got, want)
		}
	}
}

func TestAnEditOfOneFieldSurvivesTheDeployThatItFollows(t *testing.T) {
	f := contest(t, idle("web", "V: base"), idle("web", "V: bob"), idle("web", "V: alice"), true, func(f *following) {
		f.write(f.machines[2], peer.Edit{Kind: peer.EditPatch, Key: followerKey, Fields: api.Fields{"spec.containers.app.env.E": api.Str("e")}})
	})
	f.wantDeployed(idle("web", "V: alice, E: e"), "")
}

func TestConcurrentDeploysOfOtherFilesBothStay(t *testing.T) {
	base := idle("web", "V: base") + idle("blog", "V: base")
	f := contest(t, base, idle("blog", "V: bob"), idle("web", "V: alice"), false, func(*following) {})
	f.wantDeployed(idle("web", "V: alice")+idle("blog", "V: bob"), "")
}

func TestALoserThatMayHaveMigratedDataLeavesTheProjectMixed(t *testing.T) {
	migration := func(build int) string {
		return fmt.Sprintf("{kind: Job, name: migrate, spec: {containers: {app: {image: %q}}}}\n---\n", built(build))
	}
	winner := migration(0) + idle("web", "V: alice")
	f := contest(t, migration(0)+idle("web", "V: base"), migration(1)+idle("web", "V: bob"), winner, true, func(*following) {})
	f.wantDeployed(migration(1)+idle("web", "V: alice"), "job/migrate stays")

	f.deployWhole(f.machines[1], deployed(f.machines[1]), true)
	f.runRounds(1)
	f.wantDeployed(migration(1)+idle("web", "V: alice"), "")
}

func TestASiteThatALoserHasRemovedStaysRemoved(t *testing.T) {
	site := func(host string) string {
		return "{kind: Site, name: admin, spec: {hosts: [" + host + "], to: 'web:80'}}\n---\n"
	}
	for _, winners := range []string{site("a.test"), site("b.test")} {
		f := contest(t, idle("web", "V: base")+site("a.test"), idle("web", "V: bob"), idle("web", "V: alice")+winners, true, func(*following) {})
		f.wantDeployed(idle("web", "V: alice"), "site/admin stays deleted")
	}
}
