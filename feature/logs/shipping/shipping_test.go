package shipping

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	collector "go.opentelemetry.io/proto/otlp/collector/logs/v1"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/logs/logtest"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle/finding"
)

const token = "Bearer token-of-the-receiver"

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func until(t testing.TB, what string, met func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for !met() {
		if !syncs.After(ctx, 10*time.Millisecond) {
			t.Fatalf("gave up waiting until %s", what)
		}
	}
}

// ship runs a shipper until stop is called or the test ends.
func ship(t *testing.T, m *logtest.Machine, entries map[string]string) (s *Shipper, stop func()) {
	s = New(Config{
		Logs: m.Store, Dir: m.Config.StateDir, Machine: func() string { return "m1" }, Log: slog.New(slog.DiscardHandler),
		Headers: func(context.Context) (map[string]string, error) {
			return map[string]string{"Authorization": token}, nil
		},
	})
	s.Configure(entries)

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return s, stop
}

func findingOf(t *testing.T, s *Shipper, code string) finding.Finding {
	list, _ := s.Findings(t.Context())
	for _, f := range list {
		if f.Code == code {
			return f
		}
	}
	return finding.Finding{}
}

func awaitFinding(t *testing.T, s *Shipper, code, text string) {
	t.Helper()
	until(t, code+" says "+text, func() bool { return strings.Contains(findingOf(t, s, code).Sentence, text) })
}

// otlpReceiver decodes requests with the protocol's own types.
type otlpReceiver struct {
	entries  map[string]string
	status   atomic.Int32 // if not 0, the answer
	rejects  atomic.Int64
	requests chan *collector.ExportLogsServiceRequest
}

func receiveOTLP(t *testing.T) *otlpReceiver {
	r := &otlpReceiver{requests: make(chan *collector.ExportLogsServiceRequest, 100)}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if status := r.status.Load(); status != 0 {
			http.Error(w, req.Header.Get("Authorization"), int(status))
			return
		}

		body, _ := io.ReadAll(req.Body)
		got := &collector.ExportLogsServiceRequest{}
		err := proto.Unmarshal(body, got)
		if err != nil || req.URL.Path != "/v1/logs" || req.Header.Get("Authorization") != token ||
			req.Header.Get("Content-Type") != "application/x-protobuf" {
			t.Errorf("%s with %v: %v", req.URL, req.Header, err)
		}
		r.requests <- got

		partial := &collector.ExportLogsPartialSuccess{RejectedLogRecords: r.rejects.Load()}
		answer, _ := proto.Marshal(&collector.ExportLogsServiceResponse{PartialSuccess: partial})
		_, _ = w.Write(answer)
	}))
	t.Cleanup(server.Close)

	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	r.entries = map[string]string{"otlp": server.URL, "ca.crt": string(ca)}
	return r
}

