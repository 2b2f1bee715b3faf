package site

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func dnsSpec(more api.Fields) api.Fields {
	f := api.Fields{
		"spec.hosts": api.List("example.com"), fieldRecordsProvider: api.Str("rfc2136"),
		fieldRecordsSecret: api.Str("dns"), fieldRecordsServer: api.Str("ns.example.com"),
	}
	maps.Copy(f, more)
	maps.DeleteFunc(f, func(_, value string) bool { return value == "" })
	return f
}

// dnsWorld runs the steps for the records of a site on the machines a and b. It is also their host.
type dnsWorld struct {
	*kindtest.Cluster
	site *lifecycle.Object

	wanted    host.Records
	published []netip.Addr // they follow the wanted ones, if there are any
	oldTTL    time.Duration
	failure   error // of all hosts
	mistyped  bool  // another host fails
}

func newDNSWorld() *dnsWorld {
	w := &dnsWorld{Cluster: kindtest.NewCluster(), site: &lifecycle.Object{
		Key: api.Key{Kind: "Site", Namespace: "default", Name: "shop"}, Fields: dnsSpec(nil), Results: map[string]lifecycle.Result{},
	}}
	w.All[0].Results["inventory"].Outputs[maintenance.FieldFoundPublic] = api.List("192.0.2.1")
	w.All[1].Results["inventory"].Outputs[maintenance.FieldFoundPublic] = api.List("192.0.2.2")
	w.All = append(w.All, w.site)
	return w
}

// dnsHost is a machine that keeps the records of a world.
type dnsHost struct {
	host.Host
	world *dnsWorld
}

func (h dnsHost) KeepRecords(_ context.Context, want host.Records) (host.KeptRecords, error) {
	w := h.world
	w.wanted = want
	if w.failure != nil {
		return host.KeptRecords{At: w.Time}, w.failure
	}

	if len(want.Addresses) > 0 {
		w.published = want.Addresses
	}
	hosts := map[string]host.HostRecords{"example.com": {Addresses: w.published}}
	kept := host.KeptRecords{Hosts: hosts, At: w.Time, LongestTTL: max(w.oldTTL, want.TTL)}
	if w.mistyped {
		return kept, errors.New("no such zone")
	}
	return kept, nil
}

// run runs both steps a second later, and returns the wanted addresses.
func (w *dnsWorld) run(t *testing.T) string {
	w.Time = w.Time.Add(time.Second)
	inputs := func(step string) lifecycle.Inputs {
		f := derive(w.site, w.Cluster)
		maps.Copy(f, w.site.Fields)
		maps.Copy(f, w.site.Results[maintenance.StepEntrances].Outputs)
		return lifecycle.Inputs{Key: w.site.Key, Fields: f, Previous: w.site.Results[step].Outputs}
	}

	chosen, _ := chooseEntrances(w.Cluster, inputs(maintenance.StepEntrances)) // it never fails
	w.site.Results[maintenance.StepEntrances] = lifecycle.Result{Phase: lifecycle.PhaseDone, Outputs: chosen}

	out, err := keepRecords(t.Context(), dnsHost{world: w}, inputs(maintenance.StepRecords))
	w.site.Results[maintenance.StepRecords] = lifecycle.Result{Phase: lifecycle.PhaseDone, Outputs: out}
	if err != nil {
		w.site.Results[maintenance.StepRecords] = lifecycle.Result{Phase: lifecycle.PhaseFailed, Outputs: kindtest.Failure(t, err).Outputs}
	}
	return fmt.Sprint(w.wanted.Addresses)
}

func (w *dnsWorld) drain(i int) { w.All[i].Fields["lifecycle.target"] = api.Str(api.TargetDrained) }

func TestASilentMachineLeavesTheRecordsOnlyIfTheVotersAgree(t *testing.T) {
	w := newDNSWorld()
	for _, step := range []struct {
		what string
		b    lifecycle.Member
		want string
		asks bool
	}{
		{"alive", lifecycle.Member{Alive: true}, "[192.0.2.1 192.0.2.2]", false},
		{"silent from here", lifecycle.Member{}, "[192.0.2.1 192.0.2.2]", true},
		{"silent for the voters", lifecycle.Member{Silent: true}, "[192.0.2.1]", false},
		{"their answers have expired", lifecycle.Member{}, "[192.0.2.1]", false},
		{"back", lifecycle.Member{Alive: true}, "[192.0.2.1 192.0.2.2]", false},
		{"removed", lifecycle.Member{Removed: true}, "[192.0.2.1]", false},
	} {
		w.Dead["b"], w.Asked = step.b, nil
		if got := w.run(t); got != step.want || slices.Contains(w.Asked, "b") != step.asks {
			t.Errorf("%s: %s, and asked about %v; want %s", step.what, got, w.Asked, step.want)
		}
	}
}

