package probes

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer/vault/mask"
)

// asking returns a prober that maps the ports of pods to addresses on this machine.
func asking(t *testing.T, ports map[uint16]string) *Prober {
	t.Helper()
	return New(Config{
		Dial: func(ctx context.Context, _ string, port uint16) (net.Conn, error) {
			address, ok := ports[port]
			if !ok {
				return nil, errors.New("connection refused")
			}
			return (&net.Dialer{}).DialContext(ctx, "tcp", address)
		},
		Exec: func(_ context.Context, _, container string, spec oci.ExecSpec) (uint32, error) {
			if spec.Args[0] == "true" {
				return 0, nil
			}
			fmt.Fprint(spec.Stdout, "no luck in "+container)
			return 3, nil
		},
		Runtime: func(context.Context) (host.RuntimeFacts, error) { return host.RuntimeFacts{}, nil },
		Mask:    noMask,
	})
}

// grpcServer starts a server with the health service, and returns its address.
func grpcServer(t *testing.T) (*health.Server, string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, status := grpc.NewServer(), health.NewServer()
	grpc_health_v1.RegisterHealthServer(server, status)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	return status, l.Addr().String()
}

func TestAsk(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/moved", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/nowhere", http.StatusFound) })
	mux.HandleFunc("/slow", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	web := httptest.NewServer(mux)
	t.Cleanup(web.Close)
	status, address := grpcServer(t)
	p := asking(t, map[uint16]string{80: web.Listener.Addr().String(), 90: address})
	for _, tt := range []struct {
		probe pod.Probe
		says  string // "" if the answer is good
	}{
		{pod.Probe{HTTP: ":80/ready"}, ""},
		{pod.Probe{HTTP: ":80/moved"}, ""},
		{pod.Probe{HTTP: ":80/nosuch"}, "the answer is 404 Not Found"},
		{pod.Probe{HTTP: ":81/"}, "connection refused"},
		{pod.Probe{HTTP: ":80/slow", Timeout: 50 * time.Millisecond}, "there was no answer within 50ms"},
		{pod.Probe{TCP: 80}, ""},
		{pod.Probe{TCP: 81}, "connection refused"},
		{pod.Probe{GRPC: 90}, ""},
		{pod.Probe{GRPC: 80}, "Unavailable"},
		{pod.Probe{Exec: []string{"true"}}, ""},
		{pod.Probe{Exec: []string{"false"}}, "it exited with code 3: no luck in app"},
	} {
		if tt.probe.Timeout == 0 {
			tt.probe.Timeout = 10 * time.Second
		}
		err := p.ask(t.Context(), watch{key: api.Key{Name: "web"}, container: "app"}, tt.probe)
		if (err == nil) != (tt.says == "") || err != nil && !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%+v: %v, want %q", tt.probe, err, tt.says)
		}
	}
	status.SetServingStatus("", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	err := p.ask(t.Context(), watch{}, pod.Probe{GRPC: 90, Timeout: 10 * time.Second})
	if err == nil || !strings.Contains(err.Error(), "NOT_SERVING") {
		t.Errorf("a service that does not serve: %v", err)
	}
}

// A command that can't run because of the machine says nothing about the container.
func TestUnansweredIsNoAnswer(t *testing.T) {
	hangs := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	fails := func(context.Context) error { return errors.New("runc did not terminate successfully") }
	for _, tt := range []struct {
		what  string
		exec  func(context.Context) error
		facts host.RuntimeFacts
		down  error
		asked bool
	}{
		{what: "the command hangs", exec: hangs, asked: true},
		{what: "the command hangs, and a disk is full", exec: hangs, facts: host.RuntimeFacts{Full: "a disk is full"}, asked: true},
		{what: "there is no such command", exec: fails, asked: true},
		{what: "containerd is down", exec: hangs, down: errors.New("containerd does not answer")},
		{what: "a disk is full", exec: fails, facts: host.RuntimeFacts{Full: "a disk is full"}},
	} {
		p := New(Config{
			Mask:    noMask,
			Exec:    func(ctx context.Context, _, _ string, _ oci.ExecSpec) (uint32, error) { return 0, tt.exec(ctx) },
			Runtime: func(context.Context) (host.RuntimeFacts, error) { return tt.facts, tt.down },
		})
		err := p.ask(t.Context(), watch{}, pod.Probe{Exec: []string{"pg_isready"}, Timeout: 50 * time.Millisecond})
		if errors.Is(err, pod.ErrNotAsked) == tt.asked || err == nil {
			t.Errorf("%s: %v", tt.what, err)
		}
	}
}

func noMask(context.Context, api.Key, string) (mask.Mask, bool) { return mask.Mask{}, false }

func TestTailKeepsTheEnd(t *testing.T) {
	out := &tail{}
	for i := range 100 {
		fmt.Fprintf(out, "line %d\n", i)
	}
	if s := New(Config{Mask: noMask}).quote(t.Context(), watch{}, out); len(s) > maxProbeOutput || !strings.HasSuffix(s, "line 99") {
		t.Errorf("kept %q", s)
	}
}

func TestProbeOfPodWithSecretMasksItsValues(t *testing.T) {
	const password = "Zq7k9xW2LpB4"
	long := strings.Repeat(password, 2*maxKept/len(password))
	for _, tt := range []struct{ output, want string }{
		{"login with " + password + " failed\n", "login with *** failed"},
		{password + strings.Repeat(".", maxProbeOutput-3), "***" + strings.Repeat(".", maxProbeOutput-3)},
		{long + ": denied", "***: denied"},
	} {
		p := New(Config{
			Exec: func(_ context.Context, _, _ string, spec oci.ExecSpec) (uint32, error) {
				for _, c := range []byte(tt.output) {
					_, _ = spec.Stderr.Write([]byte{c})
				}
				return 1, nil
			},
			Mask: func(context.Context, api.Key, string) (mask.Mask, bool) { return mask.New(password) },
		})
		for _, w := range []watch{{secret: true}, {}} { // a config may have the password too
			err := p.ask(t.Context(), w, pod.Probe{Exec: []string{"login"}, Timeout: time.Minute})
			if want := "it exited with code 1: " + tt.want; err == nil || err.Error() != want {
				t.Errorf("%v, want %s", err, want)
			}
		}
	}
}

func TestProbeOfPodWithoutMaskQuotesNothing(t *testing.T) {
	for _, answer := range []string{"luck", "HTTP/1.1 500 luck", "HTTP/1.1 500 x\r\nluck", "HTTP/1.1 500 x\r\n luck"} {
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := w.(http.Hijacker).Hijack()
			defer conn.Close()
			_, _ = conn.Write([]byte(answer + "\r\n\r\n"))
		}))
		t.Cleanup(web.Close)
		p := asking(t, map[uint16]string{80: web.Listener.Addr().String()})
		for _, probe := range []pod.Probe{{HTTP: ":80/"}, {Exec: []string{"false"}}} {
			probe.Timeout = 10 * time.Second
			if err := p.ask(t.Context(), watch{key: api.Key{Name: "web"}, secret: true}, probe); err == nil || strings.Contains(err.Error(), "luck") {
				t.Errorf("%+v, answered with %q: %v", probe, answer, err)
			}
		}
	}
}
