package sim

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

// BenchmarkScale takes a cluster of PEERS machines and PODS pods through its events, with all checks, and prints the cost of each event
// for one peer. Times are those of the core alone: without signatures, the encoding of messages, the disk and the kernel.
func BenchmarkScale(b *testing.B) {
	const replicas = 25
	machines, deployments := int(number(b, "PEERS", 25)), int(number(b, "PODS", 100))/replicas
	if machines < 5 || deployments < 1 {
		b.Fatalf("choose at least PEERS=5 and PODS=%d", replicas)
	}
	pods := deployments * replicas

	for b.Loop() {
		m := &meter{}
		m.large = newLarge(b, hooks{computing: m.computing, weather: func(w *weather) { w.wire = true }})
		fmt.Println("| event | virtual time | entries | core: median; most | messages | sent | syncs |")
		m.row(fmt.Sprint(machines-1, " machines join"), func() { m.grow(machines - 1) })
		m.row(fmt.Sprint(pods, " pods start"), func() { m.deploy(deployments, replicas, "1") })
		m.row("one more machine joins", func() { m.grow(machines) })
		m.row("all pods are rolled", func() { m.deploy(deployments, replicas, "2") })
		m.runFor(5 * time.Second)
		m.row("a minute at rest", func() { m.runFor(time.Minute) })
		m.row("a tenth of the machines is lost", func() { m.loseATenth(pods, "2") })
		m.rest()

		one := m.machines[0]
		fmt.Printf("one peer has %.1f MB on its disk, and %.1f MB in its core\n", float64(one.disk.Size())/1e6, float64(m.coreMemory(one))/1e6)
	}
}

// meter measures the work of a cluster's peers.
type meter struct {
	*large
	spent map[*machine]time.Duration
}

func (m *meter) computing(at *machine) (done func()) {
	began := time.Now()
	return func() {
		if m.spent != nil {
			m.spent[at] += time.Since(began)
		}
	}
}

// row prints the cost of an event. Messages, bytes and syncs are means over the peers.
func (m *meter) row(name string, event func()) {
	began, before, entries := m.now, m.figures, m.check.total
	m.spent = map[*machine]time.Duration{}
	event()

	spent, peers := slices.Sorted(maps.Values(m.spent)), len(m.running())
	fmt.Printf("| %s | %v | %d | %v; %v | %d | %d kB | %d |\n", name, (m.now - began).Round(time.Second), m.check.total-entries,
		spent[len(spent)/2].Round(time.Millisecond), slices.Max(spent).Round(time.Millisecond),
		(m.figures.Messages-before.Messages)/peers, (m.figures.Bytes-before.Bytes)/peers/1000, (m.figures.Commits-before.Commits)/peers)
}
