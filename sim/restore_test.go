package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
)

// shopSpecs has a database, a second volume, and each kind of workload. The version is in the variable V.
const shopSpecs = `
{kind: Deployment, name: db, spec: {volumes: {data: {type: directory}},
  containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}}}
---
{kind: Deployment, name: app, spec: {replicas: 3, dependsOn: [deployment/db],
  containers: {app: {image: "localhost/hello:1", env: {V: "%[1]s"}}}}}
---
{kind: Pod, name: worker, spec: {volumes: {own: {type: directory}},
  containers: {app: {image: "localhost/hello:1", env: {V: "%[1]s"}, mounts: {own: {path: /own}}}}}}
---
{kind: Job, name: migrate, spec: {retries: 10, containers: {app: {image: "localhost/built:1", refresh: "%[1]s", env: {V: "%[1]s"}}}}}
`

// shop is a cluster that has updated shopSpecs from the version old to new, with snapshots.
type shop struct {
	scenario
	// versions has the version that each directory of data is made for.
	versions map[string]string
}

func newShop(t *testing.T, seed uint64) shop {
	s := shop{scenarioOf(t, Config{Seed: seed, Peers: 3, Duration: time.Minute, Calm: true}), map[string]string{}}
	at := s.machines[0]
	s.apply(at, fmt.Sprintf(shopSpecs, "old"))
	s.endJobs()
	s.pushes++

	edits := s.editsOf(fmt.Sprintf(shopSpecs, "new"))
	plans, fault := at.core.Plan("user:alice", edits)
	if fault != nil {
		t.Fatal(fault)
	}
	volumes := rollback.Volumes(at.core, plans, true)
	if len(volumes) != 2 {
		t.Fatalf("%d volumes get a snapshot, want 2", len(volumes))
	}
	for _, v := range volumes {
		disk := &s.named(v.Home()).host.volumes
		kept, err := disk.TakeSnapshot(v.Volume, "tag", at.clock())
		if err != nil {
			t.Fatal(err)
		}
		s.versions[v.Home()+v.Key.String()+kept.Name] = "old"
		data := volume.Request{Machine: v.Home(), From: host.FromSnapshot + "tag"}
		edits = append(edits, rollback.Mark(v.Key, volume.Snapshot{Request: data, Time: kept.Time}))
	}
	s.write(at, edits...)
	return s
}

func (s shop) editsOf(text string) (edits []peer.Edit) {
	specs, err := kinds.Catalog().ParseYAML("specs", []byte(text))
	if err != nil {
		s.t.Fatal(err)
	}
	for _, spec := range specs {
		edits = append(edits, peer.Edit{Kind: peer.EditApply, Key: spec.Key, Fields: spec.Fields})
	}
	return edits
}

func (s shop) named(name string) *machine {
	return s.machines[slices.IndexFunc(s.machines, func(m *machine) bool { return m.name == name })]
}

func (s shop) endJobs() {
	for _, m := range s.machines {
		for _, id := range sortedIDs(m.host.pods) {
			if in := m.host.pods[id]; strings.HasPrefix(in.name, "migrate") {
				m.host.exit(in, in.containers["app"], 0)
			}
		}
	}
	s.runFor(5 * time.Second)
}

// rollBack asks for the rollback of the last change of the deployment app, and returns once that is acknowledged.
func (s shop) rollBack(id string) {
	at := s.machines[0]
	point, fault := rollback.Find(at.core, api.Key{Kind: "Deployment", Namespace: "default", Name: "app"}, "")
	if fault != nil {
		s.t.Fatal(fault)
	}
	restore, fault := rollback.WithData(at.core, point, id, at.clock())
	if fault != nil {
		s.t.Fatal(fault)
	}

	var answer *peer.Answer
	s.people.ask(at, "roll back", "user:alice", func(a peer.Answer) { answer = &a }, restore.Edits)
	for range 5000 {
		if s.runFor(time.Millisecond); answer != nil {
			break
		}
	}
	if answer == nil || answer.Err != nil {
		s.t.Fatalf("the rollback was answered with %+v:\n%s", answer, s.lastLines())
	}
}

