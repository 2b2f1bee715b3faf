package dns

import (
	"errors"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// resolverAt serves an empty zone at an address until the test ends or stop is called.
func resolverAt(t *testing.T, address string) (at string, stop func()) {
	conn, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	stop = func() { conn.Close() }
	t.Cleanup(stop)

	go func() {
		_ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
			_ = w.WriteMsg(new(dns.Msg).SetRcode(q, dns.RcodeNameError))
		}))
	}()
	return conn.LocalAddr().String(), stop
}

func TestADeadResolverIsAskedLastUntilItReturns(t *testing.T) {
	first, stop := resolverAt(t, "127.0.0.1:0")
	second, _ := resolverAt(t, "127.0.0.1:0")
	servers, q := []string{first, second}, question("a.example A")
	stop()

	var r resolvers
	if _, err := r.ask(t.Context(), q, servers, dialFrom("")); err != nil {
		t.Fatal(err)
	}
	if order, due := r.plan(servers); !slices.Equal(order, []string{second, first}) || !slices.Equal(due, servers[:1]) {
		t.Fatalf("after a miss, the order is %v, and %v are probed", order, due)
	}

	resolverAt(t, first)
	r.probe(t.Context(), q, first, dialFrom(""))
	if order, due := r.plan(servers); !slices.Equal(order, servers) || len(due) > 0 {
		t.Errorf("after its return, the order is %v, and %v are probed", order, due)
	}
}

// One lookup fails at once at a closed port, and no pod asks again.
func TestAClosedPortIsAnOutageUnlessItOpensAgain(t *testing.T) {
	for _, returns := range []bool{false, true} {
		server, stop := resolverAt(t, "127.0.0.1:0")
		stop()
		f := NewForwarder(addr("1"))
		f.servers, f.read = []string{server}, time.Now().Add(time.Hour) // a file can't name the port
		if _, err := f.Ask(t.Context(), question("a.example A")); err == nil {
			t.Fatal("a closed port has answered")
		}

		f.failed.outage.Since = f.failed.outage.Since.Add(-minOutage)
		if returns {
			resolverAt(t, server)
		}
		for range 2 * minFailed {
			f.Retry(t.Context())
		}
		if o, down := f.Outage(time.Now()); down == returns {
			t.Errorf("the resolver returns: %v; got an outage: %v, after %d failed queries", returns, down, o.Queries)
		}
	}
}

func TestANameThatTimesOutIsNotAskedAgain(t *testing.T) {
	f := NewForwarder(addr("1"), "/no/resolv.conf")
	f.failed.note(nil, question("dead.example A"), errors.Join(syscall.ECONNREFUSED, os.ErrDeadlineExceeded), time.Now().Add(-minOutage))
	for range minFailed {
		f.Retry(t.Context())
	}
	if o, down := f.Outage(time.Now()); down {
		t.Errorf("one failed lookup has become an outage: %+v", o)
	}
}
