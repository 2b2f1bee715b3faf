package sites

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pires/go-proxyproto"

	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/kinds/site/routing"
)

// Headers of the PROXY protocol.
const (
	signatureV2 = "\r\n\r\n\x00\r\nQUIT\n"
	visitorV1   = "PROXY TCP4 203.0.113.7 192.0.2.1 4000 80\r\n"
	strangerV1  = "PROXY TCP6 2001:db8::7 2001:db8::1 4000 80\r\n"
	visitorV2   = signatureV2 + "\x21\x11\x00\x0c" + "\xcb\x00\x71\x07" + "\xc0\x00\x02\x01" + "\x0f\xa0\x00\x50"
	localV2     = signatureV2 + "\x20\x00\x00\x00"
)

// The test's balancer, and another sender.
const balancer, bystander = "127.0.0.2", "127.0.0.3"

// dialFrom opens a connection, and sends its first bytes.
func dialFrom(t *testing.T, sender string, to netip.AddrPort, first string) net.Conn {
	t.Helper()
	c, err := new(net.Dialer).DialTCP(t.Context(), "tcp", netip.AddrPortFrom(netip.MustParseAddr(sender), 0), to)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if _, err := io.WriteString(c, first); err != nil {
		t.Fatal(err)
	}
	return c
}

// exchange sends a request with a forged address, and returns its outcome.
func exchange(c net.Conn, host string) string {
	fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\nX-Forwarded-For: 198.51.100.9\r\n\r\n", host)
	return outcomeOn(c)
}

// outcomeOn returns the body of a good answer, or else the status, or "closed".
func outcomeOn(c net.Conn) string {
	answer, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return "closed"
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Sprint(answer.StatusCode)
	}
	body, _ := io.ReadAll(answer.Body) // a part of it fails the test
	return string(body)
}

func behindBalancer(host string, route Route) Site {
	s := named(host, []string{host}, route)
	s.TrustedProxies, s.ProxyProtocol = ranges(balancer+"/32", "192.0.2.0/24"), true
	return s
}

func tellsVisitor(w http.ResponseWriter, r *http.Request) {
	fmt.Fprint(w, r.Header.Get("X-Forwarded-For"))
}