func (s shop) lastLines() string {
	lines := slices.DeleteFunc(strings.Split(s.log.String(), "\n"), func(line string) bool { return strings.Contains(line, " -> ") })
	return strings.Join(lines[max(len(lines)-60, 0):], "\n")
}

// dataVersions returns the version of each volume's newest home, by the disks.
func (s shop) dataVersions() map[string]string {
	versions := map[string]string{}
	for _, name := range []string{"db-0-data", "worker-own"} {
		key := volume.Key("default", name)
		var newest host.Claim
		for _, m := range s.machines {
			for _, d := range m.host.volumes.Record(key).Data {
				if d.Role == record.Home && d.Claim.Compare(newest) > 0 {
					newest, versions[name] = d.Claim, cmp.Or(s.versions[m.name+key.String()+d.Name], "new")
				}
			}
		}
	}
	return versions
}

// programs returns the versions of the running containers that have one.
func (s shop) programs() (versions []string) {
	for _, m := range s.machines {
		for _, in := range m.host.pods {
			if c := in.containers["app"]; c != nil && !c.status.Exited && c.spec.Env["V"] != "" {
				versions = append(versions, c.spec.Env["V"])
			}
		}
	}
	return versions
}

// watch lets time pass, and fails if a program runs while any data is made for another version.
func (s shop) watch(d, step time.Duration) {
	s.t.Helper()
	for range d / step {
		if s.runFor(step); s.violation != nil {
			s.t.Fatal(s.violation)
		}
		for name, data := range s.dataVersions() {
			if slices.ContainsFunc(s.programs(), func(program string) bool { return program != data }) {
				s.t.Fatalf("%s has the %s data while these programs run: %v\n%s", name, data, s.programs(), s.lastLines())
			}
		}
	}
}

// wantVersion checks that all workloads run one version, with its data.
func (s shop) wantVersion(version string, programs int) {
	s.t.Helper()
	data := s.dataVersions()
	if len(s.programs()) < programs || data["db-0-data"] != version || data["worker-own"] != version {
		var all string
		for _, kind := range []string{"Volume", "Deployment", "Job", "Pod"} {
			for _, o := range s.running()[0].core.List(kind) {
				all += fmt.Sprintf("\n%s:%s", o.Object.Key, steps(o.Eval))
			}
		}
		s.t.Fatalf("programs %v, data %v; want %d programs, all %s%s", s.programs(), data, programs, version, all)
	}
}

func TestRollbackWithDataAndItsUndo(t *testing.T) {
	s := newShop(t, 7)
	s.rollBack("first")
	s.watch(20*time.Second, time.Millisecond)
	s.wantVersion("old", 5)
	core := s.machines[0].core
	migration := core.Objects("Job")[0]
	if got, want := job.NextDigest(migration, core.Cluster(nil), "app"), fmt.Sprintf("sha256:%064x", 0); got != want {
		t.Errorf("the job runs the image %s, want %s", got, want)
	}
	if got := migration.Fields.String("spec.containers.app.image"); got != builtTag {
		t.Errorf("the job's spec has the image %s, which no update would follow", got)
	}

	s.rollBack("second")
	s.watch(20*time.Second, time.Millisecond)
	s.wantVersion("new", 5)
}

func TestRollbackWithDataFetchesAVolumeThatHasMoved(t *testing.T) {
	s := newShop(t, 7)
	v := volumeOn(s.machines[0])
	first := s.named(v.Home())
	s.request(first, volume.Request{Machine: s.other(first).name})
	if home := volumeOn(first).Home(); home == first.name {
		t.Fatal("the volume has not moved")
	}

	s.rollBack("first")
	s.watch(20*time.Second, time.Millisecond)
	s.wantVersion("old", 5)
	s.rollBack("second")
	s.watch(20*time.Second, time.Millisecond)
	s.wantVersion("new", 5)
}

