package network

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

func TestADeletedPodAndItsServiceStayWhileItsStopWaits(t *testing.T) {
	db := &lifecycle.Object{Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "db-0"}, Deleted: true}
	name := service.Service{
		Spec:      service.Spec{Key: api.Key{Kind: "Service", Namespace: "shop", Name: "db"}},
		Endpoints: []service.Endpoint{{Pod: "db-0"}},
	}
	var w waitingStops
	var entry service.Pod
	update := func(_ api.Key, o *lifecycle.Object) { entry = w.keep(o, service.Pod{}) }

	w.waits = func(key api.Key) bool { return key == db.Key }
	update(db.Key, db)
	if !w.keepService(name) || len(w.review(update)) > 0 || !entry.Outdated {
		t.Errorf("during the wait, the pod serves: %v, and these services stay: %v", entry.Outdated, w.services)
	}

	w.waits = func(api.Key) bool { return false }
	if gone := w.review(update); !slices.Equal(gone, []api.Key{name.Key}) || entry.Outdated || w.keepsAny() {
		t.Errorf("after the wait, the pod serves: %v, and these services are gone: %v", entry.Outdated, gone)
	}
}
