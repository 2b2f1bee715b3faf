package dns

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/service"
)

// linking returns functions that change a directory, and check its answers.
func linking(t *testing.T, d *service.Directory) (run func(int, string, string, string), expect func(string, int, string, string)) {
	// run starts a service, whose pod has a number in its addresses.
	run = func(number int, key, networks, links string) {
		namespace, name, _ := strings.Cut(key, "/")
		labels := map[string]string{"app": name}
		d.Update(service.Change{
			Synced: true,
			Pods: []service.Pod{{
				Key: api.Key{Kind: "Pod", Namespace: namespace, Name: name + "-0"}, Parent: name, Labels: labels, Running: true, Serving: true,
				Address: addr(fmt.Sprint("1:", number)), Alias: netip.MustParseAddr(fmt.Sprint("172.16.9.", number)),
			}},
			Services: []service.Spec{{Key: api.Key{Kind: "Service", Namespace: namespace, Name: name}, Select: labels, Local: service.LocalNames{
				Names: []string{name + ".example.org"}, PodPrefixes: []string{namespace + "-" + name + "-"},
				Domains: strings.Fields(networks), Links: strings.Fields(links),
			}}},
		})
	}
	expect = func(when string, client int, name, want string) {
		t.Helper()
		// The standby answers from such a copy.
		var copied service.Change
		raw, _ := json.Marshal(d.Snapshot())
		if err := json.Unmarshal(raw, &copied); err != nil {
			t.Fatal(err)
		}
		standby := service.NewDirectory()
		standby.Update(copied)

		for _, directory := range []*service.Directory{d, standby} {
			s := newServer(t, func(c *Config) {
				c.Directory = directory
				c.Upstream = func(_ context.Context, q *dns.Msg) (*dns.Msg, error) {
					return new(dns.Msg).SetRcode(q, dns.RcodeNameError), nil
				}
			})
			if got := values(s.respond(t.Context(), addr(fmt.Sprint("1:", client)), question(name+" A"))); got != want {
				t.Errorf("%s: %s gives %s in pod %d, want %s", when, name, got, client, want)
			}
		}
	}
	return run, expect
}

func TestLinkedNamespacesFindEachOthersNames(t *testing.T) {
	d := service.NewDirectory()
	run, expect := linking(t, d)
	run(1, "wiki/web", "shared wiki_default", "")
	run(2, "wiki/worker", "wiki_default", "")
	run(3, "data/main-db", "shared", "")
	expect("without a link", 1, "main-db", "NXDOMAIN")

	run(3, "data/main-db", "shared", "wiki")
	run(4, "data/worker", "shared", "wiki")
	run(5, "data/backup", "data_default", "wiki")
	expect("with a link", 1, "Main_DB", "172.16.9.3")
	expect("by its container's name", 1, "data-main-db-1", "172.16.9.3")
	expect("in the other direction", 3, "web", "172.16.9.1")
	expect("for a client that is not on the network", 2, "main-db", "NXDOMAIN")
	expect("for a service that is not on the network", 1, "backup", "NXDOMAIN")
	expect("beside a name of its own", 1, "worker", "172.16.9.2")
	expect("for a name that may be public", 1, "main-db.example.org", "NXDOMAIN")

	run(6, "other/main-db", "shared", "")
	expect("beside a project without a link", 1, "main-db", "172.16.9.3")
	run(6, "other/main-db", "shared", "wiki")
	expect("if two offer the name", 1, "main-db", "NXDOMAIN")
	d.Update(service.Change{Synced: true, GoneServices: []api.Key{{Kind: "Service", Namespace: "other", Name: "main-db"}}})
	expect("after one of them is deleted", 1, "main-db", "172.16.9.3")

	run(3, "data/main-db", "shared", "")
	expect("after the link is undone", 1, "main-db", "NXDOMAIN")
	run(1, "wiki/web", "wiki_default", "")
	expect("after the other has left the network", 4, "web", "NXDOMAIN")
}

func TestALinkOpensOnlyItsNetwork(t *testing.T) {
	run, expect := linking(t, service.NewDirectory())
	run(1, "wiki/web", "shared wiki_default", "")
	run(2, "wiki/worker", "wiki_default", "")
	run(7, "tenant/smtp", "shared wiki_default", "wiki/shared")
	run(8, "tenant/nas", "wiki_default", "wiki/shared")
	expect("on the network of a link", 1, "smtp", "172.16.9.7")
	expect("on the network of a link, in the other direction", 7, "web", "172.16.9.1")
	expect("on another network than the link's", 2, "smtp", "NXDOMAIN")
	expect("for a service on another network than the link's", 1, "nas", "NXDOMAIN")
	expect("for a private name", 7, "worker", "NXDOMAIN")
}

func TestALinkToAForkCountsForNothing(t *testing.T) {
	d := service.NewDirectory()
	run, expect := linking(t, d)
	run(1, "wiki/web", "shared", "data staging")
	run(2, "data/db", "shared", "")
	run(3, "staging/db", "shared", "")
	for _, p := range d.Snapshot().Pods {
		p.Fenced = p.Namespace == "staging"
		d.Update(service.Change{Synced: true, Pods: []service.Pod{p}})
	}

	expect("beside a fork", 1, "db", "172.16.9.2")
	expect("in the fork", 3, "web", "NXDOMAIN")
}
