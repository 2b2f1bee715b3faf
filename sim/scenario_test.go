package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// scenario is a calm cluster in which a test causes the faults.
type scenario struct {
	*World
	t   *testing.T
	log *strings.Builder
}

const (
	plain    = `containers: {app: {image: "localhost/hello:1"}}`
	mounting = `containers: {app: {image: "localhost/hello:1", mounts: {data: {volume: data, path: /data}}}}`
	waiting  = "{kind: Volume, name: data, spec: {copies: 1}}\n---\n"
	failing  = "{kind: Volume, name: data, spec: {copies: 1, every: 10s, onLoss: failover}}\n---\n"
)

func newScenario(t *testing.T, machines int, specs string) scenario {
	s := scenarioOf(t, Config{Seed: 7, Peers: machines, Duration: time.Minute, Calm: true})
	s.apply(s.machines[0], specs)
	return s
}

func scenarioOf(t *testing.T, cfg Config) scenario { return scenarioWith(t, cfg, hooks{}) }

func scenarioWith(t *testing.T, cfg Config, h hooks) scenario {
	w, err := newWorld(cfg, h)
	if err != nil {
		t.Fatal(err)
	}
	s := scenario{w, t, &strings.Builder{}}
	w.trace.out = s.log
	for _, m := range w.machines {
		m.start()
	}
	w.runFor(2 * warmUp)
	return s
}

func (s scenario) write(at *machine, edits ...peer.Edit) {
	s.people.ask(at, "edit", "user:alice", func(peer.Answer) {}, edits)
	s.runFor(15 * time.Second)
}

func (s scenario) apply(at *machine, text string) {
	specs, err := kinds.Catalog().ParseYAML("specs", []byte(text))
	if err != nil {
		s.t.Fatal(err)
	}
	var edits []peer.Edit
	for _, spec := range specs {
		edits = append(edits, peer.Edit{Kind: peer.EditApply, Key: spec.Key, Fields: spec.Fields})
	}
	s.write(at, edits...)
}

func (s scenario) request(at *machine, r volume.Request) {
	v := volumeOn(at)
	s.write(at, peer.Edit{Kind: peer.EditPatch, Key: v.Key, Fields: api.Fields{volume.FieldRequest: v.Ask(r)}})
}

// hosts returns the machine of each running pod.
func (s scenario) hosts() (list []*machine) {
	for _, m := range s.machines {
		for _, in := range m.host.pods {
			if in.runs() {
				list = append(list, m)
			}
		}
	}
	return list
}

func (s scenario) other(than *machine) *machine {
	return s.running()[slices.IndexFunc(s.running(), func(m *machine) bool { return m != than })]
}

// want checks after a while how many pods run, and how often any has started.
func (s scenario) want(running, starts int) {
	s.t.Helper()
	if s.runFor(3 * time.Minute); s.violation != nil {
		s.t.Fatal(s.violation)
	}
	if n := strings.Count(s.log.String(), " runs app"); len(s.hosts()) != running || n != starts {
		s.t.Errorf("%d pods run after %d starts; want %d and %d", len(s.hosts()), n, running, starts)
	}
}

func TestJobDoesNotStartAgain(t *testing.T) {
	for name, disturb := range map[string]func(scenario, *machine){
		"its machine is removed": func(s scenario, m *machine) {
			m.cutPower()
			s.runFor(5 * time.Second)
			s.removeAt(s.other(m), m, func() { m.gone, m.removed = true, true; s.check.damaged(m); s.net.changed() })
		},
		"the voters change": func(s scenario, m *machine) {
			for range 2 {
				s.join()
				s.runFor(time.Minute)
			}
			m.cutPower()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 5, "{kind: Job, name: app, spec: {"+plain+"}}")
			s.runFor(time.Minute)
			disturb(s, s.hosts()[0])
			s.want(0, 1)
		})
	}
}

func TestJobDoesNotStartOnRestoredData(t *testing.T) {
	s := newScenario(t, 3, waiting+"{kind: Job, name: app, spec: {"+mounting+"}}")
	m := s.hosts()[0]
	s.request(m, volume.Request{Machine: m.name, From: m.host.volumes.Record(volumeOn(m).Key).Add("", record.Aside).Name})
	s.want(0, 1)
}

func TestDeploymentStartsAgainWhileItsMachineIsDead(t *testing.T) {
	for name, tt := range map[string]struct {
		volume, fields string
		running        int
	}{
		"no volume": {"", plain, 1}, "failover": {failing, mounting, 1}, "its volume waits": {waiting, mounting, 0},
		"it waits": {"", "onLoss: wait, " + plain, 0},
	} {
		t.Run(name, func(t *testing.T) {
			spec := tt.volume + "{kind: Deployment, name: app, spec: {replicas: %d, " + tt.fields + "}}"
			s := newScenario(t, 3, fmt.Sprintf(spec, 1))
			m := s.hosts()[0]
			m.cutPower()
			s.apply(s.other(m), fmt.Sprintf(spec, 0))
			s.apply(s.other(m), fmt.Sprintf(spec, 1))
			s.want(tt.running, 1+tt.running)
			m.start()
			s.want(1, 2)
		})
	}
}

