package sites

import (
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site/routing"
)

// front is a handler before a pod that describes each request, and a service for authentication that admits the cookie "good".
type front struct {
	*handler
	t *testing.T
}

func newFront(t *testing.T, s Site) front {
	w := &world{t: t, pods: map[string][]netip.AddrPort{}}
	w.pod("web", func(rw http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		rw.Header().Set("Server", "pod")
		rw.Header().Set("Content-Type", r.Header.Get("Accept"))
		rw.Header().Set("Etag", `"1"`)
		fmt.Fprintf(rw, "%s%s %v %s", r.Host, r.RequestURI, r.Header, body)
	})
	w.pod("login", func(rw http.ResponseWriter, r *http.Request) {
		asked := fmt.Sprint(r.RequestURI, r.Header["X-Forwarded-Method"], r.Header["X-Forwarded-Host"], r.Header["X-Forwarded-Uri"])
		if r.Header.Get("Cookie") != "good" {
			http.Redirect(rw, r, "https://login.example/", http.StatusFound)
			return
		}
		rw.Header().Set("Remote-User", "ada "+asked)
		rw.Header().Set("Unlisted", "1")
		fmt.Fprint(rw, "OK")
	})

	h := newHandler(func(k api.Key, _ string) []netip.AddrPort { return w.pods[k.Name] }, slog.New(slog.DiscardHandler))
	h.table.Store(newTable([]Site{s}))
	return front{h, t}
}

func with(path string, o routing.Options) Route {
	r := to(path, "web")
	r.Options = &o
	return r
}

func ranges(texts ...string) (list routing.Ranges) {
	for _, text := range texts {
		list = append(list, netip.MustParsePrefix(text))
	}
	return list
}

// send sends a request from 192.0.2.1. It has the form "METHOD URL", then headers, then maybe a body after an empty text.
func (f front) send(request ...string) *httptest.ResponseRecorder {
	method, url, _ := strings.Cut(request[0], " ")
	host, target, _ := strings.Cut(url, "/")
	r, w := httptest.NewRequest(method, "/"+target, nil), httptest.NewRecorder()
	r.Host = host
	for i, line := range request[1:] {
		if line == "" {
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(request[i+2])), -1
			break
		}
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	f.ServeHTTP(w, r)
	return w
}

// expect checks the status, and which texts the response's headers and body contain. A text that begins with ! must be absent.
func (f front) expect(w *httptest.ResponseRecorder, status int, texts ...string) {
	f.t.Helper()
	got := fmt.Sprint(w.Header(), w.Body)
	if w.Code != status {
		f.t.Errorf("the status is %d, want %d: %s", w.Code, status, got)
	}
	for _, text := range texts {
		if bare, absent := strings.CutPrefix(text, "!"); strings.Contains(got, bare) == absent {
			f.t.Errorf("want %q in %s", text, got)
		}
	}
}

func TestAnUnknownVisitorPassesNoClosedPath(t *testing.T) {
	s := named("a", nil, to("/", "web"), with("/closed", routing.Options{Allow: ranges("::/128")}))
	s.TrustedProxies = ranges("192.0.2.0/24")
	f := newFront(t, s)

	for _, visitor := range []string{"unknown", "::", "[::]:5", "_hidden"} {
		f.expect(f.send("GET a/closed", "X-Forwarded-For: "+visitor), 403)
	}
}

func TestTrustedProxiesNameTheVisitor(t *testing.T) {
	s := named("a", nil, to("/", "web"), with("/office", routing.Options{Allow: ranges("10.0.0.0/8", "192.0.2.0/24")}))
	s.TLS.Secret, s.TrustedProxies = "shop", ranges("192.0.2.0/24")
	f, secure := newFront(t, s), "X-Forwarded-Proto: https"

	f.expect(f.send("GET a/", secure, "X-Forwarded-For: 10.0.0.1, 203.0.113.7", "X-Forwarded-For: 192.0.2.9"), 200,
		"X-Forwarded-For:[203.0.113.7, 192.0.2.9, 192.0.2.1]", "X-Real-Ip:[203.0.113.7]", "X-Forwarded-Proto:[https]")
	f.expect(f.send("GET a/office", secure, "X-Forwarded-For: 10.0.0.1, 203.0.113.7"), 403)
	f.expect(f.send("GET a/office", secure, "X-Forwarded-For: unknown"), 403)
	f.expect(f.send("GET a/office", secure, "X-Forwarded-For: [::ffff:10.0.0.1]:5"), 200)
	f.expect(f.send("GET a/", secure, "X-Forwarded-Email: ada", "X-Forwarded-Pod: admin", "X-Real-IP: 10.0.0.1"), 200,
		"ada", "!admin", "!10.0")
	f.expect(f.send("GET a/?b;c"), 308, "https://a/?b;c")

	s.TrustedProxies = nil
	f = newFront(t, s)
	f.expect(f.send("GET a/", secure), 308)
}

