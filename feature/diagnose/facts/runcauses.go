package facts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// causesPerRun limits the causes of one run, so that it can't displace the other findings of its machine.
const causesPerRun = 3

// runCauses keeps the causes that the checks have found for the pods of jobs. The kernel forgets a refusal after minutes, and a
// deadline deletes the pod, while people look at a failed job hours later. Checks run one at a time, so it needs no lock.
type runCauses struct {
	// query calls look with the function that finds objects.
	query func(ctx context.Context, look func(objects)) error
	kept  []runCause
}

type objects func(api.Key) (*lifecycle.Object, bool)

type runCause struct {
	jobRun
	finding.Finding
	// check is the name of the check that still reports it for the pod itself, or "".
	check string
}

type jobRun struct {
	job        api.Key
	jobID, run string
}

// keepingRunCauses returns the checks, and one that reports their causes for the jobs that have failed.
func keepingRunCauses(core *peer.Driver, checks []observe.Check) []observe.Check {
	r := &runCauses{query: func(ctx context.Context, look func(objects)) error {
		return core.Query(ctx, func(c *peer.Core) { look(c.Cluster(nil).Object) })
	}}
	return r.wrap(checks)
}

func (r *runCauses) wrap(checks []observe.Check) (list []observe.Check) {
	for _, c := range checks {
		list = append(list, observe.Tap(c, func(ctx context.Context, found []finding.Finding) error { return r.note(ctx, c.Name, found) }))
	}
	return append(list, observe.NewCheck("the failed runs of jobs", 10*time.Second, r.report))
}

// note keeps those findings of a check that may explain the failure of a job's pod.
func (r *runCauses) note(ctx context.Context, check string, found []finding.Finding) error {
	for i := range r.kept {
		if r.kept[i].check == check {
			r.kept[i].check = ""
		}
	}

	var causes []finding.Finding
	for _, f := range found {
		isOfPod := kinds.Catalog().Table(f.Object.Kind).HasContainers
		if isOfPod && f.Layer <= finding.Cause && (f.Explains&finding.Failing != 0 || f.From != "") {
			causes = append(causes, observe.InSentences(f))
		}
	}
	if len(causes) == 0 {
		return nil
	}

	return r.query(ctx, func(find objects) {
		for _, f := range causes {
			r.keep(find, check, f)
		}
	})
}

func (r *runCauses) keep(find objects, check string, f finding.Finding) {
	client, err := kinds.Catalog().ParseKey(cmp.Or(f.From, f.Object.String())) // the server's machine may have seen the refusal
	if err != nil {
		return
	}
	o, exists := find(client)
	if !exists || !o.Fields.Has(pod.FieldTicket) {
		return
	}
	owner, err := kinds.Catalog().ParseKey(pod.Owner(o))
	if err != nil {
		return
	}

	run := jobRun{owner, o.Fields.String("spec.parent.id"), runOf(o.Fields.String(pod.FieldTicket))}
	next := runCause{jobRun: run, Finding: f}
	if client == f.Object {
		next.check = check
	}

	others := 0
	for i, c := range r.kept {
		if c.jobRun == run && c.Code == f.Code && c.To == f.To {
			r.kept[i] = next
			return
		}
		if c.jobRun == run {
			others++
		}
	}
	if others < causesPerRun {
		r.kept = append(r.kept, next)
	}
}

// report returns the causes of each job's last ended run, if that has failed. It forgets those of earlier runs.
func (r *runCauses) report(ctx context.Context) (list []finding.Finding, err error) {
	if len(r.kept) == 0 {
		return nil, nil
	}

	err = r.query(ctx, func(find objects) {
		var kept []runCause
		for _, c := range r.kept {
			o, exists := find(c.job)
			if !exists || o.ID != c.jobID {
				continue
			}

			status := o.Results["runs"].Outputs
			hasFailed := lastFailedRun(status) == c.run
			if hasFailed || slices.Contains(job.Open(status), c.run) {
				kept = append(kept, c)
			}
			if hasFailed && c.check == "" {
				list = append(list, c.ofJob())
			}
		}
		r.kept = kept
	})
	return list, err
}

// lastFailedRun returns the name of a job's last run that has succeeded or failed, if it has failed.
func lastFailedRun(status api.Fields) (name string) {
	last := int64(-1)
	for _, key := range status.Keys("status.runs") {
		run := status.Sub(api.Child("status.runs", key))
		switch state, number := run.String("state"), run.Int("number"); {
		case number < last:
		case state == job.Succeeded:
			last, name = number, ""
		case state == job.Failed:
			last, name = number, key
		}
	}
	return name
}

// ofJob returns the cause as one of the past, which is no harm in itself.
func (c runCause) ofJob() finding.Finding {
	return finding.Finding{
		Object: c.job, Code: c.Code, Layer: finding.Cause, Explains: finding.Failing, Remedy: c.Remedy,
		Sentence: fmt.Sprintf("during its run %s: %s", c.run, c.Sentence),
	}
}
