package checks

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/telemetry/traffic"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

var (
	shopSite         = api.Key{Kind: "Site", Namespace: "default", Name: "shop"}
	onePod, otherPod = netip.MustParseAddrPort("[fd00::1]:80"), netip.MustParseAddrPort("[fd00::2]:80")
)

func twoPods(otherTemplate string) *service.Directory {
	directory := service.NewDirectory()
	directory.Update(service.Change{Pods: []service.Pod{
		{Key: api.Key{Kind: "Pod", Namespace: "default", Name: "web-0"}, Address: onePod.Addr(), ID: "0", Machine: "m1", Running: true},
		{Key: api.Key{Kind: "Pod", Namespace: "default", Name: "web-1"}, Address: otherPod.Addr(), Template: otherTemplate},
	}})
	return directory
}

func TestRoutesThatServeBadly(t *testing.T) {
	var q Quality
	var counts traffic.Counts
	now := time.Unix(1e9, 0)
	report := func() site.Report {
		return site.Report{Traffic: []traffic.Sample{{Site: shopSite, Path: "/", Pod: onePod, Counts: counts}}}
	}
	serve := func(seconds, failEvery int, latency time.Duration) {
		for i := 1; i <= seconds; i++ {
			q.Note(report(), now)
			now = now.Add(time.Second)
			counts.Record(i%failEvery == 0, latency)
		}
	}

	serve(600, 100, 10*time.Millisecond)
	reads(t, q.Check(report(), now))

	serve(90, 100, 200*time.Millisecond)
	reads(t, q.Check(report(), now), "notice: site/shop: its pods take about 190ms to answer recent requests for /, and earlier took 12ms. ")

	serve(90, 5, 10*time.Millisecond)
	if found := q.Check(report(), now); len(found) != 1 || !strings.Contains(found[0].GetRule(), "have failed 12 of 60 recent requests") {
		t.Errorf("got %v", found)
	}
	failing := report()
	failing.Failing = []site.FailingRoute{{Site: shopSite, Path: "/"}}
	reads(t, q.Check(failing, now))

	serve(90, 100, 10*time.Millisecond)
	reads(t, q.Check(report(), now))
}

func TestTheRemedyForPodsThatDisagree(t *testing.T) {
	for want, c := range map[string]struct {
		status   int
		template string
	}{"files or data": {404, ""}, "sessions": {302, ""}, "different specs": {404, "next"}} {
		route := site.DisagreeingRoute{Site: shopSite, Path: "/", Refusing: otherPod, Serving: onePod, Status: c.status}
		found := Disagreements(site.Report{Disagreeing: []site.DisagreeingRoute{route}}, twoPods(c.template))
		if !strings.HasPrefix(found[0].GetRule(), "pod/web-0 and pod/web-1 answer") || !strings.Contains(found[0].GetRemedy(), want) {
			t.Errorf("%+v: got %v, want %q", c, found, want)
		}
	}
}

// podSockets are those of a pod that has waited for otherPod.
type podSockets struct {
	waited  time.Duration
	clients map[netip.Addr]int
}

func (s podSockets) of(string) Sockets           { return s }
func (s podSockets) Clients() map[netip.Addr]int { return s.clients }

func (s podSockets) Waiting(least time.Duration) []netip.AddrPort {
	if s.waited < least {
		return nil
	}
	return []netip.AddrPort{otherPod}
}

func TestConnectionsAreCountedByClient(t *testing.T) {
	clients := map[netip.Addr]int{otherPod.Addr(): 97, netip.MustParseAddr("2001:db8::1"): 3, netip.IPv6Loopback(): 100}
	found := Established(twoPods(""), "m1", podSockets{clients: clients}.of)
	if len(found) != 1 || found[0].GetRule() != "its open connections are 97 from pod/web-1 and 3 from other addresses" {
		t.Errorf("got %v", found)
	}
}

func TestBriefAndLongWaitsForAServer(t *testing.T) {
	for waited, want := range map[time.Duration]string{
		time.Millisecond: "", time.Second: "it is waiting for an answer from port 80 of pod/web-1",
		time.Minute: "it has sent data to port 80 of pod/web-1, and has had no answer since",
	} {
		got := ""
		for _, f := range Established(twoPods(""), "m1", podSockets{waited: waited}.of) {
			got += f.GetRule()
		}
		if got != want {
			t.Errorf("after %s: got %q, want %q", waited, got, want)
		}
	}
}

func TestABusyMachineNamesWhatKeepsItBusy(t *testing.T) {
	report := api.Key{Kind: "Job", Namespace: "default", Name: "report"}
	reads(t, Busy("m1", Load{}))
	reads(t, Busy("m1", Load{Cores: 4, Used: 3, ByPods: 3, Busiest: report, ByBusiest: 3}))

	for want, l := range map[string]Load{
		"why: job/report takes the largest share":                    {Cores: 4, Used: 4, ByPods: 3.8, Busiest: report, ByBusiest: 3.5},
		"why: together they take 3.8 of its 4 cores":                 {Cores: 4, Used: 4, ByPods: 3.8, Busiest: report, ByBusiest: 1},
		"true: programs outside of its pods take 3.0 of its 4 cores": {Cores: 4, Used: 4, ByPods: 1, Busiest: report, ByBusiest: 1},
	} {
		f := Busy("m1", l)[0]
		if _, cause, _ := strings.Cut(f.GetRule(), ": "); f.GetFigures()[finding.FigureEvidence]+": "+cause != want {
			t.Errorf("got %v, want %q", f, want)
		}
	}
}

func TestAWorkloadThatWaitsForItself(t *testing.T) {
	for parent, want := range map[string]string{"deployment/web": "calls itself", "deployment/db": "!calls itself"} {
		directory := service.NewDirectory()
		directory.Update(service.Change{Pods: []service.Pod{
			{Key: api.Key{Kind: "Pod", Name: "a"}, Parent: "deployment/web", Address: onePod.Addr(), Machine: "m1", Running: true},
			{Key: api.Key{Kind: "Pod", Name: "b"}, Parent: parent, Address: otherPod.Addr()},
		}})
		mentions(t, Established(directory, "m1", podSockets{waited: time.Second}.of), want)
	}
}

func TestOneBusyCoreIsEvidenceOnAnIdleMachine(t *testing.T) {
	web := api.Key{Kind: "Deployment", Name: "web"}
	mentions(t, Computing(Load{Cores: 16, Used: 1, Busiest: web, ByBusiest: 1, ByOnePod: 1}), "endless loop", "!warning")
	reads(t, Computing(Load{Cores: 16, Used: 1, Busiest: web, ByBusiest: 1, ByOnePod: 0.2}))
}
