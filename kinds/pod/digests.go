package pod

import (
	"fmt"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// resolution is the occasion on which a container's tag was resolved.
type resolution struct {
	image   string
	restart int64
	refresh string // with its lock
}

// String returns the value of status.resolved.
func (r resolution) String() string {
	text := fmt.Sprintf("%s at restart %d", r.image, r.restart)
	if r.refresh != "" {
		text += " and refresh " + r.refresh
	}
	return text
}

// parseResolution reverses [resolution.String]. It returns the zero value for "".
func parseResolution(text string) (r resolution) {
	var rest, restart string
	r.image, rest, _ = strings.Cut(text, " at restart ")
	restart, r.refresh, _ = strings.Cut(rest, " and refresh ")
	r.restart, _ = strconv.ParseInt(restart, 10, 64) // 0 if there is none
	return r
}

// namesDigest reports whether the image has the form NAME@DIGEST, so that there is no tag to resolve.
func (r resolution) namesDigest() bool { return strings.Contains(r.image, "@") }

// lockedDigest returns the digest that the pod's parent has chosen, or "".
func (r resolution) lockedDigest() string {
	_, digest := digests.CutLock(r.refresh)
	return digest
}

func (r resolution) source() digests.Source {
	refresh, _ := digests.CutLock(r.refresh)
	return digests.Source{Image: r.image, Refresh: refresh}
}

// imageState is the step image's input for one container.
type imageState struct {
	Container string
	// Wanted is the resolution that the spec asks for. Last is the one in the status, or zero.
	Wanted, Last resolution
	// LastDigest and LastStale are the outcome of Last; see [imageOutputs].
	LastDigest, LastStale string
	// Restored is the digest that the container ran in the revision of a rollback, or "".
	Restored string
}

// imageStates returns the state of each container, sorted by name.
func imageStates(r imageReads, last imageOutputs) (list []imageState) {
	spec := api.Fields(r.Spec).Clone()
	update.Resolve(spec)

	for name, c := range containersOf(spec).All() {
		list = append(list, imageState{
			Container: name,
			Wanted:    resolution{image: c.Image(), restart: r.Restart, refresh: c.Refresh()},
			Last:      parseResolution(last.Resolved[name]), LastDigest: last.Digests[name], LastStale: last.Stale[name],
			Restored: r.RestoredDigests[name],
		})
	}
	return list
}

// knownDigest returns the digest that a container has to run, or "" if its tag must be resolved. Only another image or refresh does that.
func (s imageState) knownDigest() string {
	switch {
	case s.Restored != "":
		return s.Restored
	case s.Wanted.image == s.Last.image && s.Wanted.refresh == s.Last.refresh:
		return s.LastDigest
	}
	return s.Wanted.lockedDigest()
}

// expectedDigest returns the digest that a plan assumes, or "" if only the pull can tell.
func (s imageState) expectedDigest() string {
	if s.Wanted.namesDigest() && s.Wanted.image == s.Last.image {
		return s.LastDigest
	}
	return s.knownDigest()
}

// pullPlan says how a machine gets an image.
type pullPlan struct {
	Ref string
	// AskRegistry is true if the machine must not trust the image that it has for Ref.
	AskRegistry bool
	// Stale is the earlier failure of the registry, if that still applies.
	Stale string
}

// planPull returns how to get a container's image. keep is the digest that it has to run, or "" to resolve its tag.
func (s imageState) planPull(keep string) pullPlan {
	if keep == "" || s.Wanted.namesDigest() {
		// With a refresh, even a new pod doesn't trust the machine's tag.
		return pullPlan{Ref: s.Wanted.image, AskRegistry: s.Wanted.image == s.Last.image || s.Wanted.refresh != ""}
	}

	p := pullPlan{Ref: s.Wanted.image + "@" + keep}
	if s.Wanted.source() == s.Last.source() && keep == s.LastDigest {
		p.Stale = s.LastStale
	}
	return p
}

// recordDigests returns the history of a pod's images, after a revision has got some digests. The history begins with the first
// change. A pod with a locked digest needs none, since its parent keeps the history.
func recordDigests(last digests.Stored, revision int64, spec fields.PodSpec, states []imageState, got map[string]string) digests.Stored {
	history := digests.Load(last)
	for _, s := range states {
		if s.Wanted.lockedDigest() != "" {
			return nil
		}

		changed := s.Last.image != "" && (s.Wanted.source() != s.Last.source() || got[s.Container] != s.LastDigest)
		if changed && !history.Knows(s.Container) {
			history.Record(s.Container, 0, s.Last.source(), s.LastDigest)
		}
		if history.Knows(s.Container) {
			history.Record(s.Container, revision, s.Wanted.source(), got[s.Container])
		}
	}
	return history.Store(api.Fields(spec))
}

// followsUpdates reports whether a pod's deployment has automatic updates.
func followsUpdates(o *lifecycle.Object, c lifecycle.Cluster) bool {
	parent, ok := deploymentOf(o, c)
	return ok && parent.Fields.Has(update.FieldSchedule) && parent.Fields.String(update.FieldMode) != update.ModeReport
}

// forLostDigest returns a remedy if the message of a failed pull names a digest that the pod has kept for a tag.
func forLostDigest(o *lifecycle.Object, message string) (finding.Remedy, bool) {
	const advice = "The app keeps the digest that it ran before. Load exactly that image, or switch to the tag's current one with %s."
	for _, spec := range containersOf(o.Fields).All() {
		if strings.Contains(message, " "+spec.Image()+"@") {
			return finding.Run(advice, "peer update "+Owner(o)), true
		}
	}
	return finding.Remedy{}, false
}

// ResolvedDigest returns the digest that a pod has got for the current image of a container, or "". It does not believe a member's report.
func ResolvedDigest(p *lifecycle.Object, container string) string {
	pulled := p.Results["image"]
	out := codec.Decode[imageOutputs](pulled.Outputs)
	if pulled.Untrusted || parseResolution(out.Resolved[container]).source() != digests.SourceOf(p.Fields, container) {
		return ""
	}
	return out.Digests[container]
}

// KeptDigest returns the digest that a container has in a revision of a workload, or "" if that is unknown. spec is that of the revision,
// and loop the one that keeps the history in the status.
func KeptDigest(status api.Fields, loop string, revision uint64, spec api.Fields, container string) string {
	spec = spec.Clone()
	update.Resolve(spec)
	source := digests.SourceOf(spec, container)
	if _, digest, named := strings.Cut(source.Image, "@"); named {
		return digest
	}

	history := digests.Read(status, loop)
	if history.Knows(container) {
		return history.Lookup(container, int64(revision), source)
	}

	last := codec.Decode[imageOutputs](status) // the history of a single pod begins with its first change
	if parseResolution(last.Resolved[container]).source() != source {
		return ""
	}
	return last.Digests[container]
}

// DigestsAt returns the digests that a revision ran, as a loop has recorded them in the status of a pod or of its parent.
func DigestsAt(status api.Fields, loop string, revision uint64) []string {
	return digests.Read(status, loop).At(int64(revision))
}
