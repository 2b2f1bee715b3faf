package sim

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/loss"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/volumes/record"
)

// mixedWorkloads returns random specs that differ in all that decides about their fate.
func (s scenario) mixedWorkloads() string {
	r := s.random.volumes
	maybe := func(chance float64, choices ...string) string {
		if r.Chance(chance) {
			return random.Pick(r, choices)
		}
		return ""
	}

	var specs []string
	for i := range 2 + r.IntN(4) {
		kind, fields, container := "Deployment", maybe(0.7, "replicas: 1,", "replicas: 2,", "replicas: 3,"), ""
		switch r.IntN(10) {
		case 0:
			kind, fields = "Pod", ""
		case 1:
			fields = "perMachine: true,"
		}
		fields += maybe(0.3, "grace: 5s,", "grace: 12s,", "grace: 45s,") + maybe(0.35, "require: {zone: a},", "require: {zone: b},")
		if i > 0 {
			fields += maybe(0.15, "dependsOn: [deployment/w0],")
		}

		if fields += maybe(0.15, "apart: group,"); r.Chance(0.4) && !strings.Contains(fields, "perMachine") {
			copies := []string{"type: directory", "copies: 1, every: 10s", "copies: 1, every: 10s, onLoss: failover", "copies: 2, onLoss: failover"}
			second := maybe(0.25, copies[1:]...)
			fields += "volumes: {data: {" + random.Pick(r, copies) + "}"
			container += "mounts: {data: {path: /data}"
			if second != "" {
				fields, container = fields+", more: {"+second+"}", container+", more: {path: /more}"
			}
			fields, container = fields+"},", container+"},"
		} else {
			fields += maybe(0.3, "onLoss: wait,", "onLoss: failover,")
		}
		container += maybe(0.6, "resources: {memory: 256Mi},", "resources: {memory: 700Mi},", "resources: {cpu: 900m},")
		container += maybe(0.1, "ports: {http: 80}, hostPorts: {http: 80},")
		specs = append(specs, fmt.Sprintf(`{kind: %s, name: w%d, spec: {%s containers: {app: {%s image: "localhost/hello:1"}}}}`,
			kind, i, fields, container))
	}
	return strings.Join(specs, "\n---\n")
}

// podMachines returns the machine of each pod whose containers really run.
func (s scenario) podMachines() map[string]string {
	on := map[string]string{}
	for _, m := range s.machines {
		for _, in := range m.host.pods {
			if in.runs() {
				on[in.name] = m.name
			}
		}
	}
	return on
}

func (s scenario) copyTimes() map[api.Key]map[string]time.Time {
	times := map[api.Key]map[string]time.Time{}
	for _, o := range s.machines[0].core.Objects("Volume") {
		times[o.Key] = map[string]time.Time{}
		for _, m := range s.machines {
			if d := m.host.volumes.Record(o.Key).Find(o.ID, record.Copy); d != nil {
				times[o.Key][m.name] = d.Time
			}
		}
	}
	return times
}

// aftermath is what happened after machines died.
type aftermath struct {
	before, after map[string]string // see podMachines
	// back holds the time at which each pod or volume first was on a remaining machine, by name. failovers has the volumes' claims then.
	back      map[string]time.Duration
	failovers map[string]volume.State
}

// kill cuts the power of machines, and watches the others.
func (s scenario) kill(lost []string) aftermath {
	a := aftermath{before: s.podMachines(), back: map[string]time.Duration{}, failovers: map[string]volume.State{}}
	for _, m := range s.machines {
		if slices.Contains(lost, m.name) {
			m.cutPower()
		}
	}

	for passed := time.Second; passed <= 90*time.Second; passed += time.Second {
		s.runFor(time.Second)
		a.after = s.podMachines()
		for name := range a.after {
			a.back[name] = cmp.Or(a.back[name], passed)
		}
		for _, o := range s.running()[0].core.Objects("Volume") {
			if v := volume.Of(o); v.Claim.Term > 1 && a.back[o.Key.Name] == 0 {
				a.back[o.Key.Name], a.failovers[o.Key.Name] = passed, v
			}
		}
	}
	return a
}

// contradiction returns how the aftermath differs from a statement, or "".
func (a aftermath) contradiction(st loss.Statement) string {
	const early, late = 12 * time.Second, 10 * time.Second // the meaning of "about"
	name := st.Object.Name
	v, isThere := a.failovers[name]
	if !volume.Is(st.Object) {
		_, isThere = a.after[name]
	}

	switch {
	case st.Fate == loss.Contested || st.Subject != "":
	case isThere != (st.Fate == loss.Back):
		return fmt.Sprintf("it is there afterwards: %t", isThere)
	case isThere && (a.back[name] < st.After-early || a.back[name] > st.After+late):
		return fmt.Sprintf("it is back after %s", a.back[name])
	case isThere && volume.Is(st.Object) && !strings.Contains(v.Claim.Note, st.CopyTime.UTC().Format(time.RFC3339)):
		return "it " + v.Claim.Note
	}
	return ""
}

