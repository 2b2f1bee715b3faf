package sites

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/netutil"
)

// TestMain runs the tests, or the process that serves sites.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "sites" {
		if err := Serve(context.Background(), os.Stdin, os.Stdout, slog.New(slog.DiscardHandler)); err != nil {
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// TestProcess shows that the process restarts after a crash, and ends with the last site.
func TestProcess(t *testing.T) {
	w := &world{t: t, http: freePort(t), https: freePort(t)}
	started := make(chan *exec.Cmd, 2) // the test starts two processes
	p := NewProcess(func() *exec.Cmd {
		cmd := exec.Command(os.Args[0], "sites")
		started <- cmd
		return cmd
	}, Settings{HTTP: w.http, HTTPS: w.https, Socket: filepath.Join(t.TempDir(), "s")}, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- p.Run(ctx) }()
	set := func(text string) {
		t.Helper()
		w.pods = map[string][]netip.AddrPort{}
		w.pod("web", says(text))
		err := p.Set(State{
			Sites: []Site{named("a", nil, to("/", "web"))},
			Pods:  w.web(),
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	set("first")
	first := <-started
	w.await("first")
	set("second")
	w.await("second")
	if err := first.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	<-started
	w.await("second")
	if err := p.Set(State{}); err != nil {
		t.Fatal(err)
	}
	w.await("")
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// Peers come and go while clients send requests that can't be repeated, on old connections and on new ones.
func TestNoRequestFailsWhileThePeerRestarts(t *testing.T) {
	w := &world{t: t, http: freePort(t), https: freePort(t)}
	cfg := Settings{HTTP: w.http, HTTPS: w.https, Socket: filepath.Join(t.TempDir(), "s")}
	defer Stop(cfg.Socket)
	peer := func(text string, sites ...Site) {
		p := NewProcess(func() *exec.Cmd { return exec.Command(os.Args[0], "sites") }, cfg, slog.New(slog.DiscardHandler))
		w.pods = map[string][]netip.AddrPort{}
		w.pod("web", func(rw http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			says(text)(rw, r)
		})
		if err := p.Set(State{Sites: sites, Pods: w.web()}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go p.Run(ctx)
		w.await(text)
	}
	shop := named("a", nil, to("/", "web"))
	peer("first", shop)
	var clients sync.WaitGroup
	for i := range 4 {
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: i == 0}}
		clients.Go(func() {
			for text := []byte(nil); string(text) != "last"; {
				answer, err := client.Post("http://"+w.http.String(), "text/plain", nil)
				if err != nil || answer.StatusCode != http.StatusOK {
					t.Errorf("client %d: %v, %v", i, answer, err)
					return
				}
				text, _ = io.ReadAll(answer.Body)
			}
		})
	}
	for _, text := range []string{"second", "third", "fourth", "last"} {
		peer(text, shop)
	}
	clients.Wait()
	peer("") // the site was deleted while no peer ran
}

// web returns the pods of the service web.
func (w *world) web() []Pods {
	return []Pods{{Service: api.Key{Kind: "Service", Namespace: "default", Name: "web"}, Port: "80", At: w.pods["web"]}}
}

// await waits until a site answers with want. An empty want waits until nothing answers.
func (w *world) await(want string) {
	w.t.Helper()
	deadline := time.After(20 * time.Second)
	for ticker := time.NewTicker(10 * time.Millisecond); ; {
		got := ""
		if answer, err := w.client(nil).Get("http://x/"); err == nil {
			raw, _ := io.ReadAll(answer.Body)
			answer.Body.Close()
			got = string(raw)
		}
		if got == want {
			return
		}
		select {
		case <-deadline:
			w.t.Fatalf("the site answers %q, want %q", got, want)
		case <-ticker.C:
		}
	}
}

// TestUnfinishedRequestsGiveWay shows that the server limits unfinished requests and connections,
// and still serves others.
func TestUnfinishedRequestsGiveWay(t *testing.T) {
	const conns, requests = 40, 20
	w := newWorld(t, nil)
	w.server.conns, w.server.requests = netutil.NewLobby(conns), netutil.NewLobby(requests)
	w.pod("web", func(rw http.ResponseWriter, r *http.Request) {
		if n, err := io.Copy(rw, r.Body); err != nil {
			t.Logf("a request ended after %d bytes: %v", n, err)
		}
	})
	w.serve(named("a", nil, to("/", "web")))
	two := new(http.Protocols)
	two.SetUnencryptedHTTP2(true)
	streams := &http.Client{Transport: &http.Transport{Protocols: two}}
	body, unfinished := io.Pipe()
	defer unfinished.Close()
	for range 5 * requests {
		c, err := net.Dial("tcp", w.http.String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := io.WriteString(c, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\nbegun"); err != nil {
			t.Fatal(err)
		}
		go func() {
			if answer, err := streams.Post("http://"+w.http.String(), "text/plain", body); err == nil {
				answer.Body.Close()
			}
		}()
		if _, text := w.ask(http.MethodPost, "http://x/", strings.NewReader("whole")); text != "whole" {
			t.Fatalf("a whole request is answered with %q", text)
		}
		if c, r := w.server.conns.Len(), w.server.requests.Len(); c > conns || r > requests {
			t.Fatalf("%d connections and %d requests are held, want %d and %d at most", c, r, conns, requests)
		}
	}
}
