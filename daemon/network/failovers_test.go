package network

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

func TestOnlyAShortGraceMakesAFailoverQuick(t *testing.T) {
	second, long, failover := api.Duration(time.Second), api.Duration(30*time.Second), api.Str(pod.LossFailover)
	mounting := api.Fields{"spec.grace": second, "spec.containers.app.mounts.data.volume": api.Str("data")}
	for _, tt := range []struct {
		name        string
		pod, volume api.Fields
		want        bool
	}{
		{"a short grace", api.Fields{"spec.grace": second}, nil, true},
		{"a long one", api.Fields{"spec.grace": long}, nil, false},
		{"a lease", api.Fields{"spec.grace": second, "spec.onLoss": failover}, nil, true},
		{"a pod that waits", api.Fields{"spec.grace": second, "spec.onLoss": api.Str(pod.LossWait)}, nil, false},
		{"a volume that waits", mounting, api.Fields{"spec.grace": second}, false},
		{"a volume with the default grace", mounting, api.Fields{"spec.onLoss": failover}, false},
		{"a volume with a short grace", mounting, api.Fields{"spec.onLoss": failover, "spec.grace": second}, true},
	} {
		var q quickFailovers
		pods, volumes := q.subscribe()
		web, data := api.Key{Kind: "Pod", Namespace: "shop", Name: "web"}, api.Key{Kind: "Volume", Namespace: "shop", Name: "data"}
		pods.update(web, &lifecycle.Object{Key: web, Fields: tt.pod})
		volumes.update(data, &lifecycle.Object{Key: data, Fields: tt.volume})

		s := service.Service{Spec: service.Spec{Key: api.Key{Namespace: "shop"}}, Endpoints: []service.Endpoint{{Pod: "web"}}}
		if got := q.any(s); got != tt.want {
			t.Errorf("%s: the failover is quick: %t, want %t", tt.name, got, tt.want)
		}
	}
}