// checkLoss builds a random cluster, asks for the plan of a loss, and then causes that loss. It returns the fates that were predicted.
func checkLoss(t *testing.T, seed uint64) (fates []loss.Fate) {
	s := scenarioOf(t, Config{Seed: seed, Peers: []int{3, 3, 5, 2, 4, 3, 6}[seed%7], Duration: time.Minute, Calm: true})
	s.trace.out = nil
	r, at := s.random.volumes, s.machines[0]
	var labels []peer.Edit
	for _, m := range s.machines {
		m.host.volumes.Now = m.clock
		zone := api.Fields{"spec.labels.zone": api.Str(random.Pick(r, []string{"a", "b"}))}
		labels = append(labels, peer.Edit{Kind: peer.EditPatch, Key: machineKey(m.name), Fields: zone})
	}
	s.write(at, labels...)
	specs := s.mixedWorkloads()
	s.apply(at, specs)
	s.runFor(r.Between(5*time.Second, 15*time.Second))

	cases, _ := loss.Cases(at.core, []string{loss.Any})
	lost := random.Pick(r, cases).Machines
	forecast := loss.Predict(at.core, lost, loss.Facts{Copies: s.copyTimes()})
	a := s.kill(lost)
	fail := func(format string, args ...any) {
		t.Errorf("seed %d, without %v: %s\n%s", seed, lost, fmt.Sprintf(format, args...), specs)
	}
	if s.violation != nil {
		fail("%v", s.violation)
	}

	if able, need := s.running()[0].core.Quorum(); (able >= need) != forecast.Majority() {
		fail("%d voters can decide, of the %d that it takes; the plan says %d of %d", able, need, forecast.Voters, forecast.AllVoters)
	}
	named := map[string]bool{}
	for _, st := range forecast.Statements {
		named[st.Object.Name], fates = true, append(fates, st.Fate)
		if wrong := a.contradiction(st); wrong != "" {
			seen, _ := s.running()[0].core.See(st.Object)
			fail("the plan says %+v, but %s:%s", st, wrong, steps(seen.Eval))
		}
	}
	for name, machine := range a.before {
		if !named[name] && a.after[name] != machine {
			fail("the plan does not name %s, which ran on %s, and now on %q", name, machine, a.after[name])
		}
	}
	for name := range a.failovers {
		if !named[name] {
			fail("the plan does not name %s, which has failed over", name)
		}
	}
	return fates
}

// LOSSES sets the number of clusters.
func TestEveryStatementOfALossPlanHolds(t *testing.T) {
	clusters, _ := strconv.Atoi(os.Getenv("LOSSES"))
	counts := map[loss.Fate]int{}
	for seed := range uint64(cmp.Or(clusters, 60)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			for _, fate := range checkLoss(t, seed) {
				counts[fate]++
			}
		})
	}

	checkLoss(t, 224) // a pod that waits for room keeps its volume from failing over

	t.Log(counts)
	for _, fate := range []loss.Fate{loss.Back, loss.Waits, loss.Nowhere, loss.Stops, loss.Ends} {
		if counts[fate] == 0 {
			t.Errorf("no statement has the fate %q", fate)
		}
	}
}

// forecastOf applies specs to a cluster in which only m3 has the label disk, and returns the statements about its loss, by subject.
func forecastOf(t *testing.T, specs string, facts loss.Facts) map[string]loss.Statement {
	s := scenarioOf(t, Config{Seed: 1, Peers: 3, Duration: time.Minute, Calm: true})
	at := s.machines[0]
	s.write(at, peer.Edit{Kind: peer.EditPatch, Key: machineKey("m3"), Fields: api.Fields{"spec.labels.disk": api.Str("yes")}})
	s.apply(at, specs)

	statements := map[string]loss.Statement{}
	for _, st := range loss.Predict(at.core, []string{"m3"}, facts).Statements {
		statements[cmp.Or(st.Subject, st.Parent, st.Object.String())] = st
	}
	return statements
}

func TestLossPlanNamesWhatExistsOnlyThere(t *testing.T) {
	const specs = `
{kind: Job, name: labels, spec: {schedule: "@daily", require: {disk: "yes"}, containers: {app: {image: "localhost/hello:1"}}}}
---
{kind: Job, name: image, spec: {schedule: "@daily", containers: {app: {image: "localhost/rare:1"}}}}
---
{kind: Job, name: pulled, spec: {schedule: "@daily", containers: {app: {image: "example.com/rare:1"}}}}
---
{kind: Job, name: secret, spec: {schedule: "@daily", containers: {app: {image: "localhost/hello:1", mounts: {s: {secret: s, path: /s}}}}}}
---
{kind: Job, name: share, spec: {schedule: "@daily",
  containers: {app: {image: "localhost/hello:1", mounts: {s: {share: "nfs://m3/srv", path: /s}}}}}}
---
{kind: Job, name: fine, spec: {schedule: "@daily",
  containers: {app: {image: "localhost/hello:1", mounts: {s: {share: "nfs://m3.example.com/srv", path: /s}}}}}}`
	got := forecastOf(t, specs, loss.Facts{
		Images:  map[string][]string{"localhost/hello:1": {"m2", "m3"}, "localhost/rare:1": {"m3"}, "example.com/rare:1": {"m3"}},
		Secrets: map[api.Key][]string{{Kind: "Secret", Namespace: "default", Name: "s"}: {"m3"}},
		Carried: []loss.Link{{From: "m1", To: "m2", Carrier: "m3"}},
	})

	want := map[string]loss.Fate{
		"job/labels": loss.Nowhere, "job/image": loss.Waits, "job/secret": loss.Waits, "job/share": loss.Waits,
		"image example.com/rare:1": loss.OnlyThere, "the link between m1 and m2": loss.Waits,
	}
	if !maps.EqualFunc(got, want, func(st loss.Statement, fate loss.Fate) bool { return st.Fate == fate }) {
		t.Errorf("got %+v, want %v", got, want)
	}
}
