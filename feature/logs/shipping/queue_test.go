package shipping

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs/logtest"
	"starling.dev/starling/lifecycle/finding"
)

func batchOf(texts ...string) []excerpt {
	var e excerpt
	for _, text := range texts {
		e.lines = append(e.lines, oci.LogLine{Text: text})
	}
	return []excerpt{e}
}

// runQueue makes up to 200 attempts to send batches, whose lines are given as words. answer gets the number of each request.
func runQueue(t *testing.T, batches []string, answer func(request int, lines []string) error) (delivered string, losses int) {
	var taken []string
	requests := 0
	q := queue{lost: func(string) { losses++ }}
	q.read = func() (batch []excerpt, more bool, err error) {
		if len(batches) > 0 {
			batch, batches = batchOf(strings.Fields(batches[0])...), batches[1:]
		}
		return batch, len(batches) > 0, nil
	}
	q.send = func(_ context.Context, batch []excerpt) error {
		var lines []string
		for _, l := range batch[0].lines {
			lines = append(lines, l.Text)
		}
		requests++
		err := answer(requests, lines)
		if err == nil {
			taken = append(taken, lines...)
		}
		return err
	}

	for range 200 {
		if len(q.batches) == 0 {
			_, _ = q.fill()
		}
		if len(q.batches) > 0 {
			_ = q.advance(t.Context())
		}
		if len(q.batches) > maxQueued {
			t.Fatalf("%d batches are in memory", len(q.batches))
		}
	}
	return strings.Join(taken, " "), losses
}

func TestAReceiverThatFailsForAllLinesLosesNone(t *testing.T) {
	batches := strings.Fields("a b c d e f g h i j k l")
	for outage := range 40 {
		delivered, losses := runQueue(t, batches, func(request int, _ []string) error {
			if request <= outage {
				return unexplained{"500"}
			}
			return nil
		})
		if losses > 0 || !slices.Equal(slices.Sorted(strings.FieldsSeq(delivered)), batches) {
			t.Errorf("after %d failures, %q arrived and %d batches were lost", outage, delivered, losses)
		}
	}
}

func TestBatchesThatAlwaysFailHoldUpNoOthers(t *testing.T) {
	delivered, losses := runQueue(t, []string{"a", "bad", "bad", "b", "c"}, func(_ int, lines []string) error {
		if slices.Contains(lines, "bad") {
			return unexplained{"500"}
		}
		return nil
	})
	if delivered != "a b c" || losses != 2 {
		t.Errorf("%q arrived, and %d batches were lost", delivered, losses)
	}
}

func TestOnlyALineThatIsTooLargeByItselfIsLost(t *testing.T) {
	delivered, losses := runQueue(t, []string{"a b c enormous d e f", "g"}, func(_ int, lines []string) error {
		if len(strings.Join(lines, "")) > 2 {
			return tooLarge{"413"}
		}
		return nil
	})
	if delivered != "a b c d e f g" || losses != 1 {
		t.Errorf("%q arrived, and %d batches were lost", delivered, losses)
	}
}

func TestShippingGoesOnAfterTheStatuses413And500(t *testing.T) {
	var taken atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch body, _ := io.ReadAll(r.Body); {
		case len(body) > 1000:
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		case bytes.Contains(body, []byte("poison")):
			w.WriteHeader(http.StatusInternalServerError)
		default:
			taken.Add(int64(bytes.Count(body, []byte("harmless"))))
		}
	}))
	t.Cleanup(server.Close)

	m := logtest.New(t, 1<<20)
	m.Say("web-0", "poison")
	s, _ := ship(t, m, map[string]string{"otlp": server.URL})
	awaitFinding(t, s, finding.LogShippingFailed, "500")

	for _, pod := range []string{"web-0", "web-1"} {
		m.Say(pod, slices.Repeat([]string{"harmless"}, 5)...)
	}
	awaitFinding(t, s, finding.LogLinesLost, "500 Internal Server Error to them, and takes later ones")
	for _, pod := range []string{"web-0", "web-1"} {
		m.Say(pod, slices.Repeat([]string{"harmless"}, 100)...)
	}
	until(t, "the other lines have arrived", func() bool { return taken.Load() == 210 })
}

// answerOf returns the result of sending a line to a server that answers with a status, a header and a body.
func answerOf(t *testing.T, status int, header, value, body string) error {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(header, value)
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}))
	defer server.Close()

	to, err := newReceiver(entryOTLP, map[string]string{entryOTLP: server.URL}, nil, "m1", nil)
	check(t, err)
	defer to.close()
	return to.send(t.Context(), batchOf("line"))
}

func TestAWebPageConfirmsNothing(t *testing.T) {
	err := answerOf(t, http.StatusOK, "Content-Type", "text/html; charset=utf-8", "<html></html>")
	if is[rejected](err) || !strings.Contains(fmt.Sprint(err), "check the port and the path") {
		t.Errorf("got %v", err)
	}
}

// Web frameworks call every answer HTML unless they are told otherwise.
func TestAnEmptyAnswerIsNoWebPage(t *testing.T) {
	check(t, answerOf(t, http.StatusOK, "Content-Type", "text/html; charset=utf-8", ""))
}

func TestRetriesWaitAsTheReceiverDemandsWithinALimit(t *testing.T) {
	for value, least := range map[string]time.Duration{"": firstRetry, "90": 90 * time.Second, "86400": maxPostponed} {
		err := answerOf(t, http.StatusTooManyRequests, "Retry-After", value, "")
		var delays []time.Duration
		for range 20 {
			delays = append(delays, retryDelay(firstRetry, err))
		}
		if low, high := slices.Min(delays), slices.Max(delays); low < least || high > least*5/4 || low == high {
			t.Errorf("after %q, the delays are from %v to %v", value, low, high)
		}
	}
}

func TestThePortForGRPCIsNamed(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	server := grpc.NewServer()
	go server.Serve(listener)
	defer server.Stop()

	to, err := newReceiver(entryOTLP, map[string]string{entryOTLP: "http://" + listener.Addr().String()}, nil, "m1", nil)
	check(t, err)
	defer to.close()
	for range 100 { // the server's greeting races with the request, so a single attempt can fail in another way
		if err = to.send(t.Context(), batchOf("line")); !is[rejected](err) && strings.Contains(fmt.Sprint(err), "usually 4318") {
			return
		}
	}
	t.Errorf("got %v", err)
}
