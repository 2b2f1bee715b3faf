package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/turn"
)

func workload(kind, name, fields string) string {
	return "{kind: " + kind + ", name: " + name + ", spec: {" + fields + "}}\n---\n"
}

// tiers is a chain of three deployments. db has the fields of the last one.
func tiers(db string) string {
	return workload("Deployment", "db", db) +
		workload("Deployment", "app", "replicas: 2, dependsOn: [deployment/db], "+plain) +
		workload("Deployment", "front", "dependsOn: [deployment/app], "+plain)
}

func (s scenario) stopsOf(names ...string) (edits []peer.Edit) {
	for _, name := range names {
		edits = append(edits, patchOf(keyOf(s.t, name), "lifecycle.target", `"stopped"`))
	}
	return edits
}

func (s scenario) deletionsOf(names ...string) (edits []peer.Edit) {
	for _, name := range names {
		edits = append(edits, peer.Edit{Kind: peer.EditDelete, Key: keyOf(s.t, name)})
	}
	return edits
}

// runsOn reports whether one of some machines runs a pod of a workload.
func runsOn(name string, machines ...*machine) bool {
	for _, m := range machines {
		for _, in := range m.host.pods { // the order has no effect
			if isNamed(in.name, name) {
				return true
			}
		}
	}
	return false
}

func isNamed(pod, workload string) bool {
	name, _, _ := strings.Cut(strings.TrimPrefix(pod, "pod/"), "-")
	return name == workload
}

// wantOrder makes edits, and checks that within a minute the workloads leave some machines, each before the next one begins to stop.
func (s scenario) wantOrder(on []*machine, order []string, edits ...peer.Edit) {
	s.t.Helper()
	s.hooks.acting = func(a turn.Action, _ time.Duration) {
		i := slices.IndexFunc(order, func(name string) bool { return isNamed(a.Inputs.Key.Name, name) })
		isThere := slices.ContainsFunc(on, func(m *machine) bool { return m.name == a.Inputs.Machine })
		if a.Undo && a.Step.Name == "container" && isThere && i > 0 && runsOn(order[i-1], on...) {
			s.t.Errorf("%s stops while %s still runs", a.Inputs.Key, order[i-1])
		}
	}
	for _, name := range order {
		if !runsOn(name, on...) {
			s.t.Fatalf("%s does not run at the beginning", name)
		}
	}

	s.people.write(s.machines[1], "edit", edits...)
	s.runFor(time.Minute)
	for _, name := range order {
		if runsOn(name, on...) {
			s.t.Errorf("%s still runs:\n%s", name, s.why(on[0], "deployment/"+name))
		}
	}
	if s.violation != nil {
		s.t.Fatal(s.violation)
	}
}

func TestAnAppStopsBeforeWhatItDependsOn(t *testing.T) {
	all, order := []string{"deployment/db", "deployment/app", "deployment/front"}, []string{"front", "app", "db"}
	t.Run("stop", func(t *testing.T) {
		s := newScenario(t, 3, tiers(stateful))
		s.wantOrder(s.machines, order, s.stopsOf(all...)...)
	})
	t.Run("delete", func(t *testing.T) {
		s := newScenario(t, 3, tiers(stateful))
		s.wantOrder(s.machines, order, s.deletionsOf(all...)...)
	})
	t.Run("bare pods, a binding and a service", func(t *testing.T) {
		s := newScenario(t, 3, workload("Pod", "db", "labels: {app: db}, "+plain)+
			workload("Service", "db", "select: {app: db}, ports: {sql: {port: 5432}}")+
			workload("Pod", "app", "dependsOn: [service/db], "+plain)+workload("Deployment", "front", "bindsTo: [pod/app], "+plain))
		s.wantOrder(s.machines, order, s.deletionsOf("service/db", "pod/db", "pod/app")...)
	})
}

func TestADrainStopsAnAppThenItsDatabaseThenTheAgents(t *testing.T) {
	for name, db := range map[string]string{"stateless": plain, "with a volume": stateful, "tied": tied} {
		t.Run(name, func(t *testing.T) {
			s := allOnFirst(t, tiers(db)+workload("Deployment", "agent", "perMachine: true, "+plain))
			s.wantOrder(s.machines[:1], []string{"front", "app", "db", "agent"}, drainOf(s.machines[0]))
			s.wantDrained(s.machines[0])
		})
	}
}

