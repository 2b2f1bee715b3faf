package versus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/test/bench/report"
)

// The proxies.
const (
	site    = "Site"
	caddy   = "Caddy"
	traefik = "Traefik"
	nginx   = "nginx"
	haproxy = "HAProxy"
)

// The figures of a proxy. Their names begin with that of the load.
const (
	rate            = ", requests/s"
	p99             = ", p99 in ms"
	requestCPU      = ", processor us/request"
	requestReads    = ", reads/request"
	requestWrites   = ", writes/request"
	requestSwitches = ", context switches/request"
)

// warmUp is how long each proxy gets a load before the rounds, in which it opens its connections and grows its heap.
const warmUp = time.Second

// Sites compares a Site with Caddy, Traefik, nginx and HAProxy, if these are installed. All are in front of the same pod.
func Sites(ctx context.Context, o Options) (rows []report.Row, err error) {
	w, err := newWorkshop(ctx)
	if err != nil {
		return nil, err
	}
	defer w.remove()

	f := frontDoor{workshop: w, machine: starling{w.peer, 1}}
	defer func() { err = errors.Join(err, f.stop(context.WithoutCancel(ctx))) }()
	if err := f.start(ctx); err != nil {
		return nil, err
	}

	if _, err := takeTurns(ctx, f, 1, warmUp); err != nil {
		return nil, err
	}
	found, err := takeTurns(ctx, f, o.Rounds, o.Turn)
	if err != nil {
		return nil, err
	}
	return siteRows(found), nil
}

// takeTurns gives each proxy each load that it serves, and returns the samples by the names of the proxies.
func takeTurns(ctx context.Context, f frontDoor, rounds int, turn time.Duration) (map[string]samples, error) {
	found := map[string]samples{}
	for _, p := range f.proxies {
		found[p.name] = samples{}
	}

	for round := range rounds {
		for _, l := range loads {
			for i := range f.proxies {
				p := f.proxies[(i+round)%len(f.proxies)] // none is always the first
				if p.ports[l.name] == 0 {
					continue
				}
				if err := measureProxy(ctx, p, l, job{f.dir, p.ports[l.name], turn}, found[p.name]); err != nil {
					return nil, fmt.Errorf("%s, %s: %w", p.name, l.name, err)
				}
			}
		}
	}
	return found, nil
}

// cost is something that a proxy spends on each request.
type cost struct {
	name, unit string
	// total returns how much of it some processes have spent so far.
	total func(pids ...int) float64
	// inGo says that it is known only for the proxies in Go. The others use recv and send, which the kernel does not count.
	inGo bool
}

var costs = []cost{
	{requestCPU, "%.0f", func(pids ...int) float64 { return float64(cpuTime(pids...).Microseconds()) }, false},
	{requestReads, "%.2f", func(pids ...int) float64 { return counter("io", "syscr:", pids...) }, true},
	{requestWrites, "%.2f", func(pids ...int) float64 { return counter("io", "syscw:", pids...) }, true},
	{requestSwitches, "%.3f", contextSwitches, false},
}

func contextSwitches(pids ...int) float64 {
	return counter("status", "voluntary_ctxt_switches:", pids...) + counter("status", "nonvoluntary_ctxt_switches:", pids...)
}

func measureProxy(ctx context.Context, p proxy, l load, j job, into samples) error {
	pids := p.processes()
	var before []float64
	for _, c := range costs {
		before = append(before, c.total(pids...))
	}

	got, err := l.run(ctx, j)
	if err != nil {
		return err
	}

	for i, c := range costs {
		if !c.inGo || (p.name != nginx && p.name != haproxy) {
			into.add(l.name+c.name, (c.total(pids...)-before[i])/got.requests)
		}
	}
	into.add(l.name+rate, got.rate)
	into.add(l.name+p99, 1000*got.p99.Seconds())
	progress("%s, %s, %s: %.0f requests/s, p99 %s", p.name, l.name, j.lasting, got.rate, got.p99)
	return nil
}

// siteTargets compares a figure of the Site with the highest of some other proxies.
var siteTargets = []struct {
	figure, target string
	others         []string
}{
	{plain + rate, ">= 1.5 x the faster of Traefik and Caddy", []string{traefik, caddy}},
	{plain + p99, "<= 1 x Traefik", []string{traefik}},
	{encrypted + rate, ">= 1 x Traefik", []string{traefik}},
}

func siteRows(found map[string]samples) (rows []report.Row) {
	for _, l := range loads {
		figures := []figure{{l.name + rate, "%.0f", ""}, {l.name + p99, "%.1f", ""}}
		for _, c := range costs {
			figures = append(figures, figure{l.name + c.name, c.unit, ""})
		}

		for _, f := range figures {
			var measured []string
			for _, name := range []string{site, caddy, traefik, nginx, haproxy} {
				if values := found[name][f.name]; values != nil {
					measured = append(measured, name+" "+fmt.Sprintf(f.unit, median(values)))
				}
			}
			rows = append(rows, report.Row{What: f.name, Measured: strings.Join(measured, "; ")})
		}
	}

	for _, t := range siteTargets {
		row := report.Row{What: t.figure, Target: t.target}
		if at := slices.IndexFunc(t.others, func(name string) bool { return found[name] == nil }); at >= 0 {
			row.Measured = "not compared: " + t.others[at] + " is not installed"
			rows = append(rows, row)
			continue
		}

		ours, theirs := found[site].median(t.figure), 0.0
		for _, name := range t.others {
			theirs = max(theirs, found[name].median(t.figure))
		}
		row.Measured, row.Ratio = fmt.Sprintf("%.1f and %.1f", ours, theirs), report.Of(ours, theirs)
		rows = append(rows, row)
	}
	return rows
}