func TestEachSiteDecidesWhoseProxyHeaderCounts(t *testing.T) {
	w := newWorld(t, nil)
	w.pod("web", tellsVisitor)
	gullible, httpOnly := behindBalancer("gullible", to("/", "web")), behindBalancer("http", to("/", "web"))
	gullible.Namespace, gullible.TrustedProxies = "other", ranges("127.0.0.0/8")
	httpOnly.ProxyProtocol = false
	limit := routing.RateLimit{Scope: "limited", Interval: time.Hour, Burst: 1}
	w.serve(
		behindBalancer("shop", to("/", "web")), gullible, httpOnly, named("plain", []string{"plain"}, to("/", "web")),
		behindBalancer("office", with("/", routing.Options{Allow: ranges("203.0.113.0/24")})),
		behindBalancer("limited", with("/", routing.Options{RateLimit: &limit})),
	)
	dialFrom(t, balancer, w.http, "")
	dialFrom(t, balancer, w.http, signatureV2) // neither of the two holds up the others

	for _, tt := range []struct{ name, sender, header, host, want string }{
		{"version 1", balancer, visitorV1, "shop", "203.0.113.7"},
		{"version 2", balancer, visitorV2, "shop", "203.0.113.7"},
		{"IPv6", balancer, strangerV1, "shop", "2001:db8::7"},
		{"a CDN before the balancer", balancer, "PROXY TCP4 192.0.2.5 192.0.2.1 1 80\r\n", "shop", "198.51.100.9, 192.0.2.5"},
		{"LOCAL", balancer, localV2, "shop", balancer},
		{"UNKNOWN", balancer, "PROXY UNKNOWN\r\n", "shop", balancer},
		{"no header, as from an HTTP proxy", balancer, "", "shop", "198.51.100.9, " + balancer},
		{"no header, at a site behind an HTTP proxy", balancer, "", "http", "198.51.100.9, " + balancer},
		{"a broken header", balancer, "PROXY TCP4 visitor\r\n", "shop", "closed"},
		{"a second header", balancer, visitorV2 + strangerV1, "shop", "400"},
		{"a direct visitor", bystander, "", "shop", bystander},
		{"a sender that only another site trusts", bystander, visitorV1, "shop", "400"},
		{"that other site", bystander, visitorV1, "gullible", "203.0.113.7"},
		{"a trusted proxy without proxyProtocol", balancer, visitorV1, "http", "400"},
		{"a site without proxies", balancer, visitorV1, "plain", "400"},
		{"its direct visitor", balancer, "", "plain", balancer},
		{"an admitted visitor", balancer, visitorV2, "office", "203.0.113.7"},
		{"another visitor", balancer, strangerV1, "office", "403"},
		{"a first request", balancer, visitorV1, "limited", "203.0.113.7"},
		{"the same visitor's second", balancer, visitorV2, "limited", "429"},
		{"another visitor's first", balancer, strangerV1, "limited", "2001:db8::7"},
	} {
		if got := exchange(dialFrom(t, tt.sender, w.http, tt.header), tt.host); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestAProxyHeaderPrecedesTLS(t *testing.T) {
	w := newWorld(t, nil)
	w.pod("web", tellsVisitor)
	pod := httptest.NewTLSServer(says("the pod"))
	defer pod.Close()
	w.pods["own"] = []netip.AddrPort{netip.MustParseAddrPort(pod.Listener.Addr().String())}

	secure := behindBalancer("secure", to("/", "web"))
	secure.TLS.Secret = "secure"
	secure.TLS.PEM, _ = newCertificate(t, "secure")
	passed, direct := behindBalancer("passed", to("/", "own")), named("direct", []string{"direct"}, to("/", "own"))
	passed.Routes[0].Options = &routing.Options{Allow: ranges("203.0.113.0/24")}
	passed.TLS.Passthrough, direct.TLS.Passthrough = true, true
	w.serve(secure, passed, direct)

	for _, tt := range []struct{ sender, header, host, want string }{
		{balancer, visitorV1, "secure", "203.0.113.7"},
		{balancer, visitorV2, "secure", "203.0.113.7"},
		{bystander, "", "secure", bystander},
		{bystander, visitorV2, "secure", "closed"},
		{balancer, visitorV2, "passed", "the pod"},
		{balancer, strangerV1, "passed", "closed"},
		{bystander, visitorV2, "passed", "closed"},
		{balancer, visitorV2, "direct", "closed"},
		{balancer, "", "direct", "the pod"},
	} {
		c := tls.Client(dialFrom(t, tt.sender, w.https, tt.header), &tls.Config{ServerName: tt.host, InsecureSkipVerify: true})
		if got := exchange(c, tt.host); got != tt.want {
			t.Errorf("%s sends %q to %s: got %q, want %q", tt.sender, strings.TrimSpace(tt.header), tt.host, got, tt.want)
		}
	}
}

func TestAFloodThroughABalancerEvictsNoOtherVisitor(t *testing.T) {
	for name, shrink := range map[string]func(*Server){
		"connections": func(s *Server) { s.conns = netutil.NewLobby(8) },
		"requests":    func(s *Server) { s.requests = netutil.NewLobby(8) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			shrink(w.server)
			arrived, release := make(chan struct{}), make(chan struct{})
			defer close(release)
			w.pod("web", func(w http.ResponseWriter, r *http.Request) {
				arrived <- struct{}{}
				<-release
				tellsVisitor(w, r)
			})
			w.serve(behindBalancer("shop", to("/", "web")))

			c, answer := dialFrom(t, balancer, w.http, visitorV1), make(chan string, 1)
			go func() { answer <- exchange(c, "shop") }()
			<-arrived
			const flood = 20
			for range flood {
				dialFrom(t, balancer, w.http, strangerV1+"GET / HTTP/1.1\r\nHost: shop\r\n\r\n")
				<-arrived
			}

			for range flood + 1 {
				release <- struct{}{}
			}
			if got := <-answer; got != "203.0.113.7" {
				t.Errorf("the quiet visitor got %q, want its answer", got)
			}
		})
	}
}

func TestStalledUploadsThroughABalancerEvictNoOtherVisitor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backlogs := netutil.NewLobby(3)
		stall := func(visitor string, closed *atomic.Int64) {
			conn, _ := net.Pipe()
			header := proxyHeader{present: true, visitor: netip.MustParseAddr(visitor)}
			watchStall(withBacklog(backlogs)(t.Context(), &proxiedConn{Conn: closeCounter{conn, closed}, header: header}))
			<-time.After(2 * stallTime)
		}

		var quiet, flood atomic.Int64
		stall("203.0.113.7", &quiet)
		for range 10 {
			stall("203.0.113.8", &flood)
		}
		if quiet.Load() != 0 || flood.Load() != 8 {
			t.Errorf("%d connections of the quiet visitor and %d of the flood were closed, want 0 and 8", quiet.Load(), flood.Load())
		}
	})
}

