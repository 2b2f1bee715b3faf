package exemption

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

const metadataName = "metadata"

func metadata() Topic {
	return Topic{
		Name: metadataName, Keeps: "reaches link-local addresses and the metadata service of a cloud",
		Before: "Give `network: {metadata: true}`, or `x-metadata: true` in a Compose file, to those that use the machine's credentials.",
		Uses: func(c lifecycle.Cluster) (uses []Use) {
			for _, o := range workloads(c) {
				if !o.Fields.Has(api.OneOffPath) && !slices.Contains(o.Fields.Strings("spec.host"), "network") {
					uses = append(uses, Use{Object: workloadOf(o)})
				}
			}
			return uses
		},
	}
}

// KeepsMetadata reports whether a pod still reaches link-local and metadata addresses. A one-off pod does not name its app, so it
// does if any app of its project does. Its author can enter that app as well.
func KeepsMetadata(c lifecycle.Cluster, pod *lifecycle.Object) bool {
	if pod.Fields.Has(api.OneOffPath) && len(covered(c, Key(pod.Key.Namespace, metadataName))) > 0 {
		return true
	}
	return Covers(c, metadataName, Use{Object: workloadOf(pod)})
}

// workloadOf returns the parent of a pod, or else the object itself. The parent's kind is in lower case, as in an entry.
func workloadOf(o *lifecycle.Object) api.Key {
	parts := strings.Split(o.Fields.String("spec.parent.object"), "/")
	if o.Key.Kind != "Pod" || len(parts) < 2 {
		return o.Key
	}
	return api.Key{Kind: parts[0], Namespace: o.Key.Namespace, Name: parts[len(parts)-1]}
}
