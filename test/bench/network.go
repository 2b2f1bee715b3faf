package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"starling.dev/starling/test/bench/report"
)

// networkRuns lists the network benchmarks. Benchmarks of a single operation take a number of samples. Those
// that compare with others alternate within one run.
var networkRuns = []struct{ packages, pattern, lasting string }{
	{"./netstack/linux", "^Benchmark(Attach|Attach100|Adopt|Routes)$", "20x"},
	{"./netstack/linux", "^BenchmarkFirstPacketLan$", "300x"},
	{"./netstack/linux", "^BenchmarkAlias$", "1x"},
	{"./netstack/linux/services", ".", "1x"},
	{"./netstack/ipv4/clat", "^BenchmarkEgress$", "1x"},
	{"./netstack/ipv4/clat", "^BenchmarkAdd$", "20x"},
	{"./netstack/wireguard", ".", "1x"},
}

// network runs all network benchmarks, even if some of them fail.
func network(ctx context.Context) (rows []report.Row, err error) {
	for _, r := range networkRuns {
		more, failed := goBench(r.packages, r.pattern, r.lasting)(ctx)
		rows, err = append(rows, more...), errors.Join(err, failed)
	}
	return aimed(rows, networkTargets), err
}

// translation runs the benchmarks of the translator.
func translation(ctx context.Context) ([]report.Row, error) {
	rows, err := goBench("./netstack/ipv4/xlat", ".", "200ms")(ctx)
	return aimed(rows, networkTargets), err
}

// target is the target for a figure of a benchmark. A benchmark name that ends in a slash matches all below it.
type target struct {
	benchmark, unit string
	atMost          bool
	value           float64
}

// networkTargets lists the project's targets. For egress, these are ratios of processor time, because rates
// mean little on a computer with other load.
var networkTargets = []target{
	{"Attach", "ms-median", true, 15},
	{"Attach100", "ns/op", true, 1e9},
	{"AddService/of=30000", "add-ms", true, 5},
	{"Connect", "ratio", true, 1.3},
	{"Alias", "x-ipv6-cpu", false, 0.8},
	{"Egress/nat64", "x-masquerade-cpu", false, 0.9},
	{"Egress/clat", "x-masquerade-cpu", false, 0.9},
	{"Egress/tun_nat64", "x-tayga-cpu", false, 6},
	{"Egress/tun_clat", "x-tayga-cpu", false, 6},
	{"Egress/tun_nat64", "x-plain-cpu", false, 0.3},
	{"Egress/tun_clat", "x-plain-cpu", false, 0.3},
	{"Carried/carried", "x-tunnel", false, 0.5},
	{"Translate/", "Mpps/core", false, 4},
	{"Translate/", "allocs/op", true, 0},
}

// aimed adds the targets to the figures.
func aimed(rows []report.Row, targets []target) []report.Row {
	for i := range rows {
		for _, t := range targets {
			var value float64
			var unit string
			if _, err := fmt.Sscan(rows[i].Measured, &value, &unit); err != nil || unit != t.unit || !t.concerns(rows[i].What) {
				continue
			}
			sign := ">="
			if t.atMost {
				sign = "<="
			}
			rows[i].Target = fmt.Sprintf("%s %g", sign, t.value)
			rows[i].Ratio = report.Of(value, t.value)
		}
	}
	return rows
}

func (t target) concerns(benchmark string) bool {
	if strings.HasSuffix(t.benchmark, "/") {
		return strings.HasPrefix(benchmark, t.benchmark)
	}
	return benchmark == t.benchmark
}
