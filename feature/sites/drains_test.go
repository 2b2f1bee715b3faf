package sites

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestADrainWaitsForDownloadsButNotForStreams(t *testing.T) {
	for kind, want := range map[string]int{"application/zip": 1, "text/event-stream": 0, "application/grpc": 0} {
		held := newHeldPod(t)
		c := newChanging(held.at, Traits{})
		front := httptest.NewServer(c)
		answer, err := http.Get(front.URL + "?type=" + kind)
		if err != nil {
			t.Fatal(err)
		}

		if got := len(c.attempts.ends([]netip.Addr{held.at[0].Addr()})); got != want {
			t.Errorf("%s: the drain waits for %d requests, want %d", kind, got, want)
		}
		answer.Body.Close()
		front.Close()
	}
}

func TestADrainEndsWithTheRequestsThatWereOpen(t *testing.T) {
	w := &world{t: t, http: freePort(t), https: freePort(t)}
	cfg := Settings{HTTP: w.http, HTTPS: w.https, Socket: filepath.Join(t.TempDir(), "s")}
	defer Stop(cfg.Socket)
	p := NewProcess(func() *exec.Cmd { return exec.Command(os.Args[0], "sites") }, cfg, slog.New(slog.DiscardHandler))
	go p.Run(t.Context())

	// leadTo returns when the process has the state, since it has then finished a later drain.
	leadTo := func(pods []netip.AddrPort) {
		w.pods = map[string][]netip.AddrPort{"web": pods}
		if err := p.Set(State{Sites: []Site{named("a", nil, to("/", "web"))}, Pods: w.web()}); err != nil {
			t.Fatal(err)
		}
		if err := p.AwaitEvictions(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	open := func() heldPod {
		held := newHeldPod(t)
		leadTo(held.at)
		answer, err := http.Get("http://" + w.http.String() + "?type=text/plain")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { answer.Body.Close() })
		return held
	}
	leadTo(podWith(t, says("up")))
	w.await("up")

	first := open()
	_, drained := p.drains.add([]netip.Addr{first.at[0].Addr()})
	open() // at the same address
	select {
	case <-drained:
		t.Fatal("the drain has ended before its request")
	default:
	}

	first.release()
	<-drained
}
