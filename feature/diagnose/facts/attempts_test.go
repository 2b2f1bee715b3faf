package facts

import (
	"net/netip"
	"slices"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

func TestWordsForFailedConnections(t *testing.T) {
	client, db, front := netip.MustParseAddr("fd00::1"), netip.MustParseAddr("fd00::2"), netip.MustParseAddr("fd00::3")
	directory := clientAndServers(client, db, front)
	to := func(a netip.Addr, port uint16, repeated bool) []policy.Attempt {
		return []policy.Attempt{{From: client, To: a, Port: policy.Port{Protocol: "tcp", Port: port}, Repeated: repeated}}
	}
	allow := func(namespace, from, to string) policy.Allow {
		return policy.Allow{Key: api.Key{Namespace: namespace}, From: policy.Side{Namespace: from}, To: policy.Side{Namespace: to}}
	}
	const refusedBy, permits = " pod/a/app: no Allow of namespace ", " permits its connections to TCP port 5432 of pod/b/db"

	for name, c := range map[string]struct {
		self           string
		allows         []policy.Allow
		refused, reset []policy.Attempt
		want           []string
	}{
		"the client's namespace lacks it": {
			self: "m1", allows: []policy.Allow{allow("a", "a", "a"), allow("b", "a", "b")}, refused: to(db, 5432, true), reset: to(db, 5432, true),
			want: []string{"warning" + refusedBy + "a" + permits},
		},
		"both lack it, once": {
			self: "m1", allows: []policy.Allow{allow("a", "a", "a"), allow("b", "b", "b")}, refused: to(db, 5432, false),
			want: []string{"notice" + refusedBy + "a or of namespace b" + permits},
		},
		"at the server": {
			self: "m2", allows: []policy.Allow{allow("b", "b", "b")}, refused: to(db, 5432, true),
			want: []string{"notice pod/b/db: no Allow of namespace b permits connections from pod/a/app to its TCP port 5432"},
		},
		"permitted by now": {self: "m2", allows: []policy.Allow{allow("b", "a", "b")}, refused: to(db, 80, true)},
		"a port that the pod lacks": {
			self: "m1", reset: to(db, 80, true),
			want: []string{"warning pod/a/app: its connections to TCP port 80 of pod/b/db are refused; the ports there are 5432"},
		},
		"a port that the service lacks": {
			self: "m1", reset: to(front, 80, true),
			want: []string{"warning pod/a/app: its connections to TCP port 80 of service/b/front are refused; the ports there are 81"},
		},
		"a reset at the server": {self: "m2", reset: to(db, 80, true)},
		"a single reset":        {self: "m1", reset: to(db, 80, false)},
		"a server that starts":  {self: "m1", reset: slices.Concat(to(db, 5432, true), to(front, 81, true))},
	} {
		var got []string
		for _, f := range judgeAttempts(t, directory, c.self, c.allows, c.refused, c.reset) {
			got = append(got, f.GetSeverity()+" "+f.GetWhat()+": "+f.GetRule())
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}

	var scan []policy.Attempt
	for port := range uint16(500) {
		scan = append(scan, to(db, port, true)...)
	}
	if found := judgeAttempts(t, directory, "m1", nil, nil, scan); len(found) != failuresPerClient {
		t.Errorf("a port scan gives %d findings", len(found))
	}
}

func TestWordsForRefusedConnectionsToTheOutside(t *testing.T) {
	client, other := netip.MustParseAddr("fd00::1"), netip.MustParseAddr("fd00::2")
	directory := service.NewDirectory()
	directory.Update(service.Change{Pods: []service.Pod{
		{Key: api.Key{Kind: "Pod", Namespace: "a", Name: "app"}, Machine: "m1", Address: client},
		{Key: api.Key{Kind: "Pod", Namespace: "b", Name: "db"}, Machine: "m1", Address: other, OpenProject: true},
	}})
	https := policy.Port{Protocol: "tcp", Port: 443}
	refused := []policy.Attempt{
		{From: client, To: netip.MustParseAddr("192.0.2.7"), Port: https, Outside: true, Repeated: true},
		{From: client, To: netip.MustParseAddr("2001:db8::7"), Port: https, Outside: true},
		{From: client, To: other, Port: https}, // a limit is never the cause of this one
	}
	const cause = " are refused by the limits of allow/a/out"
	const ipv4, ipv6 = "warning: its connections to TCP port 443 of 192.0.2.7", "notice: its connections to TCP port 443 of 2001:db8::7"

	for permitted, want := range map[string][]string{"198.51.100.0/24": {ipv4 + cause, ipv6 + cause}, "192.0.2.0/24": {ipv6 + cause}} {
		outside := &policy.Outside{Ranges: []netip.Prefix{netip.MustParsePrefix(permitted)}}
		allows := []policy.Allow{{Key: api.Key{Kind: "Allow", Namespace: "a", Name: "out"}, Outside: outside}}

		var got []string
		for _, f := range judgeAttempts(t, directory, "m1", allows, refused, nil) {
			got = append(got, f.GetSeverity()+": "+f.GetRule())
		}
		if !slices.Equal(got, want) {
			t.Errorf("with %s:\ngot  %q\nwant %q", permitted, got, want)
		}
	}
}

func judgeAttempts(t *testing.T, d *service.Directory, self string, in []policy.Allow, refused, reset []policy.Attempt) []*apiv1.Finding {
	n := Network{Directory: d, Self: func() string { return self }}
	n.FailedConnections = func() (policy.Connections, error) {
		return policy.Connections{Refused: refused, Reset: reset, Admissions: policy.NewAdmissions(in, nil, policy.Readers{})}, nil
	}
	list, err := n.checkConnections(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return observe.Report(observe.ForDoctor(list))
}

func clientAndServers(client, db, front netip.Addr) *service.Directory {
	directory := service.NewDirectory()
	directory.Update(service.Change{
		Pods: []service.Pod{
			{Key: api.Key{Kind: "Pod", Namespace: "a", Name: "app"}, Machine: "m1", Address: client},
			{
				Key: api.Key{Kind: "Pod", Namespace: "b", Name: "db"}, Machine: "m2", Address: db,
				Serving: true, Ports: map[string]uint16{"sql": 5432}, OpenProject: true,
			},
		},
		Services: []service.Spec{
			{Key: api.Key{Kind: "Service", Namespace: "b", Name: "front"}, Address: front, Ports: []service.Port{{Protocol: "tcp", Port: 81}}},
		},
	})
	return directory
}
