package dns

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/service"
)

func TestNamesThatAPodKeepsMissing(t *testing.T) {
	const typo = "webb.shop.svc.cluster is not web.shop.svc.cluster"
	for queries, want := range map[string]string{
		"webb.shop.svc.cluster": typo,
		"webb":                  typo,
		"webb.shop.svc.cluster webb.shop.pod.cluster webb.svc.cluster webb.cluster webb": typo,
		"webb.shop.svc.cluster.shop.svc.cluster webb.shop.svc.cluster":                   typo,
		"web.shpo.svc.cluster":       "web.shpo.svc.cluster is not web.shop.svc.cluster",
		"web.shop.svc.cluster.local": "web.shop.svc.cluster.local is not web.shop.svc.cluster",

		"web1.shop.svc.cluster web1.shop.pod.cluster":    "", // found in the second domain
		"web.shop.shop.svc.cluster web.shop.svc.cluster": "",
		"webs.shop.svc.cluster webs":                     "", // found outside
		"web.com.shop.svc.cluster web.com":               "",
		"nonee.shop.svc.cluster":                         "", // none has no pods
		"none.shpo.svc.cluster":                          "",
		"unlike.shop.svc.cluster":                        "",
	} {
		s := newServer(t, func(c *Config) {
			c.Upstream = func(_ context.Context, q *dns.Msg) (*dns.Msg, error) {
				if q.Question[0].Name == "webs." {
					return new(dns.Msg).SetReply(q), nil
				}
				return new(dns.Msg).SetRcode(q, dns.RcodeNameError), nil
			}
		})

		now := time.Unix(1e9, 0)
		for range minLookups {
			if early := nearMisses(s, now); len(early) > 0 {
				t.Errorf("%s: reported too early: %v", queries, early)
			}
			now = now.Add(lookupTime)
			for name := range strings.FieldsSeq(queries) {
				q := question(name + " AAAA")
				s.noteAnswer(addr("12"), q, s.respond(t.Context(), addr("12"), q), now)
			}
		}

		got := ""
		for _, m := range nearMisses(s, now) {
			got += m.Name + " is not " + m.Nearest
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", queries, got, want)
		}
		if late := nearMisses(s, now.Add(missAge)); len(late) > 0 || len(s.misses.of) > 0 {
			t.Errorf("%s: not forgotten: %v", queries, late)
		}
	}
}

// nearMisses returns the missing names that resemble an existing one.
func nearMisses(s *Server, now time.Time) (list []MissingName) {
	for _, m := range s.Misses(now, nil) {
		if m.Nearest != "" {
			list = append(list, m)
		}
	}
	return list
}

func TestANamesakeElsewhereComesBeforeThePodsOwnService(t *testing.T) {
	s, now := newServer(t, nil), time.Unix(1e9, 0)
	other := service.Pod{
		Key: api.Key{Kind: "Pod", Namespace: "data", Name: "p"}, Address: addr("21"), Serving: true, Parent: "deployment/data/webb",
	}
	client := api.Key{Kind: "Pod", Namespace: "shop", Name: "web2"}
	s.cfg.Directory.(*service.Directory).Update(service.Change{
		Pods: []service.Pod{other}, Synced: true,
		Services: []service.Spec{{Key: api.Key{Kind: "Deployment", Namespace: "data", Name: "webb"}, Parent: other.Parent}},
	})
	for range minLookups {
		now = now.Add(lookupTime)
		s.misses.note(client, dns.Question{Name: "webb.", Qtype: dns.TypeA}, dns.RcodeNameError, now)
	}

	if got := nearMisses(s, now); len(got) != 1 || got[0].Nearest != "webb.data.svc.cluster" {
		t.Errorf("got %v", got)
	}
}

func TestAFloodOfNamesEvictsOnlyItself(t *testing.T) {
	var ms misses
	pod, now := api.Key{Name: "app"}, time.Unix(1e9, 0)
	for range minLookups {
		now = now.Add(lookupTime)
		ms.note(pod, dns.Question{Name: "webb.", Qtype: dns.TypeA}, dns.RcodeNameError, now)
	}
	for i := range 1000 {
		ms.note(pod, dns.Question{Name: fmt.Sprintf("n%d.", i), Qtype: dns.TypeA}, dns.RcodeNameError, now)
	}
	if got := ms.repeated(now, nil); len(got) != 1 || len(ms.of[pod]) > keptMisses {
		t.Errorf("%d names are kept, and %v are reported", len(ms.of[pod]), got)
	}
}

