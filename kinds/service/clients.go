package service

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
)

// This file links clients and servers by the names that the clients have looked up. Most specs don't say who calls whom.

const serverAtFault = "ServerAtFault"

var clientDocs = append([]finding.Doc{
	{Code: serverAtFault, Means: "The pod has looked up a service, deployment or internal site that is down, was deleted, or has a warning. " +
		"It is a warning if that is down and the lookup at most 2 minutes old. Otherwise it is only a cause."},
}, finding.Retired("Ask `why` about the client.", "ClientErrors", "ServerSilent")...)

// server is a service, a deployment or an internal site that a pod has looked up.
type server struct {
	key          api.Key
	exists, down bool
	pods         map[api.Key]bool
	// recent says that the pod has looked it up in the last minutes.
	recent bool
}

// serversOf returns the servers that a pod has looked up, except those that lead to itself.
func serversOf(s *lifecycle.Scene, client *lifecycle.Object) (list []server) {
	type memoKey string
	const fresh = 2 * time.Minute // a machine does not announce that a lookup has aged

	for _, f := range s.Observed(client.Key) {
		for _, full := range f.Names {
			for _, sv := range s.Memo(memoKey(full), func() any { return named(s, full) }).([]server) {
				sv.recent = slices.Contains(f.RecentNames, full) && s.Now.Sub(f.Observed) < fresh
				if !sv.pods[client.Key] {
					list = append(list, sv)
				}
			}
		}
	}
	return list
}

// named returns the server with a name of the form NAME.NAMESPACE. If there is none, it returns all that may have been deleted.
func named(s *lifecycle.Scene, full string) []server {
	name, namespace, _ := strings.Cut(full, ".")
	asService := api.Key{Kind: "Service", Namespace: namespace, Name: name}
	asDeployment := api.Key{Kind: "Deployment", Namespace: namespace, Name: name}

	if o, ok := s.Cluster.Object(asService); ok && !o.Deleted {
		return []server{serverOf(s, Entry(o))}
	}
	if o, ok := s.Cluster.Object(asDeployment); ok && !o.Deleted {
		return []server{serverOf(s, service.Spec{Key: o.Key, Parent: o.Key.String()})}
	}
	asSite := api.Key{Kind: "Site", Namespace: namespace, Name: name}
	gone := []server{{key: asService, down: true}, {key: asDeployment, down: true}}
	switch o, ok := s.Cluster.Object(asSite); {
	case !ok || o.Deleted:
		return append(gone, server{key: asSite, down: true})
	case o.Fields.Bool("spec.internal"):
		return []server{{key: asSite, exists: true}} // its own findings say whether it is down
	}
	return gone
}

func serverOf(s *lifecycle.Scene, spec service.Spec) server {
	pods := backend.Of(s, spec)
	sv := server{key: spec.Key, exists: true, down: len(pods.Serving(s)) == 0, pods: map[api.Key]bool{}}
	for _, o := range pods {
		sv.pods[o.Key] = true
	}
	return sv
}

// affects implements [lifecycle.Explainer.Affects]. It suspects the servers of a pod.
func affects(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	o := of.Object
	if o.Key.Kind != "Pod" || of.Eval.Goal == api.TargetStopped {
		return nil
	}

	for _, sv := range serversOf(s, o) {
		seen, _ := s.See(sv.key)
		isRolling := !sv.down && seen.Eval.Verdict == lifecycle.Progressing
		isTold := sv.down && of.Works() && slices.Contains(pod.Dependencies(s, o.Fields), sv.key) // by the pod's own finding
		if isRolling || isTold {
			continue
		}

		f := finding.Finding{
			Code: serverAtFault, Severity: finding.Notice, Layer: finding.Cause, Explains: finding.Failing | finding.Slow,
			Because: sv.key, Suspects: true, ServerDown: sv.down, Effect: pod.Owner(o) + " uses it",
			Figures: map[string]string{"server": sv.key.String()}, Sentence: fmt.Sprintf("%s uses %s", pod.Owner(o), sv.key),
		}
		if sv.down && sv.exists {
			f.Sentence += ", which is down"
		}
		if sv.down && sv.recent {
			f.Layer, f.Severity = finding.Harm, finding.Warning
		}
		list = append(list, f)
	}
	return list
}
