package network

import (
	"fmt"
	"net/netip"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/netstack/service"
)

// cohorts returns the revision of each endpoint whose deployment judges its revisions by their failed requests. A site would otherwise
// skip a failing new pod before it has had enough requests for a verdict. at has the address of each endpoint.
func cohorts(directory *service.Directory, s service.Service, at []netip.AddrPort) (of map[netip.AddrPort]string) {
	judged := map[string]bool{"": false} // by parent
	for i, e := range s.Endpoints {
		p, _ := directory.Pod(api.Key{Kind: "Pod", Namespace: s.Namespace, Name: e.Pod})
		if _, known := judged[p.Parent]; !known {
			key, _ := kinds.Catalog().KeyFromString(p.Parent) // the zero key has no service
			parent, _ := directory.Service(key)
			judged[p.Parent] = parent.Judged
		}
		if !judged[p.Parent] {
			continue
		}

		if of == nil {
			of = map[netip.AddrPort]string{}
		}
		of[at[i]] = fmt.Sprint(p.Parent, "@", p.Revision)
	}
	return of
}
