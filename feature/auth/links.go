package auth

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// mayLink returns an error if edits link a namespace to one that the caller may not change. The pods there would find the caller's
// names. A link that the namespace has already needs no right, so its own people can go on applying.
func (c Caller) mayLink(cluster lifecycle.View, edits []peer.Edit) *api.Error {
	for _, e := range edits {
		for _, link := range e.Fields.Strings(service.FieldLinks) {
			other, _, _ := strings.Cut(link, "/")
			need := Need{Right: Change, Namespace: other, Because: fmt.Sprintf("%s would offer its names in %s", e.Key, other)}
			if !c.Has(need) && !hasLink(cluster, e.Key.Namespace, link) {
				return c.May(need)
			}
		}
	}
	return nil
}

// hasLink reports whether a service of one namespace has a link. One for another domain does not count.
func hasLink(cluster lifecycle.View, from, link string) bool {
	return slices.ContainsFunc(cluster.Objects("Service"), func(o *lifecycle.Object) bool {
		return o.Key.Namespace == from && !o.Deleted && slices.Contains(o.Fields.Strings(service.FieldLinks), link)
	})
}
