//go:build system

package policies_test

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"syscall"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/hostports"
	"starling.dev/starling/netstack/linux/linuxtest"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// closed returns the plan of some Allows, with the borders of the world's pods.
func (w *world) closed(readers policy.Readers, allows ...policy.Allow) policy.Plan {
	var members []policy.Member
	for i, p := range w.pods {
		members = append(members, policy.Member{Pod: &w.pods[i], Addresses: []netip.Addr{p.Address}, Local: p.Machine == self})
	}

	plan := w.plan(allows...)
	plan.Borders = policy.MakeBorders(members, policy.NewAdmissions(allows, nil, readers))
	return plan
}

func (w *world) close(allows ...policy.Allow) {
	w.T.Helper()
	check(w.T, w.table.Set(w.T.Context(), w.closed(policy.Readers{}, allows...)))
}

// dbAdmits returns the openings of shop/db.
func dbAdmits(projects ...string) []policy.Allow {
	key := api.Key{Kind: "Service", Namespace: "shop", Name: "db"}
	return policy.Openings(service.Spec{Key: key, Select: map[string]string{"app": "db"}, Admit: projects})
}

// TestProjectsAreClosed changes one table from case to case. The pods are 0 shop/client, 1 shop/db, 2 shop/other, 3 lab/client and
// 4 open/client.
func TestProjectsAreClosed(t *testing.T) {
	w := newWorld(t)
	w.pods[2].Ports = map[string]uint16{"metrics": 81}
	web := policy.Port{Protocol: "tcp", Port: 80}

	for _, tt := range []struct {
		name    string
		allows  []policy.Allow
		readers []string
		yes, no []string // "FROM TO PORT"
	}{
		{name: "by default", yes: []string{"0 1 80", "2 0 81"}, no: []string{"3 1 80", "1 3 80", "3 4 80", "3 2 81"}},
		{name: "admit opens one way, and closes nothing", allows: dbAdmits("lab"),
			yes: []string{"3 1 80", "3 1 81", "0 1 80", "0 2 80"}, no: []string{"3 0 80", "4 1 80", "1 3 80"}},
		{name: "admit everybody", allows: dbAdmits("*"), yes: []string{"3 1 80", "4 1 81"}, no: []string{"3 0 80"}},
		{name: "a reader of metrics", readers: []string{"lab"}, yes: []string{"3 2 81"}, no: []string{"3 2 80", "3 1 81", "4 2 81"}},
		{name: "an Allow admits", allows: []policy.Allow{allow("shop", "lab/client", "shop/db", web)},
			yes: []string{"3 1 80"}, no: []string{"3 1 81", "4 1 80", "0 1 80"}},
		{name: "the client's Allow opens no other project", allows: []policy.Allow{allow("lab", "lab", "shop")}, no: []string{"3 1 80"}},
		{name: "admit beside an Allow", allows: append(dbAdmits("lab"), allow("shop", "shop/client", "shop/db")),
			yes: []string{"3 1 80", "0 1 80"}, no: []string{"2 1 80", "4 1 80"}},
		{name: "closed again", yes: []string{"2 1 80"}, no: []string{"3 1 80"}},
	} {
		t.Log(tt.name)
		check(t, w.table.Set(t.Context(), w.closed(policy.Readers{Namespaces: tt.readers}, tt.allows...)))
		for i, s := range slices.Concat(tt.yes, tt.no) {
			var from, to int
			var port uint16
			_, err := fmt.Sscan(s, &from, &to, &port)
			check(t, err)
			w.may(from, to, port, i < len(tt.yes))
		}
	}

	w.mayUDP(0, 1, true)
	w.mayUDP(3, 1, false)
	refused, err := w.table.Refused()
	if want := (policy.Attempt{From: w.pods[3].Address, To: w.pods[1].Address, Port: web}); !slices.Contains(refused, want) {
		t.Errorf("the record has %v (%v), want %v", refused, err, want)
	}
}

func TestAnExemptProjectAdmitsAllAndRecordsOthers(t *testing.T) {
	w := newWorld(t)
	for i := range 3 {
		w.pods[i].OpenProject = true
	}
	w.close(dbAdmits("open")...)

	w.may(3, 1, 80, true)
	w.may(0, 1, 80, true)
	w.may(4, 1, 80, true)
	w.may(1, 3, 80, false)
	want := []policy.Attempt{{From: w.pods[3].Address, To: w.pods[1].Address, Port: policy.Port{Protocol: "tcp", Port: 80}}}
	if got, err := w.table.Exempted(); !slices.Equal(got, want) {
		t.Errorf("the record has %v (%v), want %v", got, err, want)
	}
}

