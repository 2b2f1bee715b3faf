package network

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// waitingStops keeps pods and their services in the directory while their stop waits for the pods that need them.
// The zero value keeps none.
type waitingStops struct {
	// waits is the result of engine.StopWaits. It is valid only during the query of a step.
	waits func(api.Key) bool
	pods  map[api.Key]*lifecycle.Object // that are kept
	// services are gone, but stay in the directory while they lead to a pod whose stop waits.
	services map[api.Key]service.Service
}

// keep returns the entry of a pod, behind all ready pods if its stop waits.
func (w *waitingStops) keep(o *lifecycle.Object, p service.Pod) service.Pod {
	if p.Serving || p.Outdated || w.waits == nil || !w.waits(o.Key) {
		delete(w.pods, o.Key)
		return p
	}

	if w.pods == nil {
		w.pods = map[api.Key]*lifecycle.Object{}
	}
	w.pods[o.Key] = o
	p.Outdated = true
	return p
}

// keepService reports whether a service that is gone has to stay.
func (w *waitingStops) keepService(s service.Service) bool {
	if !w.leadsToPod(s) {
		return false
	}

	if w.services == nil {
		w.services = map[api.Key]service.Service{}
	}
	w.services[s.Key] = s
	return true
}

func (w *waitingStops) leadsToPod(s service.Service) bool {
	return slices.ContainsFunc(s.Endpoints, func(e service.Endpoint) bool {
		return w.waits(api.Key{Kind: "Pod", Namespace: s.Namespace, Name: e.Pod})
	})
}

// review updates the pods whose wait has ended, which is no change of their objects. It returns the services that end with them.
func (w *waitingStops) review(update func(api.Key, *lifecycle.Object)) (gone []api.Key) {
	for key, o := range w.pods {
		if !w.waits(key) {
			update(key, o)
		}
	}

	for key, s := range w.services {
		if !w.leadsToPod(s) {
			delete(w.services, key)
			gone = append(gone, key)
		}
	}

	w.waits = nil
	return gone
}

func (w *waitingStops) keepsAny() bool { return len(w.pods)+len(w.services) > 0 }
