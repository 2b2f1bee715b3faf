package observe

import (
	"context"
	"reflect"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
)

func TestAFindingIsTheSameOnItsMachineAndOnOthers(t *testing.T) {
	c := newCluster("m1", "m2")
	c.boards["m2"].local = newLocal([]Check{NewCheck("all", time.Hour, func(context.Context) ([]finding.Finding, error) {
		return []finding.Finding{
			{Details: finding.Details{Check: "mtu", OtherEnd: "m1"}, Sentence: "it is small", Remedy: finding.Remedy{Text: "Raise it."}},
			{
				Object: api.Key{Kind: "Pod", Namespace: "shop", Name: "web"}, Code: "X", Severity: finding.Notice, Layer: finding.Cause,
				Symptom: finding.Slow, Explains: finding.Failing, Effect: "it waits", Since: time.Unix(1e8, 123456789).UTC(), Blocks: true,
				Details: finding.Details{Unreached: []string{"m1", "m3"}}, Figures: map[string]string{"port": "80"},
				Sentence: "it gets no answer", Remedy: finding.Run("Run %s.", "peer doctor"),
			},
		}, nil
	})})
	c.pass(t, tick)

	own, received := c.boards["m2"].All("m2"), c.boards["m1"].All("m1")
	if len(own) != 2 || !reflect.DeepEqual(own, received) {
		t.Errorf("its machine has\n%+v\nand the other\n%+v", own, received)
	}
}
