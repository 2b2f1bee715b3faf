package dns

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/service"
)

// project returns a server for the namespace shop. The deployments web and db have two pods each, with aliases, and a service of their
// name without an address. Only web-0 is ready, and db-1 does not run yet. The pod plain has no alias.
func project(t *testing.T, unready bool) *Server {
	pod := func(app, slot, number string, running, ready bool) service.Pod {
		return service.Pod{
			Key: api.Key{Kind: "Pod", Namespace: "shop", Name: app + "-abc-" + slot}, Machine: "m1", Home: "m1",
			Address: addr("1:" + number), Alias: netip.MustParseAddr("172.16.9." + number), Running: running, Serving: ready,
			Labels: map[string]string{"app": app}, Parent: "deployment/shop/" + app,
		}
	}
	c := service.Change{
		Synced: true, Machines: []service.Machine{{Name: "m1", Address: addr("1"), Alias: netip.MustParseAddr("172.16.0.7")}},
		Pods: []service.Pod{
			pod("web", "0", "1", true, true), pod("web", "1", "2", true, false),
			pod("db", "0", "3", true, false), pod("db", "1", "4", false, false),
			{Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "plain"}, Address: addr("1:5"), Machine: "m1", Home: "m1"},
		},
	}

	ports := []service.Port{{Name: "http", Protocol: "tcp", Port: 80}}
	for _, app := range []string{"web", "db"} {
		key := api.Key{Kind: "Deployment", Namespace: "shop", Name: app}
		c.Services = append(c.Services, service.Spec{Key: key, Parent: key.String(), PodNames: app + "-abc-"}, service.Spec{
			Key: api.Key{Kind: "Service", Namespace: "shop", Name: app}, Select: map[string]string{"app": app}, Ports: ports, Unready: unready,
		})
	}
	c.Services = append(c.Services, service.Spec{
		Key: api.Key{Kind: "Service", Namespace: "shop", Name: "front"}, Select: map[string]string{"app": "web"}, Ports: ports,
		Address: addr("5:1"), Alias: netip.MustParseAddr("172.16.9.9"),
	})

	d := service.NewDirectory()
	d.Update(c)
	return newServer(t, func(c *Config) { c.Directory, c.Search = d, func() []string { return []string{"example"} } })
}

