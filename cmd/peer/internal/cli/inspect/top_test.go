package inspect

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
)

func TestTopShowsNoRatesThatAnOlderReleaseLacks(t *testing.T) {
	containers := []*apiv1.ContainerUsage{{Key: &apiv1.Key{Kind: "Pod", Namespace: "default", Name: "web"}, Machine: "m2"}}
	for name, c := range map[string]struct {
		machines []*apiv1.MachineUsage
		older    []string
		named    string
	}{
		"no older machine": {machines: []*apiv1.MachineUsage{{Machine: "m1"}, {Machine: "m2"}}},
		"the pod's":        {machines: []*apiv1.MachineUsage{{Machine: "m1"}}, older: []string{"m2"}, named: "m2"},
		"the asked one":    {named: "m1"},
	} {
		got := &apiv1.TopResponse{View: &apiv1.View{Machine: "m1"}, Containers: containers, Machines: c.machines, Older: c.older}
		row, note := strings.Split(topTables(text.Style{}, got, false, false), "\n")[1], olderNote(got)
		if complete := c.named == ""; strings.Contains(row, "0/s") != complete || (note == "") != complete || !strings.Contains(note, c.named) {
			t.Errorf("%s: the row is %q, and the note %q", name, row, note)
		}
	}
}
