package facts

import (
	"context"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/diagnose/facts/quote"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// endedContainer is a container that has exited with an error and is not restarted, or that has completed a job's work.
type endedContainer struct {
	container.Ref
	podID, id            string
	failed, confidential bool
}

// failures returns the check that quotes the output of ended containers. Their steps are done, so no step's message has it.
func (k *Containers) failures() observe.Check {
	var known map[endedContainer]container.Ended // the output no longer changes, so it is read once
	return observe.NewCheck("the failed containers", 30*time.Second, func(ctx context.Context) (found []finding.Finding, err error) {
		var pods []endedPod
		if err := k.eachStarted(ctx, func(o *lifecycle.Object) { pods = append(pods, endOf(o)...) }); err != nil {
			return nil, err
		}

		before := known
		known = map[endedContainer]container.Ended{}
		for _, c := range ofLatestRuns(pods) {
			ended, read := before[c]
			if !read {
				ended, read = k.readEnd(ctx, c)
			}
			if read {
				known[c] = ended
				found = append(found, container.EndedRules.Judge(ended)...)
			}
		}
		return found, nil
	})
}

// endedPod is a pod with one failed container, or with some that have completed a job's work.
type endedPod struct {
	// workload is its job, or else the pod itself. run is the job's run.
	workload, run string
	at            time.Time
	containers    []endedContainer // never empty
}

// afterRun matches the pod's index and attempt, which follow the run's name in a ticket.
var afterRun = lazy.Regexp(`-\d+(?:-retry\d+)?$`)

func runOf(ticket string) string { return afterRun().ReplaceAllString(ticket, "") }

// endOf returns nil if no container of a pod has ended.
func endOf(o *lifecycle.Object) []endedPod {
	result, ticket := o.Results["container"], o.Fields.String(pod.FieldTicket)
	failed, _ := pod.FailedExit(result.Outputs)
	if failed == "" && ticket == "" {
		return nil
	}

	p := endedPod{workload: o.Key.String(), at: result.Finished}
	if ticket != "" {
		p.workload, p.run = pod.Owner(o), runOf(ticket)
	}
	for _, name := range result.Outputs.Keys("status.containers") {
		is := api.Child("status.containers", name)
		if name == failed || (failed == "" && result.Outputs.Has(is+".exit")) {
			p.containers = append(p.containers, endedContainer{
				Ref: containerRef(o, name), podID: o.ID, id: result.Outputs.String(is + ".id"),
				failed: name == failed, confidential: pod.Confidential(o.Fields, result.Outputs),
			})
		}
	}

	if len(p.containers) == 0 || (failed == "" && result.Outputs.Bool("status.running")) {
		return nil
	}
	return []endedPod{p}
}

// ofLatestRuns returns the containers of one pod for each workload: the last that has failed in its latest run, or else the last.
func ofLatestRuns(pods []endedPod) (list []endedContainer) {
	slices.SortStableFunc(pods, func(a, b endedPod) int { return a.at.Compare(b.at) })
	chosen := map[string]endedPod{}
	for _, p := range pods {
		earlier, ok := chosen[p.workload]
		if !ok || p.run != earlier.run || p.containers[0].failed || !earlier.containers[0].failed {
			chosen[p.workload] = p
		}
	}

	for _, workload := range slices.Sorted(maps.Keys(chosen)) {
		list = append(list, chosen[workload].containers...)
	}
	return list
}

// readEnd reads the end of a container's output. read is false if a later look may find more, as when a secret arrives.
func (k *Containers) readEnd(ctx context.Context, c endedContainer) (ended container.Ended, read bool) {
	const searched, quoted = 50, 5
	var lines []string
	err := k.Runtime.Logs(ctx, c.podID, c.Name, oci.LogOptions{Tail: searched}, func(l oci.LogLine) error {
		lines = append(lines, l.Text)
		return nil
	})
	if err != nil {
		return container.Ended{}, false // it wrote nothing, or its pod is gone
	}

	lines = k.maskOf(ctx, c.Pod, c.podID, c.confidential).Lines(lines)
	ended = container.Ended{Ref: c.Ref, Failed: c.failed, Lines: lines[max(len(lines)-quoted, 0):], Error: quote.LastError(lines)}
	return ended, len(lines) > 0 || (!c.failed && !c.confidential)
}
