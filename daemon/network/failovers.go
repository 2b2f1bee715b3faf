package network

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// quickFailovers knows the pods that are replaced soon after their machine is lost. Sites hold the requests for these. After a
// longer grace most requests would wait without success, so a prompt error serves visitors better.
type quickFailovers struct {
	pods    map[api.Key]podFailover
	volumes map[api.Key]bool // whether each fails over soon
}

// podFailover says what decides about the failover of a pod.
type podFailover struct {
	quick   bool      // it has a short grace, and does not wait for its machine
	volumes []api.Key // which decide instead
}

func (q *quickFailovers) subscribe() (pods, volumes *subscription) {
	q.pods, q.volumes = map[api.Key]podFailover{}, map[api.Key]bool{}
	return keep("Pod", q.pods, podFailoverOf), keep("Volume", q.volumes, volumeFailsOverSoon)
}

func podFailoverOf(o *lifecycle.Object) podFailover {
	p := podFailover{quick: !pod.WaitsForMachine(o.Fields) && o.Fields.Duration("spec.grace") < grace.Short}
	for _, need := range pod.Volumes(o.Key, o.Fields) {
		p.volumes = append(p.volumes, need.Key)
	}
	return p
}

func volumeFailsOverSoon(o *lifecycle.Object) bool {
	return o.Fields.String("spec.onLoss") == pod.LossFailover && volume.Of(o).Grace() < grace.Short
}

// exist reports whether any pod or volume fails over soon.
func (q *quickFailovers) exist() bool {
	for _, p := range q.pods {
		if p.quick {
			return true
		}
	}
	return slices.Contains(slices.Collect(maps.Values(q.volumes)), true)
}

// any reports whether one of a service's endpoints fails over soon.
func (q *quickFailovers) any(s service.Service) bool {
	return slices.ContainsFunc(s.Endpoints, func(e service.Endpoint) bool {
		p := q.pods[api.Key{Kind: "Pod", Namespace: s.Namespace, Name: e.Pod}]
		if len(p.volumes) == 0 {
			return p.quick
		}
		return !slices.ContainsFunc(p.volumes, func(k api.Key) bool { return !q.volumes[k] })
	})
}