func TestOutageOfResolvers(t *testing.T) {
	file := filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(file, []byte("nameserver 127.0.0.99\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	results := map[string]error{"silent": os.ErrDeadlineExceeded, "rejected": errRejected, "ok": nil}
	for queries, want := range map[string]bool{
		"a.test:silent a.test:silent a.test:silent":           true,
		"a.test:silent a.test:silent":                         false,
		"a.test:silent a.test:silent a.test:silent b.test:ok": false,
		"a.test:rejected b.test:rejected c.test:rejected":     true,
		"a.test:rejected x.a.test:rejected y.a.test:rejected": false,
		"a:rejected b:rejected c:rejected":                    false,
	} {
		f, now := NewForwarder(addr("1"), file), time.Unix(1e9, 0)
		for query := range strings.FieldsSeq(queries) {
			name, result, _ := strings.Cut(query, ":")
			now = now.Add(minOutage)
			f.failed.note([]string{"127.0.0.99:53"}, question(name+" A"), results[result], now)
		}
		if _, got := f.Outage(now); got != want {
			t.Errorf("%s: outage is %v, want %v", queries, got, want)
		}
		if _, got := f.Outage(now.Add(outageAge)); got {
			t.Errorf("%s: the outage does not age out", queries)
		}
	}
}

func TestPodsWhoseLookupsKeepFailing(t *testing.T) {
	s, now := newServer(t, nil), time.Unix(1e9, 0)
	once, often := api.Key{Name: "once"}, api.Key{Name: "often"}
	for range minFailed {
		s.unanswered.add(once, time.Unix(1e9, 0)) // the queries of one lookup
		s.unanswered.add(often, now)
		now = now.Add(lookupTime)
	}

	if got := s.Unanswered(now); len(got) != 1 || got[0] != often {
		t.Errorf("the pods are %v", got)
	}
	if got := s.Unanswered(now.Add(missAge)); len(got) > 0 {
		t.Errorf("much later, the pods are %v", got)
	}
}

func TestResolversAreNotBlamedForANameWithoutADot(t *testing.T) {
	for name, want := range map[string]int{"postgres": 0, "dead.example": 1} {
		s, now := newServer(t, nil), time.Unix(1e9, 0)
		for range minFailed {
			now = now.Add(lookupTime)
			q := question(name + " A")
			s.noteAnswer(addr("12"), q, s.respond(t.Context(), addr("12"), q), now)
		}
		if got := s.Unanswered(now); len(got) != want {
			t.Errorf("%s: the pods are %v", name, got)
		}
	}
}

func TestANameThatSeveralOtherNamespacesHave(t *testing.T) {
	s, now := newServer(t, nil), time.Unix(1e9, 0)
	for namespace, address := range map[string]string{"blog": "21", "mail": "22"} {
		p := service.Pod{
			Key: api.Key{Kind: "Pod", Namespace: namespace, Name: "p"}, Address: addr(address), Serving: true, Parent: namespace + "/store",
		}
		s.cfg.Directory.(*service.Directory).Update(service.Change{
			Pods: []service.Pod{p}, Synced: true,
			Services: []service.Spec{{Key: api.Key{Kind: "Deployment", Namespace: namespace, Name: "store"}, Parent: p.Parent}},
		})
	}

	for range minLookups {
		now = now.Add(lookupTime)
		s.misses.add(api.Key{Kind: "Pod", Namespace: "shop", Name: "web2"}, "store", now)
	}
	got := nearMisses(s, now)
	if len(got) != 1 || got[0].Namespaces != "blog mail" {
		t.Errorf("got %+v", got)
	}
}

func TestOneLookupOfAFailedPodIsKept(t *testing.T) {
	for queries, want := range map[string]string{
		"unlike.shop.svc.cluster":                      "unlike.shop.svc.cluster true",
		"unlike.shop.svc.cluster web.shop.svc.cluster": "unlike.shop.svc.cluster false",
		"web1.shop.svc.cluster web1.shop.pod.cluster":  "",
		"example.com.shop.svc.cluster":                 "",
	} {
		s, now := newServer(t, nil), time.Unix(1e9, 0)
		for name := range strings.FieldsSeq(queries) {
			q := question(name + " AAAA")
			s.noteAnswer(addr("12"), q, s.respond(t.Context(), addr("12"), q), now)
		}

		got := ""
		for _, m := range s.Misses(now.Add(time.Hour), map[api.Key]time.Time{{Kind: "Pod", Namespace: "shop", Name: "web2"}: {}}) {
			got += fmt.Sprint(m.Name, " ", m.Final)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", queries, got, want)
		}
	}
}
