package usage

import (
	"testing"
	"time"

	"starling.dev/starling/api"
)

func TestTheLoadAddsUpThePodsOfAWorkload(t *testing.T) {
	report, start := api.Key{Kind: "Job", Name: "report"}, time.Unix(1e9, 0)
	after := func(seconds time.Duration) Reading {
		using := func(name string, owner api.Key, cpu time.Duration) Pod {
			return Pod{Key: api.Key{Kind: "Pod", Name: name}, Owner: owner, Containers: []Container{{Name: "app", CPU: cpu}}}
		}
		return Reading{At: start.Add(seconds), Machine: Machine{CPU: 4 * seconds, Cores: 4}, Pods: map[string]Pod{
			"a": using("a", report, seconds), "b": using("b", report, seconds), "c": using("c", api.Key{}, seconds*3/2),
		}}
	}

	want := Load{Cores: 4, Used: 4, ByPods: 3.5, Busiest: report, ByBusiest: 2, ByOnePod: 1}
	if got := loadBetween(after(time.Minute), after(70*time.Second)); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