// withFields returns visitorV2 with further fields.
func withFields(t *testing.T, fields ...proxyproto.TLV) string {
	t.Helper()
	header, err := proxyproto.Read(bufio.NewReader(strings.NewReader(visitorV2)))
	if err != nil {
		t.Fatal(err)
	}
	if err := header.SetTLVs(fields); err != nil {
		t.Fatal(err)
	}
	raw, err := header.Format()
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

func TestABalancerThatEndsTLSSaysSoInItsHeader(t *testing.T) {
	w := newWorld(t, nil)
	w.pod("web", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("X-Forwarded-Proto")) })
	secure, passed := behindBalancer("secure", to("/", "web")), behindBalancer("passed", to("/", "web"))
	secure.TLS.Secret, passed.TLS.Passthrough = "secure", true
	gullible := behindBalancer("gullible", to("/", "web"))
	gullible.TrustedProxies = ranges("127.0.0.0/8")
	w.serve(behindBalancer("shop", to("/", "web")), secure, passed, gullible)

	ssl := func(value string) proxyproto.TLV {
		return proxyproto.TLV{Type: proxyproto.PP2_TYPE_SSL, Value: []byte(value)}
	}
	withTLS, withoutTLS := ssl("\x01\x00\x00\x00\x00"+"\x21\x00\x07TLSv1.3"), ssl("\x00\x00\x00\x00\x00")
	padding := proxyproto.TLV{Type: proxyproto.PP2_TYPE_NOOP, Value: make([]byte, 2*proxyHeaderBuffer)}
	local := strings.Replace(withFields(t, withTLS), signatureV2+"\x21", signatureV2+"\x20", 1)

	for _, tt := range []struct{ name, sender, header, host, want string }{
		{"TLS", balancer, withFields(t, withTLS), "shop", "https"},
		{"a long header", balancer, withFields(t, padding, withTLS), "shop", "https"},
		{"no version of TLS", balancer, withFields(t, ssl("\x01\x00\x00\x00\x00")), "shop", "https"},
		{"no TLS", balancer, withFields(t, withoutTLS), "shop", "http"},
		{"an empty field", balancer, withFields(t, ssl("")), "shop", "http"},
		{"no field", balancer, visitorV2, "shop", "http"},
		{"LOCAL", balancer, local, "shop", "http"},
		{"a site with a certificate", balancer, withFields(t, withTLS), "secure", "https"},
		{"that site without TLS", balancer, withFields(t, withoutTLS), "secure", "308"},
		{"a site whose pods end TLS", balancer, withFields(t, withTLS), "passed", "421"},
		{"a sender that only another site trusts", bystander, withFields(t, withTLS), "shop", "400"},
	} {
		if got := exchange(dialFrom(t, tt.sender, w.http, tt.header), tt.host); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