func TestAStopWaitsOnlyForPodsThatCanEnd(t *testing.T) {
	t.Run("the app is not stopped", func(t *testing.T) {
		s := newScenario(t, 3, tiers(plain))
		s.wantPromptEnd("db", s.stopsOf("deployment/db")...)
	})
	t.Run("a cycle", func(t *testing.T) {
		s := newScenario(t, 3, tiers(plain))
		s.apply(s.machines[0], workload("Deployment", "db", "dependsOn: [deployment/front], "+plain))
		s.wantPromptEnd("db", s.stopsOf("deployment/db", "deployment/app", "deployment/front")...)
	})
	t.Run("a silent machine", func(t *testing.T) {
		s := newScenario(t, 3, workload("Pod", "db", "require: {node.hostname: m1}, "+plain)+
			workload("Pod", "app", "dependsOn: [pod/db], require: {node.hostname: m3}, "+plain))
		s.machines[2].cutPower()
		s.runFor(time.Minute)
		s.wantPromptEnd("db", s.deletionsOf("pod/db", "pod/app")...)
	})
}

func (s scenario) wantPromptEnd(name string, edits ...peer.Edit) {
	s.t.Helper()
	if !runsOn(name, s.machines...) {
		s.t.Fatalf("%s does not run at the beginning", name)
	}

	s.people.write(s.machines[0], "edit", edits...)
	s.runFor(5 * time.Second)
	if runsOn(name, s.machines...) {
		s.t.Errorf("%s still runs", name)
	}
}

func TestAWaitingStopIsExplainedServesAndEnds(t *testing.T) {
	s := allOnFirst(t, workload("Pod", "db", tied)+workload("Pod", "app", "dependsOn: [pod/db], require: {node.hostname: m1}, "+plain))
	m1, db := s.machines[0], keyOf(t, "pod/db")
	s.people.write(m1, "edit", drainOf(m1))
	s.runFor(time.Minute)

	for _, m := range s.machines {
		says(t, s.why(m, "pod/db"), "pod/db stops after pod/app", "no machine fits")
		if !runsOn("db", m1) || !engine.StopWaits(m.core.Queries)(db) {
			t.Errorf("the database does not serve in the view of %s", m.name)
		}
	}

	s.runFor(3 * time.Minute)
	if runsOn("db", m1) || !runsOn("app", m1) {
		t.Errorf("after the bound, the database runs: %v, and the app: %v", runsOn("db", m1), runsOn("app", m1))
	}
}

func TestARestartOrAMoveKeepsAPodInItsServicesUntilItLeaves(t *testing.T) {
	key := keyOf(t, "pod/app")
	for name, edit := range map[string]func(home *machine) peer.Edit{
		"a restart": func(*machine) peer.Edit { return patchOf(key, "spec.containers.app.env.V", api.Str("two")) },
		"a move":    drainOf,
	} {
		s := newScenario(t, 2, workload("Pod", "app", `containers: {app: {image: "localhost/hello:1", ports: {http: 80}}}`))
		home := s.hosts()[0]
		entry := func() service.Pod {
			seen, _ := s.other(home).core.See(key)
			return pod.Entry(seen.Object, seen.Kind.Graph)
		}

		s.people.write(home, "edit", edit(home))
		var stop *action
		for end := s.now + time.Minute; stop == nil && s.now < end; s.runFor(time.Millisecond) {
			for _, a := range home.actions { // the order has no effect
				if a.Step.Name == "container" {
					stop, a.over = a, true // it waits for a download
				}
			}
		}
		if stop == nil {
			t.Fatalf("%s: the pod does not stop", name)
		}

		s.runFor(5 * time.Second)
		if !entry().Outdated {
			t.Errorf("%s: the pod has left its services while its stop waits", name)
		}
		home.post(engine.Leaving{ID: stop.Inputs.ID})
		s.runFor(200 * time.Millisecond)
		if p := entry(); p.Outdated || !p.Wanted || p.Down {
			t.Errorf("%s: at its stop signal, the pod is outdated: %t, wanted: %t, down: %t; want only wanted", name, p.Outdated, p.Wanted, p.Down)
		}
	}
}
