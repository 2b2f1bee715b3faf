package pod

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// The codes of the findings that follow from a pod's DNS queries.
const (
	NameLacksIPv4 = "NameLacksIPv4"
	NameNotFound  = "NameNotFound"
)

// NamesUsed is the code of the evidence with which a machine lists the servers that a pod has looked up.
const NamesUsed = "NamesUsed"

// LookedUp returns the existing services and deployments that a pod has looked up.
func LookedUp(s *lifecycle.Scene, key api.Key) (servers []*lifecycle.Object) {
	for _, f := range s.Observed(key) {
		for _, full := range f.Names {
			name, namespace, _ := strings.Cut(full, ".")
			for _, kind := range []string{"Service", "Deployment"} {
				if o, ok := s.Cluster.Object(api.Key{Kind: kind, Namespace: namespace, Name: name}); ok && !o.Deleted {
					servers = append(servers, o)
					break
				}
			}
		}
	}
	return servers
}