// values returns the data of an answer's records, sorted, or its code if it has none.
func values(m *dns.Msg) string {
	var list []string
	for _, rr := range m.Answer {
		list = append(list, strings.TrimPrefix(strings.TrimPrefix(rr.String(), rr.Header().String()), "fd12:3456:789a::"))
	}
	if len(list) == 0 {
		return dns.RcodeToString[m.Rcode]
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// The upstream of these tests fails for all names but four.example, so SERVFAIL shows that a name was sent outside.
func TestNamesOfAProject(t *testing.T) {
	const web, db, plain = "1:1", "1:4", "1:5"
	s := project(t, true)

	for _, c := range []struct{ name, client, query, want string }{
		{"a name leads to the aliases of the ready pods", web, "web A", "172.16.9.1"},
		{"and to nothing else", web, "web.shop.svc.cluster AAAA", "NOERROR"},
		{"a client without an alias gets IPv6", plain, "web AAAA", "1:1"},
		{"and no alias", plain, "web A", "NOERROR"},
		{"a pod without an alias has IPv6 for all", web, "plain AAAA", "1:5"},
		{"an address has its own alias", web, "front A", "172.16.9.9"},
		{"so has a machine", web, "m1.machine.cluster A", "172.16.0.7"},
		{"an alias has a name", web, "3.9.16.172.in-addr.arpa PTR", "db-abc-0.shop.pod.cluster."},
		{"other addresses are asked for outside", web, "3.9.17.172.in-addr.arpa PTR", "SERVFAIL"},

		{"without a ready pod, the running ones count", web, "db A", "172.16.9.3"},
		{"a pod finds itself before its status says that it runs", db, "db A", "172.16.9.3, 172.16.9.4"},
		{"one pod, behind a service of the deployment's name", web, "db-1.db A", "172.16.9.4"},
		{"all pods", db, "tasks.web A", "172.16.9.1, 172.16.9.2"},
		{"all pods behind an address", plain, "tasks.front AAAA", "1:1, 1:2"},
		{"their ports", db, "_http._tcp.tasks.front SRV", "0 0 80 web-abc-0.shop.pod.cluster., 0 0 80 web-abc-1.shop.pod.cluster."},

		{"a name with its namespace stays inside", db, "web.shop A", "172.16.9.1"},
		{"one that the cluster lacks doesn't", db, "www.shop A", "SERVFAIL"},
		{"an unknown namespace doesn't end a search", db, "four.svc.cluster A", "NXDOMAIN"},
		{"the search goes on in the machine's domains", db, "four.cluster A", "198.51.100.1, four.example."},
		{"also for a pod without a search list", db, "four A", "198.51.100.1, four.example."},
		{"which finds all short names", db, "m1.machine A", "172.16.0.7"},
		{"which may not have the name", db, "five.cluster A", "NXDOMAIN"},
	} {
		if got := values(s.respond(t.Context(), addr(c.client), question(c.query))); got != c.want {
			t.Errorf("%s: %s gives %s, want %s", c.name, c.query, got, c.want)
		}
	}
}

func TestOnlyItsOwnPodFindsAServiceThatIsNotReady(t *testing.T) {
	s := project(t, false)
	for client, want := range map[string]string{"1:1": "NOERROR", "1:4": "172.16.9.4"} {
		if got := values(s.respond(t.Context(), addr(client), question("db A"))); got != want {
			t.Errorf("%s got %s, want %s", client, got, want)
		}
	}
}

func TestAnIncompleteCopyDeniesNoShortName(t *testing.T) {
	s := project(t, true)
	s.cfg.Directory.(*service.Directory).Update(service.Change{Synced: false})
	s.cfg.Upstream = func(_ context.Context, q *dns.Msg) (*dns.Msg, error) {
		return new(dns.Msg).SetRcode(q, dns.RcodeNameError), nil
	}

	for _, client := range []string{"1:1", "1:99"} { // the copy may lack the client, too
		for _, query := range []string{"new A", "new.shop A", "db-2.db A"} {
			if got := values(s.respond(t.Context(), addr(client), question(query))); got != "SERVFAIL" {
				t.Errorf("%s from %s: %s", query, client, got)
			}
		}
	}

	s.cfg.Search = func() []string { return []string{"lan"} }
	s.cfg.Upstream = func(_ context.Context, q *dns.Msg) (*dns.Msg, error) { return new(dns.Msg).SetReply(q), nil }
	if m := s.respond(t.Context(), addr("1:1"), question("printer A")); m.Rcode != dns.RcodeSuccess {
		t.Errorf("a name of the machine's network: %s", values(m))
	}
}

func TestAWildcardInTheMachinesDomainAnswersNoAbsoluteName(t *testing.T) {
	s := project(t, true)
	s.cfg.Search = func() []string { return []string{"lan"} }
	s.cfg.Upstream = func(_ context.Context, q *dns.Msg) (*dns.Msg, error) {
		if strings.HasSuffix(q.Question[0].Name, ".lan.") {
			return new(dns.Msg).SetReply(q), nil
		}
		return new(dns.Msg).SetRcode(q, dns.RcodeNameError), nil
	}

	for _, query := range []string{"2.0.0.127.list.test A", "_dmarc.mail.test TXT", "test SOA"} {
		if got := values(s.respond(t.Context(), addr("1:1"), question(query))); got != "NXDOMAIN" {
			t.Errorf("%s: %s", query, got)
		}
	}
}

func TestAShortNameExistsForEveryType(t *testing.T) {
	s := project(t, true)
	s.cfg.Upstream = func(_ context.Context, q *dns.Msg) (*dns.Msg, error) {
		return new(dns.Msg).SetRcode(q, dns.RcodeNameError), nil
	}

	for _, query := range []string{"web MX", "web TXT", "web CNAME", "web ANY"} {
		if m := s.respond(t.Context(), addr("1:1"), question(query)); m.Rcode != dns.RcodeSuccess {
			t.Errorf("%s: %s", query, values(m))
		}
	}
}

func TestANameDoesNotLeadToAnAliasThatItHasLost(t *testing.T) {
	contested := netip.MustParseAddr("172.16.9.50")
	winner := service.Pod{Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "winner"}, ID: "1", Address: addr("1:8"), Alias: contested}
	loser := service.Pod{Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "loser"}, ID: "2", Address: addr("1:9"), Alias: contested}

	for _, pods := range [][]service.Pod{{winner, loser}, {loser, winner}} {
		s := project(t, true)
		s.cfg.Directory.(*service.Directory).Update(service.Change{Synced: true, Pods: pods})
		for name, want := range map[string]bool{"winner": true, "loser": false} {
			if got := values(s.respond(t.Context(), addr("1:1"), question(name+" A"))); (got == contested.String()) != want {
				t.Errorf("with %s first, %s is %q", pods[0].Name, name, got)
			}
		}
	}
}
