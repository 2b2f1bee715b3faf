package metrics

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/replica"
)

// Write writes a peer's metrics in Prometheus' text format 0.0.4.
func Write(w io.Writer, c *peer.Core) {
	e := exposition{w}
	e.family("starling_objects", "gauge", "Number of objects by kind and state, as seen by this peer.")
	verdicts := c.Verdicts()
	for _, kind := range slices.Sorted(maps.Keys(verdicts)) {
		for _, v := range []lifecycle.State{lifecycle.Converged, lifecycle.Progressing, lifecycle.Blocked, lifecycle.Failed} {
			e.value("starling_objects", float64(verdicts[kind][v]), "kind", kind, "verdict", string(v))
		}
	}
	e.family("starling_machine_up", "gauge", "Whether this peer can reach the machine.")
	for _, m := range c.Members() {
		up := 0.0
		if m.Alive {
			up = 1
		}
		e.value("starling_machine_up", up, "machine", m.Name)
	}
	figures := c.Figures()
	e.family("starling_log_entries_total", "counter", "Number of log entries that this peer holds.")
	e.value("starling_log_entries_total", float64(figures["entries"]))
	e.family("starling_actions", "gauge", "Number of steps that this peer is running.")
	e.value("starling_actions", float64(figures["actions"]))
	e.family("starling_unreadable_changes_total", "counter", "Number of changes that this peer discarded because no other peer could read them. This indicates a bug.")
	e.value("starling_unreadable_changes_total", float64(figures["unreadable"]))
	e.timings(c.Timings(time.Time{}))
	e.churn(c)
	e.backups(c)
}

// WriteGoroutines writes the number of the peer's goroutines, under the name that dashboards for Go programs expect.
func WriteGoroutines(w io.Writer, n int) {
	e := exposition{w}
	e.family("go_goroutines", "gauge", "Number of goroutines of this peer.")
	e.value("go_goroutines", float64(n))
}

// exposition writes metric families.
type exposition struct{ w io.Writer }

func (e exposition) family(name, kind, help string) {
	fmt.Fprintf(e.w, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
}

var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// value writes one sample. labels alternates names and values.
func (e exposition) value(name string, v float64, labels ...string) {
	var pairs []string
	for i := 0; i+1 < len(labels); i += 2 {
		pairs = append(pairs, fmt.Sprintf(`%s="%s"`, labels[i], labelEscapes.Replace(labels[i+1])))
	}
	if len(pairs) > 0 {
		name += "{" + strings.Join(pairs, ",") + "}"
	}
	fmt.Fprintf(e.w, "%s %g\n", name, v)
}

// timings writes quantiles over the latest results, as `peer analyze` shows them. They are gauges because the
// window moves on.
func (e exposition) timings(list []replica.Timing) {
	quantiles := func(name, help string, of func(replica.Timing) replica.Quantiles) {
		e.family(name, "gauge", help)
		for _, t := range list {
			q := of(t)
			e.value(name, q.P50.Seconds(), "kind", t.Kind, "step", t.Step, "quantile", "0.5")
			e.value(name, q.P99.Seconds(), "kind", t.Kind, "step", t.Step, "quantile", "0.99")
		}
	}
	quantiles("starling_step_worked_seconds", "Duration of the latest runs of a step in the whole cluster.", func(t replica.Timing) replica.Quantiles { return t.Worked })
	quantiles("starling_step_waited_seconds", "Time that the latest runs of a step waited before they started.", func(t replica.Timing) replica.Quantiles { return t.Waited })
	e.family("starling_step_latest_runs", "gauge", "Number of the latest results of a step, by outcome.")
	for _, t := range list {
		e.value("starling_step_latest_runs", float64(t.Runs-t.Failures), "kind", t.Kind, "step", t.Step, "result", "done")
		e.value("starling_step_latest_runs", float64(t.Failures), "kind", t.Kind, "step", t.Step, "result", "failed")
	}
}

func (e exposition) churn(c *peer.Core) {
	list, _ := c.Churn(time.Time{})
	e.family("starling_loop_latest_entries", "gauge", "Number of the latest results of a loop.")
	for _, l := range list {
		e.value("starling_loop_latest_entries", float64(l.Entries), "loop", l.Loop)
	}
	e.family("starling_loop_held", "gauge", "Number of objects for which this peer delays a loop because its entry budget is used up.")
	for _, l := range list {
		e.value("starling_loop_held", float64(l.Held), "loop", l.Loop)
	}
}

func (e exposition) backups(c *peer.Core) {
	for _, m := range []struct {
		name, help string
		of         func(*lifecycle.Object) int64
	}{
		{"success_timestamp_seconds", "When the last successful backup of a volume began, or 0.", func(o *lifecycle.Object) int64 { return o.Status().Time("status.backup.time").Unix() }},
		{"due_timestamp_seconds", "When the next backup of a volume is or was due, or 0.", func(o *lifecycle.Object) int64 { return volume.Of(o).Due().Unix() }},
		{"failed", "Whether the last attempt to back up a volume failed.", func(o *lifecycle.Object) int64 { return int64(min(len(o.Results["backup"].Code), 1)) }},
	} {
		e.family("starling_backup_"+m.name, "gauge", m.help)
		for _, o := range c.Objects(volume.Key("", "").Kind) {
			if o.Fields.Has("spec.backup.to") {
				e.value("starling_backup_"+m.name, float64(max(m.of(o), 0)), "namespace", o.Key.Namespace, "volume", o.Key.Name)
			}
		}
	}
}
