package facts

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
)

func TestUnansweredConnectionsWarnOnlyAboutALastingSilenceInTheCluster(t *testing.T) {
	outside, db := container.Unanswered{To: "192.0.2.7:25"}, container.Unanswered{To: "[fd00::2]:5432", Server: "pod/db"}
	now, n := time.Unix(1e9, 0), oci.TCPCounters{ListenOverflows: 7}
	var h tcpHistory
	after := func(repeats uint64, want finding.Severity, silent ...container.Unanswered) {
		t.Helper()
		now = now.Add(30 * time.Second)
		n.RepeatedSYNs += repeats
		seen := h.update(n, now, func() []container.Unanswered { return silent })
		if got := finding.Worst(container.SnapshotRules.Judge(container.Snapshot{Network: seen})); got != want {
			t.Errorf("got %q, want %q: %+v", got, want, seen)
		}
	}

	after(100, finding.None, outside) // before the first look
	after(4, finding.None, outside)
	after(1, finding.Notice, outside)
	after(1, finding.Notice, outside, db)
	after(1, finding.Warning, outside, db)
	after(50, finding.Warning) // a server's own repetitions
	after(50, finding.None)
	after(1, finding.None, db) // a new series
}

func TestUnansweredConnectionsNameOtherMachinesOnly(t *testing.T) {
	pod := func(name, address, machine string) service.Pod {
		key := api.Key{Kind: "Pod", Namespace: "shop", Name: name}
		return service.Pod{Key: key, Address: netip.MustParseAddr(address), Machine: machine, Serving: true, Labels: map[string]string{"a": "b"}}
	}
	client, address := pod("web", "fd00::1", "m1"), netip.MustParseAddr("fd00::9")
	directory := service.NewDirectory()
	directory.Update(service.Change{
		Pods:     []service.Pod{client, pod("db-0", "fd00::2", "m1"), pod("db-1", "fd00::3", "m2")},
		Services: []service.Spec{{Key: api.Key{Kind: "Service", Namespace: "shop", Name: "db"}, Address: address, Select: client.Labels}},
	})

	for to, want := range map[string][]string{"fd00::2": nil, "fd00::3": {"m2"}, "fd00::9": {"m2"}, "192.0.2.7": nil} {
		owner, _ := directory.Owner(netip.MustParseAddr(to))
		if _, got := serverAndMachines(directory, owner, client.Key); !slices.Equal(got, want) {
			t.Errorf("%s is on %v, want %v", to, got, want)
		}
	}
}

func TestAFullAcceptQueueIsNoFaultOfAFrozenProgram(t *testing.T) {
	now, n := time.Unix(1e9, 0), oci.TCPCounters{}
	var h tcpHistory
	after := func(what string, overflows uint64, f oci.Freezes, want int) {
		t.Helper()
		now = now.Add(30 * time.Second)
		n.ListenOverflows += overflows
		h.excuseFreeze(n, f)
		if got := container.SnapshotRules.Judge(container.Snapshot{Network: h.update(n, now, nil)}); len(got) != want {
			t.Errorf("%s: got %v; want %d findings", what, got, want)
		}
	}

	frozen, thawed := oci.Freezes{Count: 1, Began: 1}, oci.Freezes{Count: 1, Began: 1, Ended: 2}
	after("at first", 0, oci.Freezes{}, 0)
	after("frozen", 9, frozen, 0)
	after("still frozen", 9, frozen, 0)
	after("thawed since the last look", 9, thawed, 0)
	after("later", 9, thawed, 1)
}