func TestRedirects(t *testing.T) {
	s := named("a", []string{"shop.example", "www.shop.example"}, to("/", "web"),
		with("/old", routing.Options{Redirect: &routing.Redirect{From: "/old", To: "https://new.example/a", Permanent: true}}),
		with("/home", routing.Options{Redirect: &routing.Redirect{From: "/home", To: "/"}}))
	s.CanonicalHost = "shop.example"
	f := newFront(t, s)

	f.expect(f.send("GET www.shop.example:8080/a%2Fb?c"), 308, "[http://shop.example:8080/a%2Fb?c]")
	f.expect(f.send("GET shop.example:1,other.example/"), 400)
	f.expect(f.send("GET [::1]:80/"), 404)
	f.expect(f.send("POST shop.example/old"), 308, "[https://new.example/a]")
	f.expect(f.send("GET shop.example/%6fld/b%20c/?d=100%"), 308, "[https://new.example/a/b%20c/?d=100%]")
	f.expect(f.send(`GET shop.example/home//\other.example`), 307, "[/other.example]")
}

func TestThePodGetsTheSitesPasswordOnlyIfAsked(t *testing.T) {
	users := map[string]string{"ada": "pw"}
	f := newFront(t, named("a", nil, with("/", routing.Options{Basic: &routing.Basic{Users: users, Consume: true}}),
		with("/passed", routing.Options{Basic: &routing.Basic{Users: users}}), to("/open", "web")))
	const login = "YWRhOnB3"

	f.expect(f.send("GET a/", "Authorization: Basic "+login), 200, "X-Forwarded-User:[ada]", "!"+login)
	f.expect(f.send("GET a/passed", "Authorization: Basic "+login), 200, login)
	f.expect(f.send("GET a/open", "Authorization: Basic "+login), 200, login)
}

func TestBasicAuthentication(t *testing.T) {
	hash, _ := bcrypt.GenerateFromPassword([]byte("pw"), bcrypt.MinCost)
	const unsupported = "$6$salt$hash"
	users := map[string]string{
		"plain": "pw\n", "bcrypt": string(hash), "apr1": "$apr1$abcdefgh$5VEbMkemELfbhC5ck.U.z1", "sha": "{SHA}GpHWL3ymc5liWkNopqtdSjuqYHM=",
		"crypt": unsupported, "line": "line:" + string(hash) + "\n\n", "file": "ada:" + string(hash),
	}
	f := newFront(t, named("a", nil,
		with("/", routing.Options{Basic: &routing.Basic{Users: users}}), with("/lost", routing.Options{Basic: &routing.Basic{}})))
	as := func(user, password string) string {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.SetBasicAuth(user, password)
		return "Authorization: " + r.Header.Get("Authorization")
	}

	for _, user := range []string{"plain", "bcrypt", "apr1", "sha", "bcrypt", "line"} {
		f.expect(f.send("GET a/", as(user, "pw"), "X-Forwarded-User: root"), 200, "X-Forwarded-User:["+user+"]")
		f.expect(f.send("GET a/", as(user, "other")), 401)
		f.expect(f.send("GET a/", as(user, users[user]+"\n")), 401)
	}
	f.expect(f.send("GET a/"), 401, `Basic realm="a"`)
	f.expect(f.send("GET a/", as("nobody", "pw")), 401)
	f.expect(f.send("GET a/", as("nobody", "")), 401)
	f.expect(f.send("GET a/", as("crypt", unsupported)), 401)
	f.expect(f.send("GET a/", as("file", users["file"])), 401)
	f.expect(f.send("GET a/lost", as("", "")), 503)

	lost := f.outcomes.samples([]Site{named("a", nil, to("/lost", "web"))}, f.endpoints)
	if len(lost) != 1 || lost[0].Failed != 1 {
		t.Errorf("the figures of a route that admits nobody are %v", lost)
	}
}

func TestForwardAuthentication(t *testing.T) {
	reserved := []string{"remote-user", "Remote-Groups"}
	ask := func(service string) routing.Options {
		copied := append([]string{"Authorization"}, reserved...)
		return routing.Options{Reserved: reserved, Forward: &routing.Forward{Service: service, Target: "/verify?a", Copy: copied}}
	}
	f := newFront(t, named("a", nil, with("/", ask("login")), with("/gone", ask("gone")), with("/open", routing.Options{Reserved: reserved})))

	f.expect(f.send("PUT a/x?y", "Cookie: good", "Remote-Groups: admin", "Remote_User: admin", "X-Forwarded-Uri: /open", "", "body"), 200,
		"Remote-User:[ada /verify?a[PUT] [a] [/x?y]]", "body", "!admin", "!Unlisted")
	f.expect(f.send("GET a/x", "Cookie: good", "Authorization: Bearer unverified"), 200, "!unverified")
	f.expect(f.send("GET a/x"), 302, "https://login.example/", "!pod")
	f.expect(f.send("GET a/gone", "Cookie: good"), 503)
	f.expect(f.send("GET a/open", "Remote-User: admin", "Remote.User: admin"), 200, "!admin")
}

