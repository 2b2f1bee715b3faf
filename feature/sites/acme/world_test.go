package acme

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/feature/sites/acme/acmetest"
	"starling.dev/starling/kinds/host"
)

const day = 24 * time.Hour

// world is a site, the machine that orders its certificate, and Pebble. One fake holds the values of all secrets.
type world struct {
	*testing.T
	Client
	want      host.Certificate
	secret    *secret
	authority *acmetest.Authority
	// age is added to the time of each decision. Pebble's clock stands still, so the check of a new certificate gets the real time.
	age time.Duration
	// intercept, if set, may answer a request in the authority's place. request has the form of those in requests.
	intercept func(out http.ResponseWriter, r *http.Request, request string) (answered bool)

	down     sync.Map // the hosts that fail on port 80
	mu       sync.Mutex
	requests []string // to the authority: the path, and the payload if there is one
}

func newWorld(t *testing.T, cfg acmetest.Config, hosts ...string) *world {
	w := &world{T: t, secret: new(secret)}
	cfg.Challenges = http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		name, _, _ := strings.Cut(r.Host, ":")
		if _, down := w.down.Load(name); !down {
			fmt.Fprintf(out, "%s.%s", path.Base(r.URL.Path), w.value(host.ValueThumbprint))
		}
	})
	w.authority = acmetest.NewWith(t, cfg)
	server := httptest.NewTLSServer(http.HandlerFunc(w.forward))
	t.Cleanup(server.Close)

	// The library caches directories by their URL, and another test may have had the port.
	w.want = host.Certificate{Hosts: hosts, Email: "a@example.com", Directory: server.URL + "/directory?" + t.Name()}
	w.want.Trust = t.TempDir() + "/root"
	root := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(w.want.Trust, root, 0o600); err != nil {
		t.Fatal(err)
	}
	w.machine("m1")
	return w
}

func (w *world) forward(out http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	var signed struct{ Payload string }
	_ = json.Unmarshal(body, &signed) // a GET has none
	payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)

	request := r.URL.Path + " " + string(payload)
	w.mu.Lock()
	w.requests = append(w.requests, request)
	w.mu.Unlock()
	if w.intercept == nil || !w.intercept(out, r, request) {
		w.authority.ServeHTTP(out, r)
	}
}

// refuseOrders makes the authority answer the orders that match with a problem. A rate limit lasts an hour.
func (w *world) refuseOrders(status int, problem string, matches func(order string) bool) {
	w.intercept = func(out http.ResponseWriter, _ *http.Request, request string) bool {
		if !strings.HasPrefix(request, "/order-plz") || !matches(request) {
			return false
		}
		out.Header().Set("Content-Type", "application/problem+json")
		out.Header().Set("Retry-After", "3600")
		out.WriteHeader(status)
		fmt.Fprintf(out, `{"type": "urn:ietf:params:acme:error:%s", "detail": "not today"}`, problem)
		return true
	}
}

func naming(name string) func(order string) bool {
	return func(order string) bool { return strings.Contains(order, `"`+name+`"`) }
}

// sent returns how many requests of the last call have contained a text.
func (w *world) sent(text string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(w.requests), func(r string) bool { return !strings.Contains(r, text) }))
}

// machine lets another machine take over.
func (w *world) machine(name string) {
	w.Client = Client{
		Secrets: w.secret, MachineKey: []byte(name), Servers: func() []netip.AddrPort { return nil },
		Unstored: new(sync.Map), Windows: new(sync.Map),
	}
}

func (w *world) value(name string) string {
	value, _ := w.secret.Get(w.Context(), w.want.Secret, name)
	return value
}

func (w *world) leaf() *x509.Certificate {
	leaf, _ := leafOf(w.value(host.ValuePEM))
	return leaf
}

func (w *world) certify() error {
	w.mu.Lock()
	w.requests = nil
	w.mu.Unlock()

	age := w.age
	w.Now = func() time.Time {
		defer func() { age = 0 }()
		return time.Now().Add(age)
	}
	_, err := w.Certify(w.Context(), w.want)
	return err
}

// expect calls Certify, and compares a summary of what has happened. It returns the shortfall, if there is one.
func (w *world) expect(when, want string) *host.Shortfall {
	w.Helper()
	before := w.value(host.ValuePEM)
	err := w.certify()
	short, partial := errors.AsType[*host.Shortfall](err)
	if err != nil && !partial {
		w.Fatalf("%s: %v", when, err)
	}

	got := "idle"
	if w.value(host.ValuePEM) != before {
		got = "issued " + strings.Join(slices.Sorted(slices.Values(w.leaf().DNSNames)), " ")
	} else if w.sent("/order-plz") > 0 {
		got = "tried"
	}
	if partial && len(short.Hosts) > 0 {
		got += ", failing " + strings.Join(slices.Sorted(maps.Keys(short.Hosts)), " ")
	}
	if got != want {
		w.Fatalf("%s: %s (%+v), want %s", when, got, short, want)
	}
	return short
}

// fails calls Certify, and expects an error with a text.
func (w *world) fails(text string) error {
	w.Helper()
	err := w.certify()
	if err == nil || !strings.Contains(err.Error(), text) {
		w.Fatalf("%v, want %s", err, text)
	}
	return err
}
