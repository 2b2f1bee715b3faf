package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strings"
	"syscall"
	"time"

	"starling.dev/starling/test/bench/logbench"
	"starling.dev/starling/test/bench/outages"
	"starling.dev/starling/test/bench/report"
	"starling.dev/starling/test/bench/versus"
	"starling.dev/starling/test/bench/wide"
)

// part is a named group of measurements.
type part struct {
	name, what string
	run        func(context.Context) ([]report.Row, error)
}

// is reports whether the part has this name, or belongs to the group of this name.
func (p part) is(name string) bool { return p.name == name || strings.HasPrefix(p.name, name+"/") }

func parts(objects []int, o versus.Options, w wide.Options) []part {
	return []part{
		{"peers", "one machine beside Kubernetes, Docker Swarm and Nomad (root)", func(ctx context.Context) ([]report.Row, error) {
			return versus.Peers(ctx, o)
		}},
		{"machines", "labs of 3, 20 and 40 machines (root)", func(ctx context.Context) ([]report.Row, error) {
			return versus.Machines(ctx, o)
		}},
		{"bystander", "the cost of a foreign pod and of a join among 16 machines (root)", func(ctx context.Context) ([]report.Row, error) {
			return versus.Bystander(ctx, o)
		}},
		{"steady", "an hour of pods that come and go on five machines (root)", func(ctx context.Context) ([]report.Row, error) {
			return versus.Steady(ctx, o)
		}},
		{"pending", "three machines with 10,000 pods that fit none (root)", func(ctx context.Context) ([]report.Row, error) {
			return versus.Pending(ctx, o)
		}},
		{"wide", "every feature at a usual size and at ten times that (root)", func(ctx context.Context) ([]report.Row, error) {
			return wide.Run(ctx, w, os.Stdout)
		}},
		{"sites", "a site beside Caddy, Traefik, nginx and HAProxy (root)", func(ctx context.Context) ([]report.Row, error) {
			return versus.Sites(ctx, o)
		}},
		{"sites/request", "the allocations of a site for one request", goBench("./feature/sites", "Request", "10000x")},
		{"log/writes", "durable writes beside etcd", logbench.Writes},
		{"log/reads", "reads through the API beside etcd", logbench.Reads},
		{"log/bytes", "bytes of a change", logbench.Bytes},
		{"log/healing", "a long log that one of two lacks", logbench.Healing},
		{"size", "memory and restart with many objects", func(ctx context.Context) ([]report.Row, error) { return logbench.RunSizes(ctx, objects) }},
		{"spread", "an entry reaches 10 to 10,000 simulated peers; the cost of rest", goBench("./peer/replica", "Spread|Idle", "5x")},
		{"lifecycle/plan", "evaluating and planning one object", goBench("./kinds", "Evaluate|Plan", "200ms")},
		{"lifecycle/start", "1,000 pods at once on simulated machines, beside the critical path", goBench("./sim", "ThousandPods", "1x")},
		{"xlat", "translation between IPv4 and IPv6", translation},
		{"net", "pod networks, services, IPv4 egress, tunnels (root)", network},
		{"store", "commits and opening", goBench("./peer/store", ".", "1x")},
		{"streams", "connections between peers", goBench("./peer/gossip", "Ping|Throughput", "200ms")},
		{"runtime", "containers (root)", goBench("./feature/containers/oci", ".", "1x")},
		{"fork", "a fork with 1 GB serves, beside a plain copy (root)", goBench("./test/e2e", "^BenchmarkFork", "1x")},
		{"history", "the cost of the history of volumes, beside a plain directory (root)", goBench("./test/e2e", "History", "1x")},
		{"lab/image", "an image of 1 GB to three more machines, beside loading it (root)", goBench("./test/e2e", "LargeImage", "1x")},
		{"lab/pods", "300 pods, beside ctr run (root)", goBench("./test/e2e", "ManyPods", "1x")},
		{"lab/users", "writes by a user, beside root's on the socket (root)", goBench("./test/e2e", "UserWrites", "1x")},
		{"lab/wake", "a sleeping pod answers, beside its program's own start (root)", goBench("./test/e2e", "Wake", "1x")},
		{"lab/takeover", "a database of 1 GB moves in from Docker, beside a restart there (root)", goBench("./test/e2e", "Takeover", "1x")},
		{"lab/dashboard", "the dashboard's first paint with 10,000 pods (root)", goBench("./test/e2e", "Dashboard", "1x")},
		{"lab/pool", "the address of a pool moves from a lost machine (root)", goBench("./test/e2e", "LoadBalancer", "1x")},
	}
}