func TestEachServiceOfForwardAuthenticationMustConsent(t *testing.T) {
	ask := func(first, last string) routing.Options {
		return routing.Options{AskFirst: []routing.Forward{{Service: first, Target: "/"}}, Forward: &routing.Forward{Service: last, Target: "/"}}
	}
	f := newFront(t, named("a", nil, with("/first", ask("login", "web")), with("/last", ask("web", "login")), with("/", ask("gone", "web"))))

	for _, path := range []string{"/first", "/last"} {
		f.expect(f.send("GET a"+path, "Cookie: good"), 200, "!Remote-User")
		f.expect(f.send("GET a"+path), 302, "https://login.example/")
	}
	f.expect(f.send("GET a/", "Cookie: good"), 503)
}

// Servers differ in how they read a path.
func TestNoSpellingOfAPathAvoidsItsGuard(t *testing.T) {
	closed := routing.Options{Allow: ranges("10.0.0.0/8")}
	f := newFront(t, named("a", nil, to("/", "web"), with("/admin", closed), to("/admin/open", "web")))
	for path, want := range map[string]int{
		"/admin": 403, "/%61dmin/": 403, "/Admin": 400, "/admin;x/y": 400, `/admin\y`: 400, "/admin#": 400, "/admin/open%2Fx": 400,
		"/;/admin": 400, "/admin%2Fx": 403, "/admin/open/../x": 400, "/admin/open": 200, "/admin/open/A;b%2Fc": 200, "/administer": 200,
	} {
		if got := f.send("GET a" + path).Code; got != want {
			t.Errorf("%s: %d, want %d", path, got, want)
		}
	}
}

func TestPathHeadersAndBodyLimit(t *testing.T) {
	f := newFront(t, named("a", nil, with("/app", routing.Options{
		Strip: "/app", MaxBody: 4,
		RequestHeaders:  map[string]string{"host": "inner", "x-mode": "new", "cookie": ""},
		ResponseHeaders: map[string]string{"server": "", "x-frame-options": "DENY"},
	})))

	f.expect(f.send("POST a/%61pp/b%2Fc?d;e", "X_Mode: old", "Cookie: c", "", "1234"), 200,
		"inner/b%2Fc?d;e", "X-Forwarded-Prefix:[/app]", "X-Forwarded-Host:[a]", "X-Mode:[new]", "DENY", "!old", "!Cookie", "!pod")
	f.expect(f.send("GET a/app?b"), 200, "inner/?b")
	f.expect(f.send("GET a/app%2Fb"), 400)
	f.expect(f.send("POST a/app", "", "12345"), 413, "DENY")
	if failed := f.failed.Load(); failed > 0 {
		t.Errorf("%d requests count as failures", failed)
	}
}

