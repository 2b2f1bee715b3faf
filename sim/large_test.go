package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/sim/specs"
)

// large is a calm cluster that grows from three machines. They choose their neighbours as real ones do.
type large struct {
	*World
	t     testing.TB
	views map[*machine][]crdt.MachineID
}

func newLarge(t testing.TB, h hooks) *large {
	l := &large{t: t}
	h.neighbours = func(a, b *machine) bool {
		return slices.Contains(l.views[a], b.id) || slices.Contains(l.views[b], a.id)
	}
	w, err := newWorld(Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true}, h)
	if err != nil {
		t.Fatal(err)
	}
	l.World = w
	for _, m := range w.machines {
		l.switchOn(m)
	}
	w.runFor(2 * warmUp)
	return l
}

func (l *large) switchOn(m *machine) {
	m.host.cpu, m.host.memory = 64000, 256<<30
	l.chooseNeighbours()
	m.start()
}

func (l *large) chooseNeighbours() {
	var members []gossip.Member
	for _, m := range l.machines {
		members = append(members, gossip.Member{ID: m.id, Alive: m.powered})
	}
	l.views = map[*machine][]crdt.MachineID{}
	for _, m := range l.machines {
		l.views[m] = gossip.View(m.id, members, turn.MaxLinks, 0)
	}
}

// until lets time pass until something has happened, and all peers hold the same entries.
func (l *large) until(what string, happened func() bool) {
	l.t.Helper()
	for end := l.now + time.Hour; l.now < end && l.violation == nil; {
		l.runFor(250 * time.Millisecond)
		up := l.running()
		digest := up[0].core.Digest()
		if !slices.ContainsFunc(up, func(m *machine) bool { return m.core.Digest() != digest }) && happened() {
			return
		}
	}
	l.t.Fatalf("it did not happen that %s: %v", what, l.violation)
}

// join begins the join of one more machine.
func (l *large) join() {
	by, i := l.machines[0], len(l.machines)
	l.manage(by, func(log *identity.Log, now time.Time) error { return l.admit(log, i, now) }, func() {
		l.switchOn(l.addMachine(i, by.core.AuthLog().Since(0)))
	})
}

// grow lets machines join, one after the other, until the cluster has a size.
func (l *large) grow(size int) {
	by := l.machines[0]
	for i := len(l.machines); i < size; i++ {
		l.join()
		l.until(machineName(i)+" is ready", func() bool {
			seen, ok := by.core.See(machineKey(machineName(i)))
			return ok && seen.Object.Status().Bool("status.ready")
		})
	}
}

// deploy applies a version of some deployments, and waits for the end of their rollouts.
func (l *large) deploy(deployments, replicas int, version string) {
	for i := range deployments {
		l.people.write(l.machines[0], "apply", peer.Edit{
			Kind: peer.EditApply, Key: api.Key{Kind: "Deployment", Namespace: "default", Name: fmt.Sprint("d", i)},
			Fields: api.Fields{
				"spec.replicas": api.Int(replicas), "spec.containers.app.image": api.Str(specs.ImageGood),
				"spec.containers.app.args": api.List(version), "spec.containers.app.ports.http": api.Int(8080),
			},
		})
	}
	l.awaitPods(deployments*replicas, version)
}

// awaitPods waits until the machines run exactly so many pods, all of one version.
func (l *large) awaitPods(pods int, version string) {
	l.until(fmt.Sprint(pods, " pods run version ", version), func() bool {
		n := 0
		for _, m := range l.running() {
			for _, in := range m.host.pods {
				n++
				if !in.runs() || in.containers["app"].spec.Args[0] != version {
					return false
				}
			}
		}
		return n == pods
	})
}

// loseATenth cuts the power of every tenth machine, and waits until the others run all pods.
func (l *large) loseATenth(pods int, version string) {
	l.broken = map[*machine]bool{}
	for i := 1; i < len(l.machines); i += 10 {
		l.broken[l.machines[i]] = true
		l.machines[i].cutPower()
	}
	l.runFor(l.weather.hintDelay)
	l.chooseNeighbours()
	l.net.changed()
	l.awaitPods(pods, version)
}

// rest makes the checks for a cluster at rest.
func (l *large) rest() {
	l.t.Helper()
	l.check.settle()
	if l.violation != nil {
		l.t.Fatal(l.violation)
	}
}
