package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer"
)

const onePod = "{kind: Pod, name: app, spec: {" + plain + "}}\n---\n"

// strandings are the ways in which a running pod comes to fit no machine.
var strandings = map[string]func(s scenario){
	"namespace": func(s scenario) { s.apply(s.machines[0], labelledOnly) },
	"label": func(s scenario) {
		s.apply(s.machines[0], "{kind: Pod, name: app, spec: {require: {typo: x}, "+plain+"}}")
	},
	"drain": func(s scenario) {
		for _, m := range []*machine{s.other(s.hosts()[0]), s.hosts()[0]} {
			drained := api.Fields{"lifecycle.target": api.Str(api.TargetDrained)}
			s.write(m, peer.Edit{Kind: peer.EditPatch, Key: api.Key{Kind: "Machine", Name: m.name}, Fields: drained})
		}
	},
}

func (s scenario) wantServing(name string) {
	s.t.Helper()
	for _, m := range s.running() {
		seen, _ := m.core.See(keyOf(s.t, name))
		if !pod.Serving(seen.Object, seen.Kind.Graph) {
			s.t.Errorf("%s does not serve in the view of %s:%s", name, m.name, steps(seen.Eval))
		}
	}
}

func TestPodThatFitsNowhereRestartsInPlace(t *testing.T) {
	for name, strand := range strandings {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 2, onePod)
			home := s.hosts()[0]
			strand(s)
			s.want(1, 1)

			s.crash(home, 1, time.Minute)
			s.want(1, 2)
			s.wantServing("pod/app")
			says(t, s.why(home, "pod/app"), "blocked", "!is down")
		})
	}
}

func TestPodThatFitsNowhereReturnsAfterAPowerCut(t *testing.T) {
	for name, strand := range strandings {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 2, onePod)
			home := s.hosts()[0]
			strand(s)

			home.cutPower()
			home.host.memory -= 4096 // as with another kernel
			home.start()
			s.want(1, 2)
			s.wantServing("pod/app")
		})
	}
}

func TestEditThatFitsNowhereDoesNotStartByACrash(t *testing.T) {
	s := newScenario(t, 2, onePod)
	home := s.hosts()[0]
	s.apply(home, `{kind: Pod, name: app, spec: {require: {typo: x}, containers: {app: {image: "localhost/hello:1", args: [new]}}}}`)
	says(t, s.why(home, "pod/app"), "no machine has the label typo=x", "!is down")

	s.crash(home, 1, time.Minute)
	s.want(0, 1)
	says(t, s.why(home, "pod/app"), "no machine has the label typo=x", "pod/app is down", "exited with code 1")

	s.apply(home, onePod)
	s.want(1, 2)
}

func TestWhyNamesTheChangeThatKeepsAStrandedPodDown(t *testing.T) {
	const reader = `{kind: Pod, name: app, spec: {containers: {app: {image: "localhost/hello:1", env: {A: "${config/c:a}"}}}}}`
	s := newScenario(t, 2, "{kind: Config, name: c, spec: {values: {a: old}}}\n---\n"+reader)
	home := s.hosts()[0]
	s.apply(home, labelledOnly)
	s.apply(home, "{kind: Config, name: c, spec: {values: {a: new}}}")

	s.crash(home, 1, time.Minute)
	s.want(0, 1)
	says(t, s.why(home, "pod/app"), "pod/app is down", "Its step values has a change to apply")
}