func TestCompression(t *testing.T) {
	f, long := newFront(t, named("a", nil, with("/", routing.Options{Compress: true}))), strings.Repeat("words ", 500)
	for range 100 { // more than can be compressed at once
		w := f.send("POST a/", "Accept: text/html; charset=utf-8", "Accept-Encoding: br, gzip;q=0.5", "", long)
		f.expect(w, 200, "Content-Encoding:[gzip]", "Vary:[Accept-Encoding]", `["1-site-gzip"]`, "!Content-Length")
		unzipped, err := gzip.NewReader(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		if body, err := io.ReadAll(unzipped); err != nil || !strings.HasSuffix(string(body), long) {
			t.Fatalf("the body is %q, %v", body, err)
		}
	}

	f.expect(f.send("POST a/", "Accept: text/html", "Accept-Encoding: gzip;q=0", "", long), 200, "!Content-Encoding", "Vary")
	f.expect(f.send("POST a/", "Accept: text/html", "Accept-Encoding: gzip", "", "short"), 200, "!Content-Encoding")
	for _, kind := range []string{"image/png", "text/event-stream"} {
		f.expect(f.send("POST a/", "Accept: "+kind, "Accept-Encoding: gzip", "", long), 200, "!Content-Encoding")
	}
}

func TestAccessLog(t *testing.T) {
	s := named("a", nil, to("/web", "web"))
	f := newFront(t, s)
	f.send("GET a/web/é?token=secret")
	f.send("BREW a/" + strings.Repeat("x", 1000))

	log, _ := f.accesses.Since(s.Key, 0)
	if len(log.Entries) != 2 {
		t.Fatalf("the log has %v", log)
	}
	if got := log.Entries[0].String(); !strings.HasPrefix(got, `192.0.2.1 "GET a/web/é" 200 `) || log.Entries[0].Bytes == 0 {
		t.Errorf("the first line is %s", got)
	}
	if got := log.Entries[1]; got.Status != http.StatusNotFound || len(got.Path) != maxLogged {
		t.Errorf("the second line is %s", got)
	}
}

// handshake returns the first name in the certificate that a client gets, or "".
func (w *world) handshake(name string) string {
	c, err := tls.Dial("tcp", w.https.String(), &tls.Config{ServerName: name, InsecureSkipVerify: true})
	if err != nil {
		return ""
	}
	defer c.Close()
	return c.ConnectionState().PeerCertificates[0].DNSNames[0]
}

func TestDefaultCertificate(t *testing.T) {
	w := newWorld(t, nil)
	var sites []Site
	for _, name := range []string{"a", "b"} {
		s := named(name, []string{name + ".example"}, to("/", "web"))
		s.TLS.Secret = name
		s.TLS.PEM, _ = newCertificate(t, name+".example")
		sites = append(sites, s)
	}

	for _, want := range []string{"a.example,,a.example", "b.example,b.example,a.example"} {
		w.serve(sites...)
		if got := w.handshake("") + "," + w.handshake("other.example") + "," + w.handshake("a.example"); got != want {
			t.Errorf("no name, an unknown one and a known one get %s, want %s", got, want)
		}
		sites = []Site{sites[0], sites[1]}
		sites[1].TLS.Default = true
	}
}

func TestTLSIsPassedThroughByName(t *testing.T) {
	w := newWorld(t, nil)
	w.pod("web", says("web"))
	pod := httptest.NewUnstartedServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) { fmt.Fprint(rw, r.TLS.ServerName) }))
	pod.StartTLS()
	defer pod.Close()
	w.pods["own"] = []netip.AddrPort{freePort(t), netip.MustParseAddrPort(pod.Listener.Addr().String())}

	own, closed := named("a", []string{"example.com"}, to("/", "own")), named("b", []string{"closed.example"}, to("/", "own"))
	own.TLS.Passthrough, closed.TLS.Passthrough = true, true
	closed.Routes[0].Options = &routing.Options{Allow: ranges("10.0.0.0/8")}
	shop := named("c", []string{"shop.example"}, to("/", "web"))
	shop.TLS.Secret = "shop"
	shop.TLS.PEM, _ = newCertificate(t, "shop.example")
	w.serve(own, closed, shop)

	roots := x509.NewCertPool()
	roots.AddCert(pod.Certificate())
	for range 5 {
		answer, err := w.client(&tls.Config{RootCAs: roots}).Get("https://example.com/")
		if err != nil {
			t.Fatal(err)
		}
		if body, _ := io.ReadAll(answer.Body); string(body) != "example.com" {
			t.Errorf("the pod says %q", body)
		}
	}
	if got := w.handshake("shop.example") + "," + w.handshake("closed.example"); got != "shop.example," {
		t.Errorf("another site, and one that is closed to the client, have the certificates %s", got)
	}
	if answer, _ := w.ask(http.MethodGet, "http://example.com/", nil); answer.Header.Get("Location") != "https://example.com/" {
		t.Errorf("by HTTP: %s", answer.Status)
	}
	eventually(t, "all connections have ended", func() bool { return w.server.conns.Len() == 0 })
}

func TestAPartialPathGuardsLongerSegments(t *testing.T) {
	for partial, want := range map[bool]int{true: http.StatusForbidden, false: http.StatusOK} {
		admin := with("/admin", routing.Options{Partial: partial, Allow: ranges("10.0.0.0/8")})
		f := newFront(t, Site{Routes: []Route{to("/", "web"), admin}})
		if got := f.send("GET a.test/admin.php").Code; got != want {
			t.Errorf("partial: %t gives %d, want %d", partial, got, want)
		}
	}
}

func TestAPartialPathWithASlashOpensOnlyItsDirectory(t *testing.T) {
	root, files := with("/", routing.Options{Allow: ranges("10.0.0.0/8")}), with("/files/", routing.Options{Partial: true})
	f := newFront(t, Site{Routes: []Route{root, files}})

	for path, want := range map[string]int{
		"/files/": http.StatusOK, "/files/a": http.StatusOK, "/files": http.StatusForbidden, "/files/../": http.StatusBadRequest,
	} {
		if got := f.send("GET a.test" + path).Code; got != want {
			t.Errorf("%s gives %d, want %d", path, got, want)
		}
	}
}
