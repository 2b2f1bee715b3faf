package facts

import (
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

func TestOnlyTheLatestRunOfAJobIsQuoted(t *testing.T) {
	for exits, want := range map[string]string{ // TICKET=CODE, in the order of their ends
		"run1-0=1 run2-0=1":                 "run2-0",
		"run1-0=1 run2-0=0":                 "run2-0",
		"run1-0=1 run1-0-retry1=1 run1-2=0": "run1-0-retry1",
	} {
		var pods []endedPod
		for i, exit := range slices.Backward(strings.Fields(exits)) {
			ticket, code, _ := strings.Cut(exit, "=")
			result := lifecycle.Result{Finished: time.Unix(int64(i), 0), Outputs: api.Fields{"status.containers.app.exit": code}}
			pods = append(pods, endOf(&lifecycle.Object{
				Key: api.Key{Kind: "Pod", Name: ticket}, Results: map[string]lifecycle.Result{"container": result},
				Fields: api.Fields{pod.FieldTicket: api.Str(ticket), "spec.parent.object": api.Str("job/backup")},
			})...)
		}
		if got := ofLatestRuns(pods); len(got) != 1 || got[0].Pod.Name != want {
			t.Errorf("%s: got %v, want %s", exits, got, want)
		}
	}
}