func TestWhichMachinesAreInTheRecords(t *testing.T) {
	for want, change := range map[string]func(w *dnsWorld){
		"[10.0.0.2 192.0.2.1 fd00::2]": func(w *dnsWorld) { w.All[1].Fields[maintenance.FieldPublic] = api.List("fd00::2", "10.0.0.2") },
		"[192.0.2.1]":                  func(w *dnsWorld) { w.All[1].Results["inventory"].Outputs[maintenance.FieldShutdown+".id"] = "1" },
		"[192.0.2.2]": func(w *dnsWorld) {
			w.site.Fields[groupRecordsRequire+".edge"], w.All[1].Fields["spec.labels.edge"] = api.Str("yes"), api.Str("yes")
		},
	} {
		w := newDNSWorld()
		change(w)
		if got := w.run(t); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAMachineWithoutThePortsOfSitesIsLeftOut(t *testing.T) {
	w := newDNSWorld()
	w.All[1].Results["inventory"].Outputs[maintenance.FieldLackedSitePort] = "80"
	got, found := w.run(t), recordFindings(&lifecycle.Scene{Cluster: w.Cluster}, w.site)
	if got != "[192.0.2.1]" || len(found) != 1 || found[0].Code != sitePortsTaken {
		t.Errorf("got %s and %+v, want 192.0.2.1 and %s", got, found, sitePortsTaken)
	}
}

func TestOnlyASiteWithHTTPSNeedsPort443(t *testing.T) {
	w := newDNSWorld()
	w.All[1].Results["inventory"].Outputs[maintenance.FieldLackedSitePort] = "443"
	if got := w.run(t); got != "[192.0.2.1 192.0.2.2]" {
		t.Errorf("got %s, want both", got)
	}
	w.site.Fields["spec.tls.secret"] = api.Str("certificate")
	if got := w.run(t); got != "[192.0.2.1]" {
		t.Errorf("with HTTPS: %s, want 192.0.2.1", got)
	}
}

func TestADrainCountsFromItsOwnStart(t *testing.T) {
	w := newDNSWorld()
	w.run(t)
	w.All[1].Results["inventory"].Outputs[maintenance.FieldLackedSitePort] = "80"
	w.run(t)

	w.drain(1)
	w.run(t)
	began := w.Time
	w.run(t)
	if got := w.site.Results[maintenance.StepEntrances].Outputs.Time(maintenance.DrainedSince("b")); !got.Equal(began) {
		t.Errorf("got %v, want %v", got, began)
	}
}

func TestALargeClusterKeepsItsOnlyIPv6Machine(t *testing.T) {
	able := map[string][]netip.Addr{"six": {netip.IPv6Loopback()}}
	for i := range byte(50) {
		able[fmt.Sprint(i)] = []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, i})}
	}
	if got := limited(api.Key{Name: "shop"}, able); len(got) != maxEntrances+1 || got["six"] == nil {
		t.Errorf("got %v", got)
	}
}

func TestOnlyTheSiteThatGetsAHostWritesIt(t *testing.T) {
	w := newDNSWorld()
	w.site.Fields["spec.hosts"] = api.List("example.com", "www.example.com")
	w.All = append([]*lifecycle.Object{{Key: api.Key{Kind: "Site", Namespace: "a", Name: "first"}, Fields: dnsSpec(nil)}}, w.All...)
	w.run(t)
	if !slices.Equal(w.wanted.Hosts, []string{"www.example.com"}) {
		t.Errorf("it writes %v", w.wanted.Hosts)
	}
}

func TestWhatADrainWaitsFor(t *testing.T) {
	w := newDNSWorld()
	expect := func(what, machine string, want maintenance.Listing) {
		t.Helper()
		if got := maintenance.ListingOf(w.site, machine); got != want {
			t.Errorf("%s: %+v, want %+v", what, got, want)
		}
	}

	w.run(t)
	w.drain(1)
	expect("before the choice", "b", maintenance.Listing{Listed: true})

	w.failure = errors.New("refused")
	w.run(t)
	expect("while the provider refuses", "b", maintenance.Listing{Listed: true, Stuck: true})

	w.failure = nil
	w.run(t)
	cached := maintenance.Listing{Cached: w.Time.Add(defaultTTL)}
	expect("after the removal", "b", cached)

	w.drain(0)
	w.run(t)
	expect("after a later change", "b", cached)
	expect("with the last record", "a", maintenance.Listing{Listed: true, Stuck: true})

	delete(w.All[1].Fields, "lifecycle.target")
	w.oldTTL = time.Hour
	w.run(t)
	expect("after a longer TTL", "a", maintenance.Listing{Cached: w.Time.Add(time.Hour)})
}