// The power of one machine or of all is cut at a random stage, for less than the pods' grace.
func TestRollbackWithDataResumesAfterAPowerCut(t *testing.T) {
	for seed := range sampled(16) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newShop(t, seed)
			r := s.random.volumes
			s.rollBack("first")
			s.watch(r.Between(0, 1500*time.Millisecond), time.Millisecond)

			cut := s.machines
			if r.Chance(0.6) {
				cut = []*machine{random.Pick(r, s.machines)}
			}
			for _, m := range cut {
				m.cutPower()
			}
			for _, m := range cut {
				s.watch(r.Between(time.Second, 8*time.Second), 5*time.Millisecond)
				m.start()
			}
			s.watch(40*time.Second, 5*time.Millisecond)
			s.wantVersion("old", 4)
		})
	}
}

// The revisions of the new object have the numbers of the old one's, and its trial must not go back to the newer program.
func TestRollbackWithDataOfAWorkloadThatWasCreatedAgain(t *testing.T) {
	s := newShop(t, 7)
	at, key := s.machines[0], api.Key{Kind: "Deployment", Namespace: "default", Name: "app"}
	s.write(at, peer.Edit{Kind: peer.EditDelete, Key: key})
	s.runFor(10 * time.Second)
	if _, exists := at.core.See(key); exists {
		t.Fatal("the deployment is not gone")
	}
	s.apply(at, fmt.Sprintf(shopSpecs, "new"))

	s.rollBack("first")
	s.watch(20*time.Second, 5*time.Millisecond)
	s.wantVersion("old", 5)
	if o, _ := at.core.Cluster(nil).Object(key); o.Revisions.Restores != 0 || !volume.CameWithData(o) {
		t.Errorf("it has the revisions %+v, and %s", o.Revisions, o.Fields[volume.FieldRestore])
	}
}

func TestRollbackWithDataOfANamespace(t *testing.T) {
	at := newShop(t, 7).machines[0]
	for key, want := range map[api.Key]bool{
		{Namespace: "default"}: true,
		{Namespace: "other"}:   false,
		{Kind: "Deployment", Namespace: "staging", Name: "default"}: false,
	} {
		if _, fault := rollback.Find(at.core, key, ""); (fault == nil) != want {
			t.Errorf("%s: %v", key, fault)
		}
	}
}

func TestWhyNamesARollbackThatWaitsForAMachine(t *testing.T) {
	s := newShop(t, 7)
	v := volumeOn(s.machines[0])
	s.rollBack("first")
	s.named(v.Home()).cutPower()
	s.runFor(time.Minute)

	if got := s.why(s.running()[0], v.Key.String()); !strings.Contains(got, "a rollback with data waits for that machine") {
		t.Error(got)
	}
}

func TestRollbackWithDataKeepsALaterVolume(t *testing.T) {
	s := newShop(t, 7)
	at := s.machines[0]
	mark := rollback.Mark(volume.Key("default", "db-0-data"), volume.Snapshot{Request: volume.Request{Machine: "m1", From: "x"}})
	s.write(at, append(s.editsOf("{kind: Volume, name: uploads, spec: {type: directory}}"), mark)...)

	points := rollback.Points(at.core)
	r, fault := rollback.WithData(at.core, points[len(points)-1], "id", at.clock())
	if fault != nil || len(r.Specs) > 0 || !strings.Contains(strings.Join(r.Warnings, "\n"), "volume/uploads did not exist then") {
		t.Errorf("got %+v, %v", r, fault)
	}
}

func TestSnapshotWarnsOfARevisionThatDoesNotRun(t *testing.T) {
	s := newShop(t, 7)
	at := s.machines[0]
	warnings := func() string {
		plans, _ := at.core.Plan("user:alice", s.editsOf(fmt.Sprintf(shopSpecs, "next")))
		return strings.Join(rollback.NewPlan(at.core, plans, true, projects.NeverServed).Warnings, "\n")
	}
	s.endJobs()
	s.runFor(20 * time.Second)
	if got := warnings(); got != "" {
		t.Errorf("after a rollout: %s", got)
	}

	held := s.editsOf(fmt.Sprintf(shopSpecs, "held"))[1]
	held.Fields[deployment.FieldPercent] = api.Int(0)
	s.write(at, held)
	if got := warnings(); !strings.Contains(got, "not all pods of deployment/app run its revision 3") {
		t.Errorf("during a rollout: %s", got)
	}
}
