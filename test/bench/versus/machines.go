package versus

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
	"starling.dev/starling/test/bench/report"
)

// The figures of a lab.
const (
	joinTime    = "all join, seconds"
	joinCPU     = "all join, processor seconds"
	startTime   = "a pod on each is ready, seconds"
	startCPU    = "a pod on each is ready, processor seconds"
	restCPU     = "a peer at rest, % of a core"
	restPackets = "a peer at rest, packets received a second"
)

// The sizes of the labs. One machine also gets as many pods as the largest lab.
const small, medium, large = 3, 20, 40

// lingerTime is how long a lab takes to close the connections that it needed for its growth and for the image.
const lingerTime = 70 * time.Second

// Machines measures labs of 3, 20 and 40 machines. These share the computer's processors, so processor time says more than time.
func Machines(ctx context.Context, o Options) ([]report.Row, error) {
	w, err := newWorkshop(ctx)
	if err != nil {
		return nil, err
	}
	defer w.remove()

	labs := []starling{{w.peer, 1}, {w.peer, small}, {w.peer, medium}, {w.peer, large}}
	if o.Before != "" {
		labs = append(labs, starling{o.Before, large})
	}
	found := make([]samples, len(labs))
	for round := range o.Rounds {
		for i, l := range labs {
			if round == 0 {
				found[i] = samples{}
			}
			if err := (labExperiment{l, found[i], o.Rest}).run(ctx, w.archive); err != nil {
				return nil, fmt.Errorf("%d machines: %w", l.nodes, err)
			}
			progress("round %d of %d, %d machines: %v", round+1, o.Rounds, l.nodes, found[i])
		}
	}
	return labRows(found), nil
}

// labRows takes the samples of the labs in the order of [Machines].
func labRows(found []samples) (rows []report.Row) {
	alone, ofMedium, ofLarge := found[0], found[2], found[3]
	for _, name := range []string{joinTime, joinCPU, startTime, startCPU, restCPU, restPackets} {
		var measured []string
		for i, label := range []any{small, medium, large, fmt.Sprint(large, " before")}[:len(found)-1] {
			measured = append(measured, fmt.Sprintf("%v: %.2f", label, found[i+1].median(name)))
		}
		rows = append(rows, report.Row{What: name, Measured: strings.Join(measured, "; ")})
	}

	compare := func(what, target, name string, other samples) {
		ours, theirs := ofLarge.median(name), other.median(name)
		measured := fmt.Sprintf("%.2f and %.2f", ours, theirs)
		rows = append(rows, report.Row{What: what, Target: target, Measured: measured, Ratio: report.Of(ours, theirs)})
	}
	compare("processor time of 40 pods, on 40 machines and on one", "", startCPU, alone)
	compare("processor at rest, with 40 machines and 20", "<= 1.3 x", restCPU, ofMedium)
	compare("packets at rest, with 40 machines and 20", "<= 1.3 x", restPackets, ofMedium)
	if len(found) > 4 {
		compare("processor at rest with 40 machines, now and before", "", restCPU, found[4])
		compare("packets at rest with 40 machines, now and before", "", restPackets, found[4])
	}
	return rows
}

// labExperiment is one round of one lab.
type labExperiment struct {
	lab     starling
	samples samples
	rest    time.Duration
}

func (t labExperiment) run(ctx context.Context, archive string) (err error) {
	defer func() { err = errors.Join(err, t.lab.stop(context.WithoutCancel(ctx))) }()
	if err := t.measure(joinTime, joinCPU, func() error { return t.lab.up(ctx) }); err != nil {
		return err
	}
	if err := t.lab.load(ctx, archive); err != nil {
		return err
	}

	count := "perMachine: true"
	if t.lab.nodes == 1 {
		count = fmt.Sprint("replicas: ", large)
	}
	syncs.After(ctx, settleTime)
	err = t.measure(startTime, startCPU, func() error {
		if err := t.lab.deploy(ctx, "each", count, "each"); err != nil {
			return err
		}
		return t.lab.first().run(ctx, "wait", "deployment/each", "--timeout", patience.String())
	})
	if err != nil || t.lab.nodes == 1 {
		return err
	}
	return t.atRest(ctx)
}

// measure records how long a function takes, and the processor time of the whole computer meanwhile.
func (t labExperiment) measure(seconds, processor string, do func() error) error {
	began, busy := time.Now(), busySeconds()
	err := do()
	t.samples.add(seconds, time.Since(began).Seconds())
	t.samples.add(processor, busySeconds()-busy)
	return err
}

// atRest records the means of all peers.
func (t labExperiment) atRest(ctx context.Context) error {
	pause := settleTime
	if t.lab.nodes > small {
		pause = lingerTime
	}
	syncs.After(ctx, pause)

	peers, err := t.lab.peers()
	if err != nil {
		return err
	}
	received := func() (sum float64) {
		for _, pid := range peers {
			sum += packets(pid)
		}
		return sum
	}

	began, used, got := time.Now(), cpuTime(peers...), received()
	syncs.After(ctx, t.rest)
	peerSeconds := time.Since(began).Seconds() * float64(len(peers))
	t.samples.add(restCPU, 100*(cpuTime(peers...)-used).Seconds()/peerSeconds)
	t.samples.add(restPackets, (received()-got)/peerSeconds)
	return ctx.Err()
}

// peers returns the process IDs of the peers.
func (s starling) peers() ([]int, error) {
	l, err := lab.Open(lab.Config{Name: labName, Program: s.program})
	if err != nil {
		return nil, err
	}

	var peers []int
	for n := 1; n <= l.Nodes(); n++ {
		if l.PID(n) == 0 {
			return nil, fmt.Errorf("the peer of %s has ended", lab.Name(n))
		}
		peers = append(peers, l.PID(n))
	}
	return peers, nil
}
