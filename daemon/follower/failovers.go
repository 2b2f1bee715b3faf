package follower

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// shortGrace is the limit of the graces through which sites hold requests. With detection and a start, the replacement then serves within a
// hold. After a longer grace most requests would wait without success, so a prompt error serves visitors better.
const shortGrace = 9 * time.Second

// quickFailovers knows the pods that are replaced soon after their machine is lost.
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
	p := podFailover{quick: !pod.WaitsForMachine(o.Fields) && o.Fields.Duration("spec.grace") < shortGrace}
	for _, need := range pod.Volumes(o.Key, o.Fields) {
		p.volumes = append(p.volumes, need.Key)
	}
	return p
}

func volumeFailsOverSoon(o *lifecycle.Object) bool {
	return o.Fields.String("spec.onLoss") == pod.LossFailover && volume.Of(o).Grace() < shortGrace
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
