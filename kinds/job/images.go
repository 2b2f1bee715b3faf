package job

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// A revision keeps the digests that its first pod has got. All later pods get them, and so does a rollback to it. A job that runs later
// takes them from the deployments of its project, since its tags may move before its first run.

// deploymentLoop is the loop that keeps the digests of a deployment.
const deploymentLoop = "deployment"

// imagesOf returns the digests of a job's revisions: the recorded ones, and those that its pods have got since.
func imagesOf(o *lifecycle.Object, c lifecycle.Cluster) *digests.History {
	history, newest := digests.Read(o.Results[stepRuns].Outputs, loop), int64(o.Revisions.Newest)
	for _, p := range latestFirst(c.Children(o, loop)) {
		revision := min(fields.PodSpecParent(p.Fields).Revision(), newest) // later revisions have not changed the pods
		for _, container := range fields.PodSpec(p.Fields).Containers().Keys() {
			if source := digests.SourceOf(p.Fields, container); history.Lookup(container, revision, source) == "" {
				history.Record(container, revision, source, pod.ResolvedDigest(p, container))
			}
		}
	}

	if o.Revisions.Restores > 0 {
		history.Restore(podSpec(o.Fields), newest, int64(o.Revisions.Restores))
	}
	if RunsLater(o.Fields) {
		spec := podSpec(o.Fields)
		for _, container := range fields.PodSpec(spec).Containers().Keys() {
			if source := digests.SourceOf(spec, container); history.Lookup(container, newest, source) == "" {
				history.Record(container, newest, source, projectDigest(o.Key.Namespace, source, c))
			}
		}
	}
	return history
}

// RunsLater reports whether a job has a schedule, or is manual.
func RunsLater(f api.Fields) bool { return f.Has("spec.schedule") || f.Bool("spec.manual") }

// projectDigest returns the digest that a deployment of a namespace runs for a source, or "".
func projectDigest(namespace string, source digests.Source, c lifecycle.Cluster) string {
	for _, d := range c.Objects("Deployment") {
		if d.Key.Namespace != namespace || d.Deleted {
			continue
		}
		for _, container := range fields.PodSpec(d.Fields).Containers().Keys() {
			if digests.SourceOf(d.Fields, container) != source {
				continue
			}
			if digest := pod.KeptDigest(d.Status(), deploymentLoop, d.Revisions.Newest, d.Fields, container); digest != "" {
				return digest
			}
		}
	}
	return ""
}

// latestFirst returns pods by the time at which they got their images.
func latestFirst(children []lifecycle.ChildState) (pods []*lifecycle.Object) {
	for _, child := range children {
		pods = append(pods, child.Object)
	}
	slices.SortFunc(pods, func(a, b *lifecycle.Object) int {
		return cmp.Or(b.Results["image"].Finished.Compare(a.Results["image"].Finished), a.Key.Compare(b.Key))
	})
	return pods
}

// PodSpec returns the spec that the next pods of a job share.
func PodSpec(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	return imagesOf(o, c).Locked(podSpec(o.Fields), int64(o.Revisions.Newest))
}

// NextDigest returns the digest that a job's next run would give a container, or "" if that would look up the tag.
func NextDigest(o *lifecycle.Object, c lifecycle.Cluster, container string) string {
	source := digests.SourceOf(podSpec(o.Fields), container)
	if _, digest, named := strings.Cut(source.Image, "@"); named {
		return digest
	}
	return imagesOf(o, c).Lookup(container, int64(o.Revisions.Newest), source)
}
