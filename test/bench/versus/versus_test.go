package versus

import (
	"os"
	"slices"
	"testing"

	"starling.dev/starling/test/bench/report"
)

func TestRowsCompareMediansWithSwarm(t *testing.T) {
	rows := rowsOf([]contender{
		{name: "Starling", samples: samples{memoryEmpty: {90, 10, 60}}},
		{name: "Swarm", samples: samples{memoryEmpty: {110, 130}}},
	})
	want := report.Row{What: memoryEmpty, Target: "<= 0.85 x Swarm", Measured: "Starling 60 MB; Swarm 120 MB", Ratio: "0.50"}
	if !slices.Contains(rows, want) {
		t.Errorf("got %+v, want %+v among them", rows, want)
	}

	if alone := rowsOf([]contender{{name: "Starling", samples: samples{memoryEmpty: {60}}}}); alone[0].Ratio != "" {
		t.Errorf("without Swarm: %+v", alone[0])
	}
}

func TestOneFailedRequestInAnyRoundIsReported(t *testing.T) {
	rows := rowsOf([]contender{{name: "Starling", samples: samples{rollSent: {10, 10, 10}, rollFailed: {0, 1, 0}}}})
	if want := (report.Row{What: rollFailed, Target: "none", Measured: "1 of 30, in all rounds"}); !slices.Contains(rows, want) {
		t.Errorf("got %+v, want %+v among them", rows, want)
	}
}

func TestAllOnIsComparedWithTheBuildBeforeOrElseWithTheDefaults(t *testing.T) {
	all := []contender{{name: "Starling", samples: samples{memoryEmpty: {100}}}, {name: allOn, samples: samples{memoryEmpty: {105}}}}
	if got := allOnRows(all)[0]; got.Ratio != "1.05" || got.Measured != "105 MB; Starling 100 MB" {
		t.Errorf("without an earlier build: %+v", got)
	}

	all = append(all, contender{name: "before", samples: samples{memoryEmpty: {70}}})
	if got := allOnRows(all)[0]; got.Ratio != "1.50" || got.Measured != "105 MB; before 70 MB" {
		t.Errorf("with one: %+v", got)
	}
}

func TestLabRowsCompareTheLargestLab(t *testing.T) {
	rows := labRows([]samples{{startCPU: {5}}, {}, {restCPU: {0.5}}, {startCPU: {20}, restCPU: {0.6}}})
	var ratios []string
	for _, row := range rows {
		if row.Ratio != "" {
			ratios = append(ratios, row.Ratio)
		}
	}
	if want := []string{"4.00", "1.20"}; !slices.Equal(ratios, want) {
		t.Errorf("got %v, want %v", ratios, want)
	}
}

func TestTheKernelsFiguresAreFound(t *testing.T) {
	self := os.Getpid()
	if processes()[self][0] != os.Args[0] || megabytes(self) <= 0 || cpuTime(self) <= 0 || busySeconds() <= 0 {
		t.Errorf("%v: %v MB, %v; the computer: %v s", processes()[self], megabytes(self), cpuTime(self), busySeconds())
	}
}