// outageParts returns a part for each event, so that it can run alone, and one for quick failovers.
func outageParts(o versus.Options) (list []part) {
	for _, e := range outages.Events() {
		list = append(list, part{"outages/" + e.Name, e.What + " (root)", func(ctx context.Context) ([]report.Row, error) {
			return outages.Measure(ctx, e, o.Before)
		}})
	}

	failover := func(ctx context.Context) ([]report.Row, error) { return outages.Failover(ctx, o.Rounds) }
	return append(list, part{"outages/failover", "power cuts under pods with grace: 1s (root)", failover})
}

func main() {
	if role := os.Getenv(logbench.RoleEnv); role != "" {
		exit(profiled(os.Getenv(profileEnv), func() error { return logbench.Child(role) }))
		return
	}
	sizes := flag.String("objects", "0,10000,100000", "numbers of objects that memory and restart are measured with")
	profile := flag.String("cpuprofile", "", "write a CPU profile of this process to `FILE`, and of the last peer that it starts to FILE.peer")
	var o versus.Options
	flag.IntVar(&o.Rounds, "rounds", 3, "rounds of the parts peers, machines, bystander, wide, pending, sites and outages/failover")
	flag.DurationVar(&o.Rest, "rest", 30*time.Second, "how long the parts peers, machines and pending measure the processor at rest")
	flag.DurationVar(&o.Lasting, "lasting", time.Hour, "how long the part steady runs")
	flag.DurationVar(&o.Turn, "turn", 5*time.Second, "how long the part sites sends requests to one proxy at a time")
	flag.StringVar(&o.Before, "before", "", "another build of the `PROGRAM`, for the parts peers, machines, wide, pending and outages")
	flag.StringVar(&o.Beside, "beside", versus.Rivals, "the `RIVALS` in the part peers; those that are not installed are left out")
	var w wide.Options
	flag.StringVar(&w.Only, "only", "", "the part wide runs only the probes whose names match this `REGEXP`")
	flag.StringVar(&w.Program, "program", "", "the part wide measures this build of the `PROGRAM`, instead of the tree's")
	flag.Uint64Var(&w.Seed, "seed", 1, "determines the inputs of the part wide")
	flag.Parse()
	w.Rounds, w.Before = o.Rounds, o.Before
	exit(findRivals())
	if *profile != "" {
		exit(os.Setenv(profileEnv, *profile+".peer"))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGPIPE) // child processes end too
	defer stop()
	exit(profiled(*profile, func() error { return run(ctx, *sizes, o, w, flag.Args()) }))
}

// findRivals appends the programs that `scripts/packages bench` gets from conda-forge to the PATH.
func findRivals() error {
	dir, err := filepath.Abs("bin/rivals/bin")
	if err != nil {
		return err
	}
	return os.Setenv("PATH", os.Getenv("PATH")+string(filepath.ListSeparator)+dir)
}

// profileEnv is the environment variable that names a child process's profile.
const profileEnv = "STARLING_BENCH_CPUPROFILE"

// profiled runs do. If file isn't empty, it writes a CPU profile there.
func profiled(file string, do func() error) error {
	if file == "" {
		return do()
	}
	f, err := os.Create(file)
	if err != nil {
		return fmt.Errorf("create the profile: %w", err)
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return errors.Join(fmt.Errorf("start the profile: %w", err), f.Close())
	}
	err = do()
	pprof.StopCPUProfile()
	return errors.Join(err, f.Close())
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, sizes string, o versus.Options, w wide.Options, names []string) error {
	objects, err := logbench.Sizes(sizes)
	if err != nil {
		return err
	}
	all := append(parts(objects, o, w), outageParts(o)...)
	for _, name := range names {
		if !slices.ContainsFunc(all, func(p part) bool { return p.is(name) }) {
			return fmt.Errorf("there is no part %q; choose of: %s", name, list(all))
		}
	}
	var rows []report.Row
	for _, p := range all {
		if len(names) > 0 && !slices.ContainsFunc(names, p.is) {
			continue
		}
		fmt.Fprintf(os.Stderr, "%s: %s\n", p.name, p.what)
		measured, err := p.run(ctx)
		rows = append(rows, measured...)
		if err != nil {
			rows = append(rows, report.Row{What: p.name, Measured: "failed: " + err.Error()})
		}
	}
	return report.Print(os.Stdout, rows)
}

func list(all []part) string {
	var names []string
	for _, p := range all {
		names = append(names, p.name)
	}
	return strings.Join(names, ", ")
}