func TestRolloutPassesADeletedPodOfADeadMachine(t *testing.T) {
	const spec = "{kind: Deployment, name: app, spec: {replicas: %d, hostname: %s, " + plain + "}}"
	s := newScenario(t, 3, fmt.Sprintf(spec, 3, "old"))
	last := s.machines[0].core.Objects("Pod")[2].Status().String("status.machine")
	m := s.machines[last[1]-'1']
	m.cutPower()
	s.apply(s.other(m), fmt.Sprintf(spec, 2, "old"))
	s.apply(s.other(m), fmt.Sprintf(spec, 2, "new"))
	s.want(2, 4) // the surge pod is the fourth
}

// One of two containers has ended, and the other one writes without a guard.
func TestNoFailoverFromAPartlyRunningPod(t *testing.T) {
	const spec = `{kind: Pod, name: app, spec: {restart: on-failure, volumes: {data: {copies: 1, onLoss: %s}},
  containers: {app: {image: "localhost/%s:1", mounts: {data: {path: /data}}}, setup: {image: "localhost/hello:1"}}}}`
	s := newScenario(t, 3, fmt.Sprintf(spec, "wait", "hello"))
	m := s.hosts()[0]
	for _, in := range m.host.pods {
		m.host.exit(in, in.containers["setup"], 0)
	}
	s.runFor(10 * time.Second)
	s.apply(m, fmt.Sprintf(spec, "failover", "missing"))
	s.net.block(map[int]bool{m.index: true}, false)
	s.apply(s.other(m), fmt.Sprintf(spec, "failover", "hello"))
	if s.runFor(3 * time.Minute); s.violation != nil {
		t.Error(s.violation)
	}
}

func TestVolumesOfAPodFailOverTogether(t *testing.T) {
	s := newScenario(t, 3, failing+`{kind: Deployment, name: app, spec: {grace: 10m, volumes: {own: {copies: 1, onLoss: failover}},
  containers: {app: {image: "localhost/hello:1", mounts: {data: {volume: data, path: /data}, own: {path: /own}}}}}}`)
	m := s.hosts()[0]
	m.cutPower()
	s.runFor(2 * time.Minute)
	m.start()
	if s.want(1, 2); strings.Contains(s.log.String(), "continues from copy") {
		t.Error("one volume went back to its copy, although the pod had to wait for the other one")
	}
}

func (s scenario) label(m *machine, value string) {
	s.write(s.running()[0], peer.Edit{Kind: peer.EditPatch, Key: machineKey(m.name), Fields: api.Fields{"spec.labels.data": api.Str(value)}})
}

const choosy = `{kind: Deployment, name: app, spec: {require: {data: "yes"}, ` + mounting + "}}"

func TestCopyFollowsTheLabelsOfItsPods(t *testing.T) {
	s := newScenario(t, 3, failing)
	first := volumeOn(s.machines[0]).Status.Strings("status.copied")[0]
	for _, m := range s.machines {
		s.label(m, map[bool]string{true: "yes", false: "no"}[m.name != first])
	}
	s.apply(s.machines[0], choosy)
	if s.want(1, 1); slices.Contains(volumeOn(s.machines[0]).Status.Strings("status.copied"), first) {
		t.Errorf("the copy is still on %s", first)
	}
}

func TestFailoverWaitsForAMachineThatFits(t *testing.T) {
	s := newScenario(t, 3, failing)
	for _, m := range s.machines {
		s.label(m, "yes")
	}
	s.apply(s.machines[0], choosy)
	home := s.hosts()[0]
	spare := s.machines[volumeOn(home).Status.Strings("status.copied")[0][1]-'1']
	for _, m := range s.machines {
		if m != home {
			s.label(m, "no")
		}
	}
	home.cutPower()
	if s.want(0, 1); volumeOn(spare).Claim.Term != 1 {
		t.Fatal("the volume failed over, although its pod could not follow")
	}
	if why := spare.core.Objects("Volume")[0].Results["schedule"].Message; !strings.Contains(why, "does not fail over") {
		t.Errorf("the volume says %q", why)
	}
	third := s.machines[3-home.index-spare.index]
	s.label(third, "yes")
	if s.want(1, 2); !strings.Contains(volumeOn(third).Claim.Note, "seconds of writes") {
		t.Errorf("after the failover and a move, the claim is %+v", volumeOn(third).Claim)
	}
}

func TestCompletedPodNeedsNoMachine(t *testing.T) {
	s := newScenario(t, 3, "{kind: Job, name: app, spec: {"+plain+"}}")
	m := s.hosts()[0]
	for _, in := range m.host.pods {
		m.host.exit(in, in.containers["app"], 0)
	}
	s.runFor(10 * time.Second)
	m.cutPower()
	if s.want(0, 1); s.other(m).core.List("Pod")[0].Eval.Verdict != lifecycle.Converged {
		t.Error(steps(s.other(m).core.List("Pod")[0].Eval))
	}
}