func TestADrainWaitsOnlyForPublishedAddresses(t *testing.T) {
	for name, test := range map[string]struct {
		failure  error
		mistyped bool
		wait     time.Duration
	}{
		"a missing secret": {failure: api.Errorf(api.ValueMissing, "no secret")},
		"a mistyped host":  {mistyped: true, wait: defaultTTL},
	} {
		w := newDNSWorld()
		w.site.Fields["spec.hosts"] = api.List("example.com", "example.con")
		w.failure, w.mistyped = test.failure, test.mistyped
		w.run(t)
		w.drain(1)
		w.run(t)
		if got := maintenance.ListingOf(w.site, "b"); got.Listed || !got.Cached.Equal(w.Time.Add(test.wait)) {
			t.Errorf("%s: %+v, want a wait of %v", name, got, test.wait)
		}
	}
}

func TestHowSoonTheRecordsAreRetried(t *testing.T) {
	w := newDNSWorld()
	backoff := func() lifecycle.Backoff {
		_, err := keepRecords(t.Context(), dnsHost{world: w}, lifecycle.Inputs{Fields: w.site.Fields})
		if b, ok := errors.AsType[*lifecycle.Backoff](err); ok {
			return *b
		}
		return lifecycle.Backoff{}
	}

	w.site.Fields["spec.hosts"] = api.List("example.com", "example.con")
	w.mistyped = true
	if got := backoff().Retry; got.Base <= records().Retry.Base {
		t.Errorf("one host fails, and all are read again after %+v", got)
	}
	w.failure = fmt.Errorf("read: %w", &lifecycle.Backoff{Err: errors.New("429"), After: time.Minute})
	if got := backoff().After; got != time.Minute {
		t.Errorf("the provider demands 1m, and gets %v", got)
	}
}

func TestWithoutTheOptionNothingIsWrittenOrReported(t *testing.T) {
	w := newDNSWorld()
	w.run(t)
	before := w.site.Fields
	w.site.Fields, w.wanted = api.Fields{"spec.hosts": before["spec.hosts"]}, host.Records{}
	w.run(t)
	if w.wanted.Provider != "" || derive(w.site, w.Cluster).Has(derivedKept) {
		t.Errorf("it asked for %+v, and has the results %+v", w.wanted, w.site.Results)
	}

	warnings := abandonedRecords(lifecycle.Edited{Key: w.site.Key, Before: before, After: w.site.Fields})
	if !strings.Contains(fmt.Sprint(warnings), "records of example.com; they stay") {
		t.Errorf("the edit warns of %q", warnings)
	}
}

func TestRulesOfRecords(t *testing.T) {
	for want, more := range map[string]api.Fields{
		"":                  {fieldRecordsTTL: `"5s"`, fieldRecordsAdopt: api.List("192.0.2.1")},
		"needs a provider":  {fieldRecordsProvider: ""},
		"primary server":    {fieldRecordsServer: ""},
		"needs no server":   {fieldRecordsProvider: api.Str("cloudflare")},
		"no TTL below 30s":  {fieldRecordsProvider: api.Str("cloudflare"), fieldRecordsServer: "", fieldRecordsTTL: `"5s"`},
		"name of a secret":  {fieldRecordsSecret: api.Str("Hunter2_")},
		"need host names":   {"spec.hosts": ""},
		"of a pool":         {fieldPool: api.Str("lan")},
		"whole seconds":     {fieldRecordsTTL: `"1500ms"`},
		"not an IP address": {fieldRecordsAdopt: api.List("all")},
	} {
		var got string
		recordRules(dnsSpec(more), func(_, format string, args ...any) { got += fmt.Sprintf(format, args...) })
		if !strings.Contains(got, want) || (want == "") != (got == "") || strings.Contains(got, "unter2") {
			t.Errorf("%v: %q, want %q", more, got, want)
		}
	}

	edit := lifecycle.Edited{Key: api.Key{Kind: "Site", Namespace: "a", Name: "s"}, After: dnsSpec(nil)}
	if why := privilege(&lifecycle.Draft{Cluster: kindtest.NewCluster()}, edit); !strings.Contains(why, fieldRecordsServer) {
		t.Errorf("a new server takes no privilege: %q", why)
	}
}
