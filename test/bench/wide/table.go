package wide

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"starling.dev/starling/test/bench/report"
)

// floor is the least processor time that a ratio divides by. Below it, the start of a program and the peers' rest distort a figure.
const floor = 15 * time.Millisecond

// row holds the results of a probe, at the usual size and at ten times that.
type row struct {
	name         string
	limit        float64 // of the growth
	costs, plain [2]cost
	err          error // the first failure
}

func (r *row) fail(err error) { r.err = cmp.Or(r.err, err) }

func ratio(of, to cost) float64 { return float64(of.cpu()) / float64(max(to.cpu(), floor)) }

// gap compares the probe with its baseline at the larger size.
func (r row) gap() float64 { return ratio(r.costs[1], r.plain[1]) }

func (r row) growth() float64 { return ratio(r.costs[1], r.costs[0]) }

// growsTooFast allows more than the limit where the baseline itself grows more.
func (r row) growsTooFast() bool { return r.growth() > max(r.limit, ratio(r.plain[1], r.plain[0])) }

type table []row

// print writes the rows with the largest gap first, and then the failures.
func (t table) print(out io.Writer, title string) error {
	fmt.Fprintf(out, "%s: times in ms, at the usual size and at ten times that; the other figures are of the larger size\n", title)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "gap\tgrowth\twall\twall\tcpu\tcpu\tservers\tMB\tserver MB\tplain wall\tcpu\tMB\t")

	var failures string
	for _, r := range slices.SortedStableFunc(slices.Values(t), func(a, b row) int { return cmp.Compare(b.gap(), a.gap()) }) {
		if r.err != nil {
			failures += fmt.Sprintf("failed: %s: %v\n", r.name, r.err)
			continue
		}

		usual, large, plain := r.costs[0], r.costs[1], r.plain[1]
		fmt.Fprintf(w, "%.1f\t%.1f\t", r.gap(), r.growth())
		for _, d := range []time.Duration{usual.wall, large.wall, usual.cpu(), large.cpu(), large.servers} {
			fmt.Fprintf(w, "%d\t", d.Milliseconds())
		}
		fmt.Fprintf(w, "%d\t%d\t", large.memory>>20, large.serverMemory>>20)
		fmt.Fprintf(w, "%d\t%d\t%d\t  %s\n", plain.wall.Milliseconds(), plain.cpu().Milliseconds(), plain.memory>>20, r.name)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintln(out, failures)
	return err
}

// verdicts returns the number of probes that have failed or grow too fast, and a row for each of the latter.
func (t table) verdicts() []report.Row {
	var failed int
	var fast []report.Row
	for _, r := range t {
		switch {
		case r.err != nil:
			failed++
		case r.growsTooFast():
			fast = append(fast, report.Row{What: r.name, Target: fmt.Sprintf("<= %.0f x", r.limit), Measured: fmt.Sprintf("%.1f x", r.growth())})
		}
	}

	return append([]report.Row{
		{What: "probes that fail", Target: "0", Measured: fmt.Sprintf("%d of %d", failed, len(t))},
		{What: "probes that grow too fast", Target: "0", Measured: fmt.Sprintf("%d of %d", len(fast), len(t))},
	}, fast...)
}