func TestJobsDoNotHoldUpAFailover(t *testing.T) {
	for name, label := range map[string]string{"running": "yes", "fitting nowhere": "other"} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 3, failing+"{kind: Deployment, name: app, spec: {"+mounting+"}}")
			m := s.hosts()[0]
			s.label(m, label)
			s.apply(m, `{kind: Job, name: report, spec: {require: {data: "yes"}, `+mounting+"}}")
			if len(volumeOn(m).Status.Strings("status.copies")) == 0 {
				t.Error("the copies have stopped")
			}
			m.cutPower()
			s.want(1, 2)
		})
	}
}

func (s scenario) deploy(at *machine, fields, image string) {
	s.apply(at, fmt.Sprintf(`{kind: Deployment, name: app, spec: {replicas: 3, %s containers: {app: {image: "localhost/%s"}}}}`, fields, image))
}

// crash ends the containers of a machine again and again.
func (s scenario) crash(m *machine, times int, every time.Duration) {
	for range times {
		for _, id := range sortedIDs(m.host.pods) {
			m.host.exit(m.host.pods[id], m.host.pods[id].containers["app"], 1)
		}
		s.runFor(every)
	}
}

func (s scenario) wantImage(pods int, image string) {
	s.t.Helper()
	s.runFor(5 * time.Minute)
	var got []string
	for _, m := range s.machines {
		for _, in := range m.host.pods {
			if in.runs() {
				got = append(got, in.containers["app"].spec.Image)
			}
		}
	}
	if !slices.Equal(got, slices.Repeat([]string{"localhost/" + image}, pods)) || s.violation != nil {
		s.t.Errorf("the pods run %v, want %d of %s; %v", got, pods, image, s.violation)
	}
}

func TestReturningMachineRollsNothingBack(t *testing.T) {
	for name, away := range map[string]func(s scenario, m *machine) (heal func()){
		"its pod crashes during the trial": func(s scenario, m *machine) func() {
			s.deploy(s.other(m), "", "hello:2")
			heal := s.net.block(map[int]bool{m.index: true}, false)
			s.runFor(15 * time.Second)
			s.crash(m, 40, 3*time.Second)
			return heal
		},
		"it misses a good and a bad revision": func(s scenario, m *machine) func() {
			heal := s.net.block(map[int]bool{m.index: true}, false)
			for _, image := range []string{"hello:2", "crash:1"} {
				s.runFor(3 * time.Minute)
				s.deploy(s.other(m), "", image)
			}
			s.crash(m, 30, 70*time.Second)
			return heal
		},
	} {
		for i := range 3 {
			t.Run(fmt.Sprint(name, i), func(t *testing.T) {
				s := newScenario(t, 3, "{kind: Config, name: unused}")
				s.deploy(s.machines[0], "", "hello:1")
				s.runFor(2 * time.Minute)
				away(s, s.machines[i])()
				s.wantImage(3, "hello:2")
			})
		}
	}
}

func TestARevisionIsNotBlamedForEarlierCrashes(t *testing.T) {
	for _, pause := range []time.Duration{time.Minute, 0} { // the pods run again, or are in their backoff
		s := newScenario(t, 1, "{kind: Config, name: unused}")
		m := s.machines[0]
		s.deploy(m, "", "hello:1")
		s.crash(m, 4, time.Minute)
		s.crash(m, 1, pause)
		s.deploy(m, "", "hello:2")
		s.runFor(30 * time.Second)
		s.crash(m, 1, time.Second)
		s.wantImage(3, "hello:2")
	}
}

func TestDeadMachineDoesNotProlongATrial(t *testing.T) {
	const fields = "onLoss: wait, unavailable: 2,"
	s := newScenario(t, 3, "{kind: Config, name: unused}")
	s.deploy(s.machines[0], fields, "hello:1")
	s.machines[2].cutPower()
	s.runFor(2 * time.Minute)
	s.deploy(s.machines[0], fields, "hello:2")
	s.wantImage(2, "hello:2")
	s.crash(s.machines[0], 4, 6*time.Second)
	s.wantImage(2, "hello:2")
}

func TestChangeOnTheSmallerSideRollsOutWithinItsBounds(t *testing.T) {
	for after := time.Second; after < time.Minute; after += after/2 + time.Second {
		s := newScenario(t, 3, "{kind: Config, name: unused}")
		m := s.machines[0]
		s.deploy(m, "", "hello:1")
		others := slices.DeleteFunc(slices.Clone(m.core.Objects("Pod")), func(o *lifecycle.Object) bool { return o.Status().String("status.machine") == m.name })
		heal := s.net.block(map[int]bool{m.index: true}, false)
		s.runFor(after)
		s.deploy(m, "", "missing:1")
		heal()
		s.runFor(10 * time.Second)
		for _, o := range others {
			now, _ := m.core.See(o.Key)
			if image := now.Object.Fields.String("spec.containers.app.image"); image != "localhost/hello:1" {
				t.Errorf("%s after the cut, %s got %s, although no new pod is ready", after, o.Key, image)
			}
		}
	}
}
