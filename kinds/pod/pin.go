package pod

import (
	"cmp"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
)

// PinImage gives a container of a spec the digest that a pod runs, in place, if both name one tag. That may have moved since. It does
// not believe a member's report of the digest.
func PinImage(spec api.Fields, container string, p *lifecycle.Object) {
	at := api.Child("spec.containers", container)
	image, pulled := spec.String(at+".image"), p.Results["image"]
	digest := api.Fields(pulled.Outputs).String(api.Child("status.images", container))
	resolved := api.Fields(pulled.Outputs).String(api.Child("status.resolved", container))
	if digest != "" && !pulled.Untrusted && strings.HasPrefix(resolved, image+" ") && !strings.Contains(image, "@") {
		spec[at+".image"] = api.Str(image + "@" + digest)
		delete(spec, at+".refresh")
	}
}

// PinKept writes the digests that a revision of a workload ran into its spec, as updates. The arguments are those of [KeptDigest].
func PinKept(status api.Fields, loop string, revision uint64, spec api.Fields) {
	for _, container := range spec.Keys("spec.containers") {
		image := update.Tag(spec, container) + "@" + KeptDigest(status, loop, revision, spec, container)
		if checkImage(image) == nil { // neither part is missing
			spec[api.Child(update.Images, container)] = api.Str(image)
		}
	}
}

// DigestLoop returns the loop that keeps the digests of a kind of workload in its status.
func DigestLoop(kind api.Table) string { return cmp.Or(kind.Parent, LoopImage) }