// expect checks the next lines.
func (r *otlpReceiver) expect(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for len(got) < len(want) {
		for _, resource := range (<-r.requests).GetResourceLogs() {
			for _, record := range resource.GetScopeLogs()[0].GetLogRecords() {
				got = append(got, record.GetBody().GetStringValue())
			}
		}
	}
	if strings.Join(got, "|") != strings.Join(want, "|") {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestOTLPIsDecodedByTheProtocolsOwnTypes(t *testing.T) {
	m, r, at := logtest.New(t, 1<<20), receiveOTLP(t), time.Now()
	m.Write("web-0", 1, 1, logtest.Line(at.Add(-time.Hour), "too old"), logtest.Line(at, "grüße"), logtest.Line(at, "caf\xe9"))
	ship(t, m, r.entries)

	resource := (<-r.requests).GetResourceLogs()[0]
	attributes := map[string]string{}
	for _, a := range resource.GetResource().GetAttributes() {
		attributes[a.GetKey()] = a.GetValue().GetStringValue()
	}
	if !maps.Equal(attributes, map[string]string{
		"service.name": "web", "service.namespace": "shop", "service.instance.id": "web-0", "container.name": "app", "host.name": "m1",
	}) {
		t.Errorf("the resource is %v", attributes)
	}

	records := resource.GetScopeLogs()[0].GetLogRecords()
	if len(records) != 2 || records[0].GetBody().GetStringValue() != "grüße" || records[1].GetBody().GetStringValue() != "caf\uFFFD" ||
		records[0].GetTimeUnixNano() != uint64(at.UnixNano()) || records[0].GetAttributes()[0].GetValue().GetStringValue() != "stdout" {
		t.Errorf("the records are %v", records)
	}
}

func TestAnOutageAndARestartLoseAndRepeatNothing(t *testing.T) {
	m, r := logtest.New(t, 1<<20), receiveOTLP(t)
	s, stop := ship(t, m, r.entries)
	m.Say("web-0", "one")
	r.expect(t, "one")

	r.status.Store(http.StatusUnauthorized)
	m.Say("web-0", "two")
	awaitFinding(t, s, finding.LogShippingFailed, "401 Unauthorized; set its credentials")
	if f := findingOf(t, s, finding.LogShippingFailed); strings.Contains(fmt.Sprint(f), token) {
		t.Errorf("the finding shows the credentials: %v", f)
	}

	stop()
	m.Say("web-0", "three")
	m.Remove("web-0")
	m.Restart()
	r.status.Store(0)
	s, _ = ship(t, m, r.entries)
	r.expect(t, "two", "three")
	if list, _ := s.Findings(t.Context()); len(list) > 0 {
		t.Errorf("the findings are %v", list)
	}
}

func TestLostLinesAreAFinding(t *testing.T) {
	m, r := logtest.New(t, 1<<20), receiveOTLP(t)
	r.status.Store(http.StatusServiceUnavailable)
	m.Say("web-0", "one")
	s, _ := ship(t, m, r.entries)
	awaitFinding(t, s, finding.LogShippingFailed, "503")

	check(t, os.Remove(m.Segment("web-0", 1, 1)))
	m.Write("web-0", 1, 3, logtest.Line(time.Now(), "later"))
	r.status.Store(0)
	r.expect(t, "one", "[lines of output may be missing: the log was rotated before they were read]", "later")
	awaitFinding(t, s, finding.LogLinesLost, "pod/shop/web-0 was rotated")
	if f := findingOf(t, s, finding.LogShippingFailed); f.Code != "" {
		t.Errorf("%v remains", f)
	}

	r.rejects.Store(1)
	m.Write("web-0", 1, 3, logtest.Line(time.Now(), "unwanted"))
	awaitFinding(t, s, finding.LogLinesLost, "has rejected 1 of them")
}

func TestFaultySettingsAreNamed(t *testing.T) {
	for _, c := range [][3]string{
		{"otlp", "collector:4317", "write https://HOST:4318"},
		{"otlp", "https://me:hunter2@collector", "peer secret set log-shipping Authorization"},
		{"syslog", "logs.example", "write tls://HOST:6514"},
		{"ca.crt", "text", "no certificate"},
		{"loki", "http://logs.example", "the entries are otlp, syslog and ca.crt"},
	} {
		got := strings.Join(Check(map[string]string{c[0]: c[1]}), "\n")
		if !strings.Contains(got, c[2]) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s is refused with %q", c[0], c[1], got)
		}
	}
	if got := Check(map[string]string{"otlp": "https://logs.example/otlp", "syslog": "tls://[2001:db8::1]"}); got != nil {
		t.Errorf("good settings are refused: %q", got)
	}
}

func FuzzAnswersOfOTLP(f *testing.F) {
	f.Add([]byte{}, int64(0), "")
	f.Add([]byte("\x0a\x02\x08"), int64(7), "too old")
	f.Fuzz(func(t *testing.T, junk []byte, count int64, message string) {
		rejectedIn(junk)

		partial := &collector.ExportLogsPartialSuccess{RejectedLogRecords: count, ErrorMessage: message}
		answer, err := proto.Marshal(&collector.ExportLogsServiceResponse{PartialSuccess: partial})
		if got := rejectedIn(answer); err == nil && got != count {
			t.Errorf("got %d, want %d", got, count)
		}
	})
}

func TestLinesAreShippedAfterTheClockIsSetBack(t *testing.T) {
	m, r, yesterday := logtest.New(t, 1<<20), receiveOTLP(t), time.Now().Add(-24*time.Hour)
	m.Write("web-0", 1, 1, strings.Repeat(logtest.Line(yesterday, "too old"), 5000))
	m.Say("web-0", "first")
	ship(t, m, r.entries)
	r.expect(t, "first")

	for _, pod := range []string{"web-0", "web-1"} {
		m.Write(pod, 1, 1, logtest.Line(yesterday, "set back"), logtest.Line(time.Now(), "last"))
		r.expect(t, "set back", "last")
	}
}

func TestTheReceiverIsNotBlamedForOtherCauses(t *testing.T) {
	var h health
	for range failuresToReport {
		h.attempted(fmt.Errorf("read the secret: %w", Blocked{Cause: "it is ruled out", Remedy: "allow it"}))
	}
	if got := h.findings(entryOTLP)[0].Remedy.Text; got != "allow it; the lines wait meanwhile" {
		t.Errorf("the remedy is %q", got)
	}
}

func TestAPositionLastsAsLongAsItsLog(t *testing.T) {
	m := logtest.New(t, 1<<20)
	describe, known := m.Config.Describe, true
	m.Config.Describe = func(ctx context.Context, ids []string) (map[string]logs.Pod, error) {
		if !known {
			return nil, nil
		}
		return describe(ctx, ids)
	}
	m.Restart()

	b := &backlog{logs: m.Store, file: filepath.Join(t.TempDir(), "state"), lost: func(what string) { t.Error(what) }}
	defer b.close()
	next := func() (texts []string) {
		m.Opened()
		check(t, b.refresh(t.Context()))
		batch, _, err := b.read()
		check(t, err)
		b.commit()
		for _, e := range batch {
			for _, l := range e.lines {
				texts = append(texts, l.Text)
			}
		}
		return texts
	}

	m.Say("web-0", "one")
	next()
	known = false
	next()
	known = true
	m.Say("web-0", "two")
	if got := next(); strings.Join(got, "|") != "two" {
		t.Errorf("after the pod was unknown, it sends %q", got)
	}

	m.Remove("web-0")
	next()
	m.Erase()
	next()
	if len(b.state.Logs)+len(b.unlisted) > 0 {
		t.Errorf("%v and %v remain", b.state.Logs, b.unlisted)
	}
}

func TestTheLogsOfForksAreNeverShipped(t *testing.T) {
	m, r := logtest.New(t, 1<<20), receiveOTLP(t)
	known := map[string]logs.Pod{}
	m.Config.Describe = func(context.Context, []string) (map[string]logs.Pod, error) { return known, nil }
	m.Restart()

	dirOf := func(pod string) string { return filepath.Dir(filepath.Dir(m.Segment(pod, 1, 1))) }
	for _, name := range []string{"running", "ended", "forgotten", "ordinary"} {
		known[name] = logs.Pod{Namespace: "shop", Name: name, Fenced: name != "ordinary"}
		m.Say(name, name)
		check(t, m.Begin(t.Context(), name, dirOf(name)))
	}
	m.Remove("ended")

	m.Restart()
	for _, name := range []string{"forgotten", "ordinary"} { // only their containers still name them
		delete(known, name)
		m.Keep(t.Context(), host.PodSandbox{ID: name, Namespace: "shop", Name: name}, dirOf(name))
	}

	m.Restart()
	ship(t, m, r.entries)
	r.expect(t, "ordinary") // one batch would have the lines of all
}
