package machine

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestADrainEndsOneTTLAfterTheRecordsAreGone(t *testing.T) {
	c, since, until := kindtest.NewCluster(), api.Time(kindtest.Start), kindtest.Start.Add(time.Minute)
	m, cleared := c.All[0], lifecycle.Outputs{}
	chosen := lifecycle.Outputs{maintenance.Since(maintenance.FieldWithdrawn, "a"): since}
	m.Fields["lifecycle.target"] = api.Str(api.TargetDrained)
	c.All = append(c.All, &lifecycle.Object{
		Key: api.Key{Kind: "Site", Namespace: "default", Name: "shop"}, Fields: api.Fields{maintenance.FieldDNSProvider: api.Str("rfc2136")},
		Results: map[string]lifecycle.Result{
			maintenance.StepEntrances: {Outputs: chosen},
			maintenance.StepRecords:   {Outputs: cleared},
		},
	})
	expect := func(what, want string) {
		t.Helper()
		got := "drained"
		_, err := awaitUnlisted(c, kindtest.Inputs(derive(m, c)))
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

	c.Time = kindtest.Start.Add(time.Hour)
	expect("if the drain begins an hour after the withdrawal", api.RecordsRemain)
	c.Time, chosen[maintenance.DrainedSince("a")] = kindtest.Start, since
	expect("at the start of the drain", api.RecordsRemain)
	c.Time = kindtest.Start.Add(time.Hour)
	expect("if they have stayed for an hour", "drained")
	if !slices.ContainsFunc(c.Wakes, c.Time.Equal) {
		t.Errorf("it is woken at %v, want %v", c.Wakes, c.Time)
	}
	c.Time = kindtest.Start

	cleared[maintenance.Until("a")] = api.Time(until)
	expect("within the TTL", "waits")
	if !slices.ContainsFunc(c.Wakes, until.Equal) {
		t.Errorf("it is woken at %v, want %v", c.Wakes, until)
	}
	c.Time = until
	expect("after the TTL", "drained")
}

func TestARestartKeepsWhatThePeerHasYetToLearn(t *testing.T) {
	nat, own := netip.MustParseAddr("203.0.113.5"), []netip.Addr{netip.MustParseAddr("198.51.100.1")}
	var previous lifecycle.Outputs
	for _, step := range []struct {
		what  string
		facts host.MachineFacts
		want  string
	}{
		{"behind a NAT", host.MachineFacts{SeenAddress: &nat, LackedSitePort: new(int64(80))}, "[203.0.113.5] 80"},
		{"restarted", host.MachineFacts{}, "[203.0.113.5] 80"},
		{"the NAT is gone", host.MachineFacts{SeenAddress: new(netip.Addr), LackedSitePort: new(int64)}, "[] 0"},
		{"with its own address", host.MachineFacts{PublicAddresses: own, SeenAddress: &nat}, "[198.51.100.1] 0"},
		{"restarted without it", host.MachineFacts{}, "[] 0"},
	} {
		out := lifecycle.Outputs{}
		reportEntrance(out, previous, step.facts)
		if got := fmt.Sprint(out.Strings(maintenance.FieldFoundPublic), out.Int(maintenance.FieldLackedSitePort)); got != step.want {
			t.Errorf("%s: %s, want %s", step.what, got, step.want)
		}
		previous = out
	}
}
