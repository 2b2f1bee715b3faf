package sites

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"starling.dev/starling/internal/netutil"
)

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline := time.After(30 * time.Second)
	for ticker := time.NewTicker(10 * time.Millisecond); !holds(); {
		select {
		case <-deadline:
			t.Fatalf("it never held that %s", what)
		case <-ticker.C:
		}
	}
}

// The process can't open a port once it has confined itself, so a successor does.
func TestTakenPortLeavesTheOtherOpen(t *testing.T) {
	w := &world{t: t, http: freePort(t), https: freePort(t), pods: map[string][]netip.AddrPort{}}
	other, err := net.Listen("tcp", w.https.String())
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()

	cfg := Settings{HTTP: w.http, HTTPS: w.https, Socket: filepath.Join(t.TempDir(), "s")}
	defer Stop(cfg.Socket)
	p := NewProcess(func() *exec.Cmd { return exec.Command(os.Args[0], "sites") }, cfg, slog.New(slog.DiscardHandler))
	w.pod("web", says("web"))
	secure := named("b", []string{"shop.example"}, to("/", "web"))
	var trust *tls.Config
	secure.TLS.Secret = "shop"
	secure.TLS.PEM, trust = newCertificate(t, "shop.example")
	if err := p.Set(State{Sites: []Site{named("a", nil, to("/", "web")), secure}, Pods: w.web()}); err != nil {
		t.Fatal(err)
	}
	go p.Run(t.Context())

	w.await("web")
	eventually(t, "the report names the port", func() bool { return strings.Contains(p.Report().NoHTTPS, "listen for HTTPS") })
	if failed := p.Report().Failed; failed != "" {
		t.Errorf("the report says that no site is served: %s", failed)
	}

	other.Close()
	eventually(t, "HTTPS is served", func() bool {
		if _, text := w.ask(http.MethodGet, "http://x/", nil); text != "web" {
			t.Fatalf("meanwhile, HTTP gets %q", text)
		}
		answer, err := w.client(trust).Get("https://shop.example/")
		return err == nil && answer.Body.Close() == nil && p.Report().NoHTTPS == ""
	})
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

func TestFewConnectionsMayHaveABacklog(t *testing.T) {
	const places, uploads = 2, 6
	w := newWorld(t, nil)
	w.server.backlogs = netutil.NewLobby(places)
	ctx, leave := context.WithCancel(t.Context())
	w.pod("deaf", func(http.ResponseWriter, *http.Request) { <-ctx.Done() })
	defer leave()
	route := to("/", "deaf")
	route.Timeout = 0
	w.serve(named("a", nil, route))

	ended := make(chan error, uploads)
	two := new(http.Protocols)
	two.SetUnencryptedHTTP2(true)
	for range uploads {
		go func() {
			r, _ := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+w.http.String(), io.NopCloser(zeros{}))
			_, err := (&http.Transport{Protocols: two}).RoundTrip(r)
			ended <- err
		}()
	}

	eventually(t, "all uploads but two have ended", func() bool { return len(ended) >= uploads-places })
	leave()
	eventually(t, "the places are free again", func() bool { return w.server.backlogs.Len() == 0 })
}

func TestEndedRequestKeepsNoBacklog(t *testing.T) {
	ended := make(chan io.Reader, 1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limit(netutil.NewLobby(1), http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, _ = r.Body.Read(make([]byte, 1)) // the rest of a frame is buffered now
		})).ServeHTTP(w, r)
		ended <- r.Body
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()

	answer, err := server.Client().Post(server.URL, "", io.NopCloser(zeros{}))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if n, _ := io.Copy(io.Discard, <-ended); n > 0 {
		t.Errorf("the request still holds %d bytes", n)
	}
}

// A client of HTTP/2 that opens no window keeps each response waiting, also one that is complete.
func TestUnreadResponsesGiveWay(t *testing.T) {
	const places, streams = 4, 40
	w := newWorld(t, nil)
	w.server.requests = netutil.NewLobby(places)
	w.pod("web", says("a short page"))
	w.serve(named("a", nil, to("/", "web")))

	c, err := net.Dial("tcp", w.http.String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(30 * time.Second))
	_, _ = io.WriteString(c, http2.ClientPreface) // reading reports the errors
	frames := http2.NewFramer(c, c)
	_ = frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize})
	const get = "\x82\x84\x86\x01\x01a" // GET / by http, at the host a

	ended := map[uint32]bool{}
	for id := uint32(1); id < 2*streams || len(ended) < streams-places; {
		if id < 2*streams {
			_ = frames.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: []byte(get), EndStream: true, EndHeaders: true})
		}

		for sent := id; id == sent; {
			f, err := frames.ReadFrame()
			if err != nil {
				t.Fatalf("%d of %d requests have ended: %v", len(ended), streams, err)
			}

			reset := f.Header().Type == http2.FrameRSTStream
			if reset {
				ended[f.Header().StreamID] = true
			}
			if (reset && id >= 2*streams) || (f.Header().Type == http2.FrameHeaders && f.Header().StreamID == id) {
				id += 2
			}
		}
	}
}

func TestWholeURLWithoutAPath(t *testing.T) {
	w := httptest.NewRecorder()
	newFront(t, named("a", nil, to("/", "web"))).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://a", nil))
	if w.Code != http.StatusOK {
		t.Errorf("got %d: %s", w.Code, w.Body)
	}
}

// The server keeps a buffer for the longest frame of each connection.
func TestFramesAreShort(t *testing.T) {
	w := newWorld(t, nil)
	w.serve(named("a", nil, to("/", "web")))
	c, err := net.Dial("tcp", w.http.String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	_, _ = io.WriteString(c, http2.ClientPreface) // reading reports the error
	first, err := http2.NewFramer(c, c).ReadFrame()
	if err != nil {
		t.Fatal(err)
	}
	if size, _ := first.(*http2.SettingsFrame).Value(http2.SettingMaxFrameSize); size > 16<<10 {
		t.Errorf("a frame may have %d bytes", size)
	}
}
