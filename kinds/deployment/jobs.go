package deployment

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// A pod checks dependsOn only before its first start, and a rollout changes pods in place. So the rollout itself waits
// for jobs, or a new program would start before its migration.

// awaited is the derived field with the key of such a job.
const awaited = "revisions.awaited"

var jobs = api.NewCatalog(nil, job.Kind().Table)

func deriveAwaited(o *lifecycle.Object, v lifecycle.Cluster, fields api.Fields) {
	for _, name := range pod.Required(o.Fields) {
		if key, err := jobs.ParseKey(name); err == nil {
			if j, ok := v.Object(key); ok && !j.Deleted && !job.Done(j) {
				fields[awaited] = api.Str(key.String())
			}
		}
	}
}

// exempt reports whether a change can't make a pod run a new program before the job: the pod still waits for its
// requirements, or it has the newest revision already and is broken. A pod that merely doesn't serve is not exempt,
// since none serves after a power cut.
func exempt(o *lifecycle.Object, c lifecycle.ChildState) bool {
	return !c.Ready && !c.Available && (c.Object.Results["objects"].Code == api.ObjectNotUp || c.Object.Fields.Int("spec.parent.revision") == int64(o.Revisions.Newest))
}

// allowed returns the template that each slot may have now.
func (d *deployment) allowed() []string {
	want := slices.Clone(d.want)
	for _, s := range d.slots {
		at := fmt.Sprint("children.", s.index)
		waits := d.in.Fields.Has(awaited) && !d.in.Fields.Has(at+".exempt")
		if s.index < len(want) && (d.in.Fields.Has(at+".frozen") || waits && want[s.index] == d.newest) {
			want[s.index] = s.template
		}
	}
	return want
}
