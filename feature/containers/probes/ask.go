package probes

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// ask runs one probe of a container. It returns what is wrong with the answer, or [pod.ErrNotAsked] if the
// probe can't run.
func (p *Prober) ask(ctx context.Context, w watch, probe pod.Probe) error {
	asking, cancel := context.WithTimeout(ctx, probe.Timeout)
	defer cancel()
	err := p.askBy(asking, w, probe)
	if err != nil && !errors.Is(err, pod.ErrNotAsked) && errors.Is(asking.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("there was no answer within %s", api.FormatDuration(probe.Timeout))
	}
	if err != nil && w.secret && len(probe.Exec) == 0 && quotation.MatchString(err.Error()) {
		return errors.New(quotation.ReplaceAllString(err.Error(), ""))
	}
	return err
}

// quotation matches the end of an HTTP or gRPC client's error, from where it may repeat the server's words.
var quotation = regexp.MustCompile(`(?s)(:? ?"| desc = | line: ).*`)

func (p *Prober) askBy(ctx context.Context, w watch, probe pod.Probe) error {
	switch {
	case probe.HTTP != "":
		return p.askHTTP(ctx, w, probe.HTTP)
	case probe.TCP != 0:
		return p.askTCP(ctx, w, probe.TCP)
	case probe.GRPC != 0:
		return p.askGRPC(ctx, w, probe.GRPC)
	case len(probe.Exec) == 0: // the image has no health check
		return nil
	}
	return p.askExec(ctx, w, probe.Exec)
}

// askHTTP accepts a redirect as a good answer, and doesn't follow it.
func (p *Prober) askHTTP(ctx context.Context, w watch, where string) error {
	port, path, err := pod.ParseHTTPProbe(where)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+w.key.Name+path, nil)
	if err != nil {
		return fmt.Errorf("ask for %q: %w", path, err)
	}
	transport := &http.Transport{
		DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return p.cfg.Dial(ctx, w.id, port) },
	}
	answer, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode < 200 || answer.StatusCode >= 400 {
		return fmt.Errorf("the answer is %d %s", answer.StatusCode, http.StatusText(answer.StatusCode))
	}
	return nil
}

func (p *Prober) askTCP(ctx context.Context, w watch, port uint16) error {
	conn, err := p.cfg.Dial(ctx, w.id, port)
	if err != nil {
		return err
	}
	return conn.Close()
}

func (p *Prober) askGRPC(ctx context.Context, w watch, port uint16) error {
	conn, err := grpc.NewClient("passthrough:///"+w.key.Name,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return p.cfg.Dial(ctx, w.id, port) }))
	if err != nil {
		return err
	}
	defer conn.Close()
	answer, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	if err != nil {
		return err
	}
	if s := answer.GetStatus(); s != grpc_health_v1.HealthCheckResponse_SERVING {
		return fmt.Errorf("the answer is %s", s)
	}
	return nil
}

func (p *Prober) askExec(ctx context.Context, w watch, args []string) error {
	out := &tail{}
	code, err := p.cfg.Exec(ctx, w.id, w.container, oci.ExecSpec{Args: args, Stdout: out, Stderr: out})
	if err != nil && p.cannotExec(ctx, err) {
		return fmt.Errorf("%w: %w", pod.ErrNotAsked, err)
	}
	if err != nil {
		return err
	}
	if code == 0 {
		return nil
	}
	if output := p.quote(ctx, w, out); output != "" {
		return fmt.Errorf("it exited with code %d: %s", code, output)
	}
	return fmt.Errorf("it exited with code %d", code)
}

// quote returns the end of a command's output for a message, or "" if it must be withheld.
func (p *Prober) quote(ctx context.Context, w watch, out *tail) string {
	text, cut := out.kept()
	if text == "" {
		return ""
	}

	m, ok := p.cfg.Mask(ctx, w.key, w.id)
	if w.secret && !ok {
		return ""
	}
	return shorten(finding.MaskCredentials(m.Tail(text, cut)))
}

// cannotExec reports whether a command failed because of the machine: its container runtime doesn't answer, or
// its disk has no room to start anything.
func (p *Prober) cannotExec(asking context.Context, err error) bool {
	var step *lifecycle.Error
	if errors.As(err, &step) && step.Code == api.RuntimeUnavailable {
		return true
	}
	facts, down := p.cfg.Runtime(context.WithoutCancel(asking)) // asking may have expired
	return down != nil || facts.Full != "" && asking.Err() == nil
}

// maxProbeOutput is how much of a probe's output is kept for its message, in bytes.
const maxProbeOutput = 256

// maxKept is how much of a probe's output is kept until it is masked, in bytes.
const maxKept = 4096

// tail keeps the last maxKept bytes that are written to it.
type tail struct {
	mu  sync.Mutex // guards the fields; both streams of a command write to them
	buf []byte
	cut bool // earlier bytes were dropped
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, b...)
	if extra := len(t.buf) - maxKept; extra > 0 {
		t.buf, t.cut = t.buf[extra:], true
	}
	return len(b), nil
}

func (t *tail) kept() (text string, cut bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.buf), t.cut
}

// shorten returns the last maxProbeOutput bytes of an output, as valid text.
func shorten(text string) string {
	text = text[max(0, len(text)-maxProbeOutput):]
	return strings.TrimSpace(strings.ToValidUTF8(text, "?"))
}
