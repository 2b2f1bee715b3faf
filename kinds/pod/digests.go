package pod

import (
	"fmt"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/spec/update"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/lifecycle"
)

// derivedRestored is the derived map from containers to the digests that they ran in the revision of a rollback.
const derivedRestored = "restored"

// derivedFollows is true for a restarted pod whose deployment has automatic updates. These choose its images, after snapshots.
const derivedFollows = "follows"

// resolution is the occasion on which a container's tag was resolved.
type resolution struct {
	image   string
	restart int64
	refresh string // with its lock
}

func resolutionOf(spec api.Fields, container string) resolution {
	at := api.Child("spec.containers", container)
	return resolution{spec.String(at + ".image"), spec.Int("lifecycle.restart"), spec.String(at + ".refresh")}
}

// String returns the value of status.resolved.
func (r resolution) String() string {
	text := fmt.Sprintf("%s at restart %d", r.image, r.restart)
	if r.refresh != "" {
		text += " and refresh " + r.refresh
	}
	return text
}

// lastResolution returns the resolution that a status records, or the zero value.
func lastResolution(status api.Fields, container string) (r resolution) {
	var rest, restart string
	r.image, rest, _ = strings.Cut(status.String(api.Child("status.resolved", container)), " at restart ")
	restart, r.refresh, _ = strings.Cut(rest, " and refresh ")
	r.restart, _ = strconv.ParseInt(restart, 10, 64) // 0 if there is none
	return r
}

func (r resolution) source() digests.Source {
	refresh, _ := digests.CutLock(r.refresh)
	return digests.Source{Image: r.image, Refresh: refresh}
}

// knownDigest returns the digest that a container has to run, or "" if its tag must be resolved. A pod that has only
// moved, or whose peer was restarted, keeps its image. A restart of the pod itself resolves the tag again, unless updates follow that.
func knownDigest(in lifecycle.Inputs, container string) string {
	now, before := resolutionOf(in.Fields, container), lastResolution(in.Previous, container)
	restored := in.Fields.String(api.Child(derivedRestored, container))
	_, locked := digests.CutLock(now.refresh)
	if in.Fields.Has(derivedFollows) && update.Tag(in.Fields, container) != "" {
		now.restart = before.restart
	}

	switch {
	case restored != "":
		return restored
	case now == before:
		return in.Previous.String(api.Child("status.images", container))
	case now.image == before.image && now.refresh == before.refresh:
		return ""
	case before.image == "" && now.restart != 0: // the locked image may be gone from its registry
		return ""
	}
	return locked
}

// recordDigests adds the history of a pod's images to the outputs of its step image. The history begins with the first
// change. A pod with a locked digest needs none, since its parent keeps the history.
func recordDigests(in lifecycle.Inputs, out lifecycle.Outputs) {
	history := digests.Read(in.Previous, LoopImage)
	for _, container := range in.Fields.Keys("spec.containers") {
		now, before := resolutionOf(in.Fields, container), lastResolution(in.Previous, container)
		path := api.Child("status.images", container)
		if _, locked := digests.CutLock(now.refresh); locked != "" {
			return
		}

		changed := before.image != "" && (now.source() != before.source() || out[path] != in.Previous[path])
		if changed && !history.Knows(container) {
			history.Record(container, 0, before.source(), in.Previous.String(path))
		}
		if history.Knows(container) {
			history.Record(container, int64(in.Rev), now.source(), out.String(path))
		}
	}
	history.Write(out, in.Fields)
}

// followsUpdates reports whether a pod's deployment has automatic updates.
func followsUpdates(o *lifecycle.Object, c lifecycle.Cluster) bool {
	parent, ok := deploymentOf(o, c)
	return ok && parent.Fields.Has(update.FieldSchedule) && parent.Fields.String(update.FieldMode) != update.ModeReport
}

// forLostDigest returns a remedy if the message of a failed pull names a digest that the pod has kept for a tag.
func forLostDigest(c lifecycle.Cluster, o *lifecycle.Object, message string) (finding.Remedy, bool) {
	const advice = "The app keeps the digest that it ran before. Load exactly that image, or switch to the tag's current one"
	for _, container := range o.Fields.Keys("spec.containers") {
		at := api.Child("spec.containers", container)
		if !strings.Contains(message, " "+o.Fields.String(at+".image")+"@") {
			continue
		}

		_, inDeployment := deploymentOf(o, c)
		canRestart := inDeployment || !o.Fields.Has("spec.parent.object")
		if canRestart && !followsUpdates(o, c) && !o.Derived.Has(api.Child(derivedRestored, container)) {
			return finding.Run(advice+" with %s.", "peer restart "+Owner(o)), true
		}
		return finding.Run(advice+": give "+at+".refresh a new value with %s.", "peer edit "+Owner(o)), true
	}
	return finding.Remedy{}, false
}

// RestoresDigests reports whether all peers of a cluster can restore the digests of a revision.
func RestoresDigests(c lifecycle.Cluster) bool { return digests.Supported(c) }

// DigestsAt returns the digests that a revision ran, as a loop has recorded them in the status of a pod or of its parent.
func DigestsAt(status api.Fields, loop string, revision uint64) []string {
	return digests.Read(status, loop).At(int64(revision))
}
