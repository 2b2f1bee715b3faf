package versus

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/test/bench/report"
)

// figure is a row of a report.
type figure struct{ name, unit, target string }

// comparison is a figure of [Peers], with the targets for its ratios to Kubernetes and to Swarm.
type comparison struct{ name, unit, kubernetes, swarm string }

var comparisons = []comparison{
	{memoryEmpty, "%.0f MB", "", "<= 0.85"},
	{memoryFull, "%.0f MB", "<= 0.19", "<= 0.65"},
	{restEmpty, "%.2f %%", "", "<= 1"},
	{restFull, "%.2f %%", "", "<= 0.7"},
	{startOne, "%.2f s", "<= 0.25", "<= 0.55"},
	{startFifty, "%.1f s", "<= 0.45", "<= 0.67"},
	{rollTen, "%.2f s", "<= 1", "<= 1.2"},
	{rollProbed, "%.2f s", "<= 0.5", ""},
	{rollSlow, "%.1f s", "", ""},
	{rollSlowProbed, "%.1f s", "", ""},
	{listAll, "%.0f ms", "", "<= 1"},
	{writeRate, "%.0f", ">= 3.8", ""},
	{rollSpread, "%.2f s", "", ""},
	{rollSpreadProbed, "%.2f s", "", ""},
	{deployServes, "%.2f s", "", ""},
	{deployReturns, "%.2f s", "", ""},
}

var rollouts = []string{rollTen, rollProbed, rollSlow, rollSlowProbed, rollSpread, rollSpreadProbed, deployServes}

func rowsOf(all []contender) (rows []report.Row) {
	for _, c := range comparisons {
		rows = append(rows, c.row(all, kubernetesName, c.kubernetes))
	}

	for _, name := range rollouts {
		counts := func(s samples) string { return fmt.Sprintf("%.0f of %.0f", s.sum(name+failed), s.sum(name+sent)) }
		rows = append(rows, report.Row{What: name + failed, Target: "none", Measured: describe(all, name+failed, counts)})
	}

	rows = append(rows,
		limitRow(all, rollSlow+readiness, "s", 0.3),
		limitRow(all, rollSlowProbed+readiness, "s", 0.3),
		limitRow(all[:1], besideShim, "MB", 0.5),
	)

	for _, c := range comparisons {
		if c.swarm != "" && samplesOf(all, swarmName) != nil {
			rows = append(rows, c.row(all, swarmName, c.swarm))
		}
	}
	return rows
}

// row has the medians of all contenders, and the ratio of Starling's to a rival's.
func (c comparison) row(all []contender, rival, target string) report.Row {
	if target != "" {
		target += " x " + rival
	}
	return report.Row{
		What:     c.name,
		Target:   target,
		Measured: describe(all, c.name, func(s samples) string { return fmt.Sprintf(c.unit, s.median(c.name)) }),
		Ratio:    report.Of(all[0].samples.median(c.name), samplesOf(all, rival).median(c.name)),
	}
}

// limitRow has the medians of all contenders, and the ratio of Starling's to a limit.
func limitRow(all []contender, name, unit string, limit float64) report.Row {
	return report.Row{
		What:     name,
		Target:   fmt.Sprint("<= ", limit, " ", unit),
		Measured: describe(all, name, func(s samples) string { return fmt.Sprintf("%.2f %s", s.median(name), unit) }),
		Ratio:    report.Of(all[0].samples.median(name), limit),
	}
}

// describe lists the contenders that have a figure, each with its text.
func describe(all []contender, figure string, text func(samples) string) string {
	var texts []string
	for _, c := range all {
		if c.samples[figure] != nil {
			texts = append(texts, c.name+" "+text(c.samples))
		}
	}
	return strings.Join(texts, "; ")
}

// samplesOf returns nil for a contender that did not take part.
func samplesOf(all []contender, name string) samples {
	if at := slices.IndexFunc(all, func(c contender) bool { return c.name == name }); at >= 0 {
		return all[at].samples
	}
	return nil
}

// allOnRows compares a watched machine with the build before, if that was measured, and else with the default settings.
func allOnRows(all []contender) (rows []report.Row) {
	if samplesOf(all, allOnName) == nil {
		return nil
	}

	base := all[0].name
	if samplesOf(all, beforeName) != nil {
		base = beforeName
	}

	for _, f := range comparisons[:4] { // memory and rest
		on, off := samplesOf(all, allOnName).median(f.name), samplesOf(all, base).median(f.name)
		rows = append(rows, report.Row{
			What:     f.name + ", with alerts, shipping and scrapes",
			Measured: fmt.Sprintf(f.unit+"; %s "+f.unit, on, base, off), Ratio: report.Of(on, off),
		})
	}
	return rows
}