// TestClientsOfOtherComputers lets one computer send from several addresses.
func TestClientsOfOtherComputers(t *testing.T) {
	w := newWorld(t)
	other, db := w.Stranger(), w.Pods[1]
	own := netip.MustParseAddr("2001:db8:7::2")
	remote := netstack.MachinePrefix(w.Cluster, []byte("remote"))
	machine, fresh, foreign := netstack.MachineAddress(remote), remote.Addr().Next().Next(), remote.Addr().Next().Next().Next()
	w.Sh(fmt.Sprintf("ip addr add fe80::7/64 dev lan0 nodad; ip route add %s via %s", remote, own))
	for _, a := range []netip.Addr{machine, fresh, foreign} {
		w.ShIn(other, fmt.Sprintf("ip addr add %s/128 dev eth0 nodad preferred_lft 0", a))
	}
	w.pods = append(w.pods, service.Pod{Key: api.Key{Namespace: "lab", Name: "far"}, Machine: "remote", Address: foreign})

	ports, err := hostports.New(hostports.Config{Machine: w.Machine, Cluster: w.Cluster, Source: netstack.MachineAddress(w.Own)})
	check(t, err)
	defer ports.Close()
	check(t, ports.Set(netstack.Entrances{Ports: []netstack.HostPort{{Host: 8081, Pod: db.Address, IPv4: db.IPv4, Port: 81}}}))
	plan := w.closed(policy.Readers{})
	plan.Borders.Published = []policy.Entrance{{Address: db.Address, Port: policy.Port{Protocol: "tcp", Port: 81}}}
	check(t, w.table.Set(t.Context(), plan))

	may := func(space string, to netip.AddrPort, want bool, who any) {
		t.Helper()
		if _, _, err := w.Ask(space, to); (want && err != nil) || (!want && !errors.Is(err, syscall.ECONNREFUSED)) {
			t.Errorf("%v to %s: %v, want it to get through: %v", who, to, err, want)
		}
	}
	for source, want := range map[netip.Addr]bool{own: false, machine: true, fresh: true, foreign: false} {
		w.ShIn(other, fmt.Sprintf("ip route replace %s via %s src %s", db.Address, linuxtest.LAN6, source))
		may(other, netip.AddrPortFrom(db.Address, 80), want, source)
		may(other, netip.AddrPortFrom(db.Address, 81), true, source)
	}
	for _, a := range []netip.Addr{linuxtest.LAN4, linuxtest.LAN6} {
		may(other, netip.AddrPortFrom(a, 8081), true, "a stranger")
		may(w.Pods[3].Space, netip.AddrPortFrom(a, 8081), true, "another project")
	}
	w.may(3, 1, 81, false)
	may(w.Machine, netip.AddrPortFrom(db.Address, 80), true, "the machine")

	// A machine always knows its own pods. It leaves a destination that it does not know to the machine of that.
	w.ServeAs(other, "other", 80)
	may(w.Pods[0].Space, netip.AddrPortFrom(fresh, 80), true, "shop")
	may(w.Pods[0].Space, netip.AddrPortFrom(foreign, 80), false, "shop")
	may(w.Pods[3].Space, netip.AddrPortFrom(foreign, 80), true, "lab")
}

func TestBordersAreAdoptedAndRepaired(t *testing.T) {
	w := newWorld(t)
	plan := w.closed(policy.Readers{Ranges: []netip.Prefix{netip.MustParsePrefix("2001:db8:7::/64")}}, dbAdmits("lab", "*")...)
	plan.Metadata.Open = []policy.Source{{Link: "sl0123"}}
	check(t, w.table.Set(t.Context(), plan))
	w.Reload()

	w.close()
	w.open() // as a restarted peer does
	check(t, w.table.Sync(t.Context(), w.closed(policy.Readers{})))
	if n := w.table.Writes(); n != 0 {
		t.Errorf("a plan that is in force was written %d times", n)
	}

	w.open()
	w.pods[0].Namespace, w.pods[3].Namespace = "lab", "shop" // no set changes its size
	check(t, w.table.Sync(t.Context(), w.closed(policy.Readers{})))
	w.may(3, 1, 80, true)
	w.may(0, 1, 80, false)

	w.Sh("nft flush ruleset")
	w.pods[0].Namespace = "shop"
	w.close()
	w.may(0, 1, 80, true)
	w.may(4, 1, 80, false)
}

// TestPodsComeAndGoWithoutARewrite shows that by the record, which a new table would lack.
func TestPodsComeAndGoWithoutARewrite(t *testing.T) {
	w := newWorld(t)
	w.close()
	w.may(3, 1, 80, false)

	remote := netstack.MachinePrefix(w.Cluster, []byte("remote"))
	for i := range uint64(5000) {
		p := service.Pod{Machine: "remote", Address: netstack.RandomAddress(remote, func() uint64 { return i })}
		p.Namespace = []string{"shop", "far"}[i%2]
		w.pods = append(w.pods, p)
	}
	w.close()
	w.pods[4].Namespace = "far" // one group goes, and one comes
	w.close()
	w.pods = w.pods[:1000]
	w.close()

	if refused, err := w.table.Refused(); len(refused) != 1 {
		t.Errorf("the record has %v (%v), want the earlier refusal", refused, err)
	}
	w.may(0, 1, 80, true)
	w.may(4, 1, 80, false)
}
