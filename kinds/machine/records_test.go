package machine

import (
	"errors"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestADrainEndsOneTTLAfterTheRecordsAreGone(t *testing.T) {
	c, since, until := kindtest.NewCluster(), api.Time(kindtest.Start), kindtest.Start.Add(time.Minute)
	m, cleared := c.All[0], lifecycle.Outputs{}
	m.Fields["lifecycle.target"] = api.Str(api.TargetDrained)
	c.All = append(c.All, &lifecycle.Object{
		Key: api.Key{Kind: "Site", Namespace: "default", Name: "shop"}, Fields: api.Fields{maintenance.FieldDNSProvider: api.Str("rfc2136")},
		Results: map[string]lifecycle.Result{
			maintenance.StepEntrances: {Outputs: lifecycle.Outputs{maintenance.Since(maintenance.FieldWithdrawn, "a"): since}},
			maintenance.StepRecords:   {Outputs: cleared},
		},
	})
	expect := func(what, want string) {
		t.Helper()
		got := "drained"
		_, err := awaitUnlisted(c, kindtest.Inputs(deriveListing(m, c)))
		if _, waits := errors.AsType[*lifecycle.Pending](err); waits {
			got = "waits"
		} else if err != nil {
			got = kindtest.Failure(t, err).Code
		}
		if got != want {
			t.Errorf("%s: %s (%v), want %s", what, got, err, want)
		}
	}

	expect("before the removal", "waits")
	cleared[maintenance.Since(maintenance.FieldCleared, "a")] = since
	expect("if the records stay", api.RecordsRemain)
	m.Fields[FieldIgnoreDNS] = "true"
	expect("if a person insists", "drained")
	delete(m.Fields, FieldIgnoreDNS)

	cleared[maintenance.Until("a")] = api.Time(until)
	expect("within the TTL", "waits")
	if !slices.ContainsFunc(c.Wakes, until.Equal) {
		t.Errorf("it is woken at %v, want %v", c.Wakes, until)
	}
	c.Time = until
	expect("after the TTL", "drained")
}
