//go:build system

package dns01

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/test/dnstest"
)

func updater(server dnstest.Server) RFC2136 {
	key, _ := base64.StdEncoding.DecodeString(dnstest.Key)
	return RFC2136{Server: string(server), Key: TSIG{Name: dnstest.KeyName, Key: key}}
}

// publisher returns one that expects the name servers at the port of another server.
func publisher(t *testing.T, provider Provider, resolver, authoritative dnstest.Server) *Publisher {
	p, err := NewPublisher(provider, []string{string(resolver)})
	check(t, err)
	_, p.resolver.port, _ = net.SplitHostPort(string(authoritative))
	p.interval = time.Millisecond
	return p
}

const ownServer = "@ NS ns\nns A 127.0.0.1\n"

func TestRecordsGoWhereTheAuthorityLooks(t *testing.T) {
	server := dnstest.Start(t, map[string]string{
		"example.com": ownServer + `_acme-challenge TXT foreign
_acme-challenge.shop CNAME hop
hop CNAME shop.proofs.example.net.
*.apps CNAME home.example.net.`,
		"sub.example.com":    "",
		"proofs.example.net": ownServer,
	})
	p := publisher(t, updater(server), server, server)
	check(t, p.Publish(t.Context(), []Record{
		{Name: "_acme-challenge.example.com", Value: "apex"}, {Name: "_acme-challenge.example.com", Value: "wildcard"},
		{Name: "_acme-challenge.shop.example.com", Value: "delegated"}, {Name: "_acme-challenge.a.b.sub.example.com", Value: "deep"},
		{Name: "_acme-challenge.apps.example.com", Value: "own"},
	})...)
	values := func() string {
		return fmt.Sprint(server.TXT(t, "_acme-challenge.example.com"), server.TXT(t, "shop.proofs.example.net"),
			server.TXT(t, "_acme-challenge.a.b.sub.example.com"), server.TXT(t, "_acme-challenge.apps.example.com"))
	}
	if got := values(); got != "[apex foreign wildcard] [delegated] [deep] [own]" {
		t.Errorf("published: %s", got)
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	check(t, p.CleanUp(ended))
	if got := values(); got != "[foreign] [] [] []" {
		t.Errorf("after the cleanup: %s", got)
	}
}

func TestEachRecordFailsAlone(t *testing.T) {
	server := dnstest.Start(t, map[string]string{"example.com": "_acme-challenge.a CNAME b\nb CNAME _acme-challenge.a"})
	failed := publisher(t, updater(server), server, server).Publish(t.Context(), []Record{
		{Name: "_acme-challenge.a.example.com", Value: "v"}, {Name: "_acme-challenge.example.org", Value: "v"},
		{Name: "_acme-challenge.example.com", Value: "v"},
	})
	for i, want := range []string{"form a loop", "of _acme-challenge.example.org: " + string(server) + " answers REFUSED", "<nil>"} {
		if !strings.Contains(fmt.Sprint(failed[i]), want) {
			t.Errorf("record %d: %v, want %s", i, failed[i], want)
		}
	}
}

func TestARefusedUpdateSaysWhy(t *testing.T) {
	server := dnstest.Start(t, map[string]string{"example.com": ""})
	good := updater(server).Key
	for want, c := range map[string]struct {
		key  TSIG
		zone string
	}{
		"BADSIG":         {TSIG{Name: good.Name, Key: []byte("wrong")}, "example.com."},
		"BADKEY":         {TSIG{Name: "other", Key: good.Key}, "example.com."},
		"primary server": {good, "example.org."},
	} {
		err := RFC2136{Server: string(server), Key: c.key}.Add(t.Context(), Record{Name: "a." + c.zone, Value: "v", Zone: c.zone})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// secondary starts an authoritative server that counts the questions, and has the value v for those that has accepts.
func secondary(t *testing.T, has func(question int64) bool) (dnstest.Server, *atomic.Int64) {
	socket, err := net.ListenPacket("udp4", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { socket.Close() })

	asked := new(atomic.Int64)
	go dns.ActivateAndServe(nil, socket, dns.HandlerFunc(func(w dns.ResponseWriter, m *dns.Msg) {
		answer := new(dns.Msg).SetReply(m)
		answer.Authoritative = true
		if has(asked.Add(1)) {
			header := dns.RR_Header{Name: m.Question[0].Name, Rrtype: dns.TypeTXT, Class: dns.ClassINET}
			answer.Answer = []dns.RR{&dns.TXT{Hdr: header, Txt: []string{"v"}}}
		}
		_ = w.WriteMsg(answer) // the test fails then
	}))
	return dnstest.Server(socket.LocalAddr().String()), asked
}

func TestPublishWaitsForTheNameServers(t *testing.T) {
	primary := dnstest.Start(t, map[string]string{"example.com": ownServer})
	slow, asked := secondary(t, func(question int64) bool { return question >= 5 })
	check(t, publisher(t, updater(primary), primary, slow).Publish(t.Context(), []Record{{Name: "a.example.com", Value: "v"}})...)
	if asked.Load() != 5 {
		t.Errorf("the name server was asked %d times", asked.Load())
	}
}

func TestASplitHorizonNeedsOtherResolvers(t *testing.T) {
	zones := map[string]string{"example.com": ownServer}
	inner, outer := dnstest.Start(t, zones), dnstest.Start(t, zones)
	records := []Record{{Name: "a.example.com", Value: "v"}}

	patience, end := context.WithCancel(t.Context())
	defer end()
	never, _ := secondary(t, func(question int64) bool {
		if question == 3 {
			end()
		}
		return false
	})
	p := publisher(t, updater(outer), inner, never)
	if err := p.Publish(patience, records)[0]; !strings.Contains(fmt.Sprint(err), "has not reached ns.example.com") {
		t.Errorf("with the inner resolver: %v", err)
	}
	check(t, p.CleanUp(t.Context()))
	if left := outer.TXT(t, "a.example.com"); len(left) > 0 {
		t.Errorf("the failure has left %q", left)
	}

	check(t, publisher(t, updater(outer), outer, outer).Publish(t.Context(), records)...)
}

// lostAnswers makes changes, but reports that they have failed.
type lostAnswers struct{ Provider }

func (l lostAnswers) Add(ctx context.Context, r Record) error {
	return errors.Join(l.Provider.Add(ctx, r), context.DeadlineExceeded)
}

func TestARecordIsRemovedEvenIfItsAdditionSeemedToFail(t *testing.T) {
	server := dnstest.Start(t, map[string]string{"example.com": ""})
	p := publisher(t, lostAnswers{updater(server)}, server, server)
	failed := p.Publish(t.Context(), []Record{{Name: "a.example.com", Value: "v"}})
	if failed[0] == nil || !slices.Equal(server.TXT(t, "a.example.com"), []string{"v"}) {
		t.Fatalf("the record is missing, or did not fail: %v", failed)
	}

	check(t, p.CleanUp(t.Context()))
	if left := server.TXT(t, "a.example.com"); len(left) > 0 {
		t.Errorf("the failure has left %q", left)
	}
}
