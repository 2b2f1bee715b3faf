package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/loss"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

// mixedWorkloads returns random specs that differ in all that decides about their fate. If scarce is set, they need supplies that
// may be lost.
func (s scenario) mixedWorkloads(scarce bool) string {
	r, needs := s.random.volumes, random.New(s.cfg.Seed, "needs")
	maybe := func(chance float64, choices ...string) string {
		if r.Chance(chance) {
			return random.Pick(r, choices)
		}
		return ""
	}

	var specs []string
	for i := range 2 + r.IntN(4) {
		kind, fields, container := "Deployment", maybe(0.7, "replicas: 1,", "replicas: 2,", "replicas: 3,"), ""
		image, mounts, secret := "localhost/hello:1", "", ""
		if scarce {
			image, mounts, secret = s.scarceNeeds(needs, i)
		}
		if secret != "" {
			specs = append(specs, secret)
		}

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
			mounts += "data: {path: /data},"
			if second != "" {
				fields, mounts = fields+", more: {"+second+"}", mounts+"more: {path: /more},"
			}
			fields += "},"
			if kind == "Deployment" {
				fields += "replicates: true,"
			}
		} else {
			fields += maybe(0.3, "onLoss: wait,", "onLoss: failover,")
		}
		container += maybe(0.6, "resources: {memory: 256Mi},", "resources: {memory: 700Mi},", "resources: {cpu: 900m},")
		container += maybe(0.1, "ports: {http: 80}, hostPorts: {http: 80},")
		specs = append(specs, fmt.Sprintf(`{kind: %s, name: w%d, spec: {%s containers: {app: {%s mounts: {%s}, image: %q}}}}`,
			kind, i, fields, container, mounts, image))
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
	case st.Fate == loss.Contested:
	case st.Fate == loss.Moves:
		if !isThere {
			return "it does not run afterwards"
		}
	case isThere != (st.Fate == loss.Back):
		return fmt.Sprintf("it is there afterwards: %t", isThere)
	case isThere && (a.back[name] < st.After-early || a.back[name] > st.After+late):
		return fmt.Sprintf("it is back after %s", a.back[name])
	case isThere && volume.Is(st.Object) && !strings.Contains(v.Claim.Note, st.CopyTime.UTC().Format(time.RFC3339)):
		return "it " + v.Claim.Note
	}
	return ""
}

// lossScenario returns a random cluster with random workloads. Those of odd seeds have scarce supplies. One in five is in
// several places.
func lossScenario(t *testing.T, seed uint64, supplies stock) (s scenario, specs string) {
	h := hooks{obtain: supplies.obtain}
	if seed%5 == 0 {
		h.weather = func(w *weather) {
			w.places = placeWeather{enabled: true, routers: true, latency: farthest / 4, layout: []int{rented, firstHome, secondHome}}
		}
	}
	s = scenarioWith(t, Config{Seed: seed, Peers: []int{3, 3, 5, 2, 4, 3, 6}[seed%7], Duration: time.Minute, Calm: true}, h)
	s.trace.out = nil

	r, at := s.random.volumes, s.machines[0]
	var labels []peer.Edit
	for _, m := range s.machines {
		m.host.volumes.Now = m.clock
		zone := api.Fields{"spec.labels.zone": api.Str(random.Pick(r, []string{"a", "b"}))}
		labels = append(labels, peer.Edit{Kind: peer.EditPatch, Key: machineKey(m.name), Fields: zone})
	}
	s.write(at, labels...)
	specs = s.mixedWorkloads(seed%2 == 1)
	s.apply(at, specs)
	s.runFor(r.Between(5*time.Second, 15*time.Second))
	return s, specs
}

