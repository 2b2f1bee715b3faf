package deployment

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestHowLongAContainerHasToStayUp(t *testing.T) {
	probed := api.Fields{"spec.containers.app.probes.readiness.tcp": "80"}
	for name, tt := range map[string]struct {
		spec     api.Fields
		restarts int64
		want     time.Time
	}{
		"without a probe":                {nil, 0, now.Add(minUptime)},
		"with one":                       {probed, 0, time.Time{}},
		"after a crash":                  {nil, 1, now.Add(minUptimeAgain)},
		"after a crash, despite a probe": {probed, 1, now.Add(minUptimeAgain)},
	} {
		status := api.Fields{"status.containers.app.started": api.Time(now), "status.containers.app.restarts": api.Int(tt.restarts)}
		p := &lifecycle.Object{Fields: tt.spec, Results: map[string]lifecycle.Result{"container": {Outputs: status}}}
		if got := warmUpEnd(p, now); !got.Equal(tt.want) {
			t.Errorf("%s: until %v, want %v", name, got, tt.want)
		}
	}
}
