package job

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
)

const (
	indexVariable = "STARLING_INDEX"
	keptRuns      = 3
	firstPause    = 5 * time.Second
)

// beginNext begins the first queued run, once no earlier one is open or has a pod that may run.
func beginNext(s state, runs []run, c *clock) []run {
	runs, busy := slices.Clone(runs), s.Restore.Pending()
	for i, r := range runs {
		if r.state == Queued && !busy {
			r.state, r.started = Running, c.now
			runs[i] = judge(s, r, c) // it may have pods already
		}
		busy = busy || runs[i].open() || s.mayRun(r.name)
	}
	return runs
}

// podsToCreate returns the pods that are due, up to spec.parallel for each run. A pod that can't start gets the current spec.
func podsToCreate(s state, runs []run, c *clock) (children []lifecycle.Child) {
	for _, r := range runs {
		room := s.Spec.Parallel()
		for i := int64(0); r.state == Running && i < s.Spec.Completions() && room > 0; i++ {
			switch attempt, p := s.lastAttempt(r.name, i); {
			case p.succeeded():
				continue
			case p.Phase == "", p.Phase == podStuck:
				children = append(children, newPod(s, r.name, i, attempt))
			case p.failed() && isRetryDue(p.Ended.Value, attempt, c):
				children = append(children, newPod(s, r.name, i, attempt+1))
			}
			room--
		}
	}
	return children
}

// isRetryDue reports whether the pause after a failed attempt is over. There is none after an end that a wrong clock has dated.
func isRetryDue(ended time.Time, attempt int64, c *clock) bool {
	return ended.After(c.now.Add(punctual)) || c.reached(ended.Add(retry.Delay(firstPause, retry.NoLimit, int(attempt)+1)))
}

func newPod(s state, run string, index, attempt int64) lifecycle.Child {
	spec, t := s.Images.Locked(podSpec(api.Fields(s.Spec)), s.Revision), ticket(run, index, attempt)
	spec[pod.FieldTicket] = api.Str(t)
	if s.Pins != "" {
		spec[pod.FieldPins] = string(s.Pins)
	}
	for _, name := range fields.PodSpec(spec).Containers().Keys() {
		spec[api.Join("spec", "containers", name, "env", indexVariable)] = api.Str(fmt.Sprint(index))
	}
	return lifecycle.Child{Key: s.podKey(t), Slot: int(index), Fields: spec, Note: "run " + run}
}

func podSpec(f api.Fields) api.Fields {
	spec := own.Spec(f)
	update.Resolve(spec)
	spec["spec.restart"] = api.Str(host.RestartNever)
	return spec
}

// dropOld deletes the pods of closed runs, except the ended pods of the latest ones, which have the logs. It returns the runs without
// the older ones, once their pods have stopped.
func dropOld(s state, runs []run, c *clock) (kept []run, children []lifecycle.Child) {
	closed := 0
	for _, r := range slices.Backward(runs) {
		if !r.open() {
			closed++
		}
		isOld := !r.open() && closed > keptRuns
		if !isOld || s.mayRun(r.name) {
			kept = append(kept, r)
		}

		switch {
		case r.open():
		case awaitsRecord(s, r):
			c.reached(c.now.Add(time.Second)) // asks for the next decision
		default:
			for _, t := range s.ticketsOf(r.name) {
				if isOld || s.Pods[t].Phase != podEnded {
					children = append(children, lifecycle.Child{Key: s.podKey(t), Delete: true, Note: "its run is over"})
				}
			}
		}
	}
	slices.Reverse(kept)
	return kept, children
}

// awaitsRecord reports whether the message of a run has a cause that would vanish with its pod. The engine discards the status of a
// decision that deletes pods, so that waits for the next one.
func awaitsRecord(s state, r run) bool {
	return strings.Contains(r.message, neverStarted) && s.Last.Runs[r.name].Message.Value != r.message
}