// checkLoss asks for the plan of a loss in a random cluster, and then causes that loss. It returns the statements that it has checked.
func checkLoss(t *testing.T, seed uint64) []loss.Statement {
	supplies := stock{}
	s, specs := lossScenario(t, seed, supplies)
	at := s.machines[0]
	cases, _ := loss.Cases(at.core, []string{loss.Any})
	lost := random.Pick(s.random.volumes, cases).Machines
	fail := func(format string, args ...any) {
		t.Errorf("seed %d, without %v: %s\n%s", seed, lost, fmt.Sprintf(format, args...), specs)
	}

	forecast := loss.Predict(at.core, lost, s.facts(supplies))
	served, named, unique := s.served(lost), s.namedBySpecs(lost), supplies.onlyOn(lost)
	for _, o := range at.core.Objects("Volume") {
		isListed := slices.ContainsFunc(forecast.Statements, func(st loss.Statement) bool { return st.Object == o.Key })
		if !isListed && slices.Contains(lost, volume.Of(o).Claim.Machine) {
			fail("the plan does not name %s, whose machine is lost", o.Key)
		}
	}
	a := s.kill(lost)
	if s.violation != nil {
		fail("%v", s.violation)
	}

	var things, objects []loss.Statement
	for _, st := range forecast.Statements {
		if st.Subject != "" {
			things = append(things, st)
		} else {
			objects = append(objects, st)
		}
	}

	// A machine that has an image now, and had none before, has pulled it again.
	stillUnique, cut := supplies.onlyOn(lost), s.cutLinks()
	pulled := slices.DeleteFunc(slices.Clone(unique), func(image string) bool { return slices.Contains(stillUnique, image) })
	for _, st := range things {
		isHarmless := strings.HasPrefix(st.Subject, "address") || strings.HasPrefix(st.Subject, "image")
		if !slices.Contains(slices.Concat(named, unique, cut), st.Subject) || st.Fate.Fails() == isHarmless {
			fail("the plan says %+v, but that is not lost", st)
		}
	}
	for _, subject := range slices.Concat(served, pulled, cut) {
		if !slices.ContainsFunc(things, func(st loss.Statement) bool { return st.Subject == subject }) {
			fail("the plan does not name %s", subject)
		}
	}
	if len(cut) > 0 { // the plan says that its other statements don't hold then
		return things
	}

	if able, need := s.running()[0].core.Quorum(); (able >= need) != forecast.Majority() {
		fail("%d voters can decide, of the %d that it takes; the plan says %d of %d", able, need, forecast.Voters, forecast.AllVoters)
	}
	s.checkObjects(objects, a, fail)
	return forecast.Statements
}

// checkObjects checks the statements about pods and volumes, and that nothing has happened to the others.
func (s scenario) checkObjects(statements []loss.Statement, a aftermath, fail func(format string, args ...any)) {
	named := map[string]bool{}
	for _, st := range statements {
		named[st.Object.Name] = true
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
}

// topicOf returns the fate of a statement, with the kind of its subject or cause.
func topicOf(st loss.Statement) string {
	for _, topic := range []string{"image", "secret", "share", "address", "link"} {
		if strings.Contains(st.Subject, topic) || (st.Subject == "" && strings.Contains(st.Why, topic)) {
			return string(st.Fate) + ": " + topic
		}
	}
	return string(st.Fate)
}

// LOSSES sets the number of clusters.
func TestEveryStatementOfALossPlanHolds(t *testing.T) {
	counts := map[string]int{}
	for seed := range number(t, "LOSSES", sampled(100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			statements := checkLoss(t, seed)
			for _, st := range statements {
				counts[topicOf(st)]++
			}
		})
	}

	checkLoss(t, 224) // a pod that waits for room keeps its volume from failing over

	t.Log(counts)
	for _, topic := range []string{
		"back", "waits", "nowhere", "stops", "ends",
		"waits: image", "waits: secret", "waits: share", "waits: link", "only there: image", "only there: address",
	} {
		if counts[topic] == 0 && !testing.Short() {
			t.Errorf("no statement says %q", topic)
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

func TestLossPlanWarnsOfAPodThatIsNotRunningJustNow(t *testing.T) {
	const spec = `{kind: Pod, name: app, spec: {onLoss: wait, require: {disk: "yes"}, containers: {app: {image: %q}}}}`
	got := forecastOf(t, fmt.Sprintf(spec, specs.ImageMissing), loss.Facts{})
	if got["pod/app"].Fate != loss.Waits {
		t.Errorf("got %+v", got)
	}
}

func TestLossPlanCountsTheRoomOfAPodThatIsDueToMove(t *testing.T) {
	const spec = `{kind: Pod, name: %s, spec: {require: {%s}, %s containers: {app: {image: "localhost/hello:1", resources: {cpu: 600m}, %s}}}}`
	s := scenarioWith(t, Config{Seed: 1, Peers: 3, Duration: time.Minute, Calm: true}, hooks{weather: func(w *weather) { w.tight = true }})
	at := s.machines[0]
	both := func(db, web string) string {
		return fmt.Sprintf(spec, "db", db, "volumes: {data: {type: directory}},", "mounts: {data: {path: /data}}") + "\n---\n" +
			fmt.Sprintf(spec, "web", web, "", "")
	}
	s.apply(at, both("node.hostname: m1", "node.hostname: m3"))
	s.apply(at, both("", ""))

	drain := peer.Edit{Kind: peer.EditPatch, Key: machineKey("m1"), Fields: api.Fields{"lifecycle.target": api.Str(api.TargetDrained)}}
	s.people.ask(at, "edit", "user:alice", func(peer.Answer) {}, []peer.Edit{drain})
	s.runFor(time.Millisecond)

	got := map[string]loss.Fate{}
	statements := loss.Predict(at.core, []string{"m3"}, s.facts(stock{})).Statements
	for _, st := range statements {
		got[st.Object.Name] = st.Fate
	}
	if got["db"] != loss.Moves || got["web"] != loss.Contested {
		t.Errorf("got %v", got)
	}
	s.checkObjects(slices.DeleteFunc(statements, func(st loss.Statement) bool { return st.Subject != "" }), s.kill([]string{"m3"}), t.Errorf)
}
