package versus

import (
	"os"
	"slices"
	"testing"

	"starling.dev/starling/test/bench/report"
)

func TestRowsCompareMediansWithEachRival(t *testing.T) {
	rows := rowsOf([]contender{
		{name: starlingName, samples: samples{memoryFull: {90, 10, 60}, rollSpread: {2}}},
		{name: kubernetesName, samples: samples{memoryFull: {600}}},
		{name: swarmName, samples: samples{memoryFull: {110, 130}}},
	})

	const measured = "Starling 60 MB; Kubernetes 600 MB; Swarm 120 MB"
	for _, want := range []report.Row{
		{What: memoryFull, Target: "<= 0.19 x Kubernetes", Measured: measured, Ratio: "0.10"},
		{What: memoryFull, Target: "<= 0.65 x Swarm", Measured: measured, Ratio: "0.50"},
		{What: rollSpread, Measured: "Starling 2.00 s"},
	} {
		if !slices.Contains(rows, want) {
			t.Errorf("got %+v, want %+v among them", rows, want)
		}
	}
}

func TestOneFailedRequestInAnyRoundIsReported(t *testing.T) {
	rows := rowsOf([]contender{{name: starlingName, samples: samples{rollTen + sent: {10, 10, 10}, rollTen + failed: {0, 1, 0}}}})
	if want := (report.Row{What: rollTen + failed, Target: "none", Measured: "Starling 1 of 30"}); !slices.Contains(rows, want) {
		t.Errorf("got %+v, want %+v among them", rows, want)
	}
}

func TestRivalsAreChosenByName(t *testing.T) {
	t.Setenv("PATH", "")
	for beside, want := range map[string]int{"": 1, "Kubernetes": 1, Rivals: 2} {
		if all, err := contenders(workshop{}, Options{Beside: beside}); len(all) != want || err != nil {
			t.Errorf("beside %q, with nothing installed: got %d contenders and %v, want %d", beside, len(all), err, want)
		}
	}

	if _, err := contenders(workshop{}, Options{Beside: "swarm,k8s"}); err == nil {
		t.Error("an unknown rival is accepted")
	}
}

func TestAllOnIsComparedWithTheBuildBeforeOrElseWithTheDefaults(t *testing.T) {
	all := []contender{{name: "Starling", samples: samples{memoryEmpty: {100}}}, {name: allOnName, samples: samples{memoryEmpty: {105}}}}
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
	if reads := counter("io", "syscr:", self); reads <= 0 || contextSwitches(self) <= 0 {
		t.Errorf("%v reads, %v context switches", reads, contextSwitches(self))
	}
}
