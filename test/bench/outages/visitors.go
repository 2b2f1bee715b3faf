package outages

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
)

// Stream is one kind of request, sent at a fixed rate whatever became of the earlier ones.
type Stream string

// The streams.
const (
	App   Stream = "app"   // a GET to three replicas, which call the backend
	Solo  Stream = "solo"  // the same, to one replica
	Order Stream = "order" // a POST that adds a row to the database
	There Stream = "there" // like App, but it enters at the machine that the event hits
)

func allStreams() []Stream { return []Stream{App, Solo, Order, There} }

const (
	interval  = 200 * time.Millisecond
	slowAfter = time.Second
	failAfter = 5 * time.Second
	// giveUpAfter is longer than a site's timeout, so that its 504 arrives.
	giveUpAfter = 35 * time.Second
)

// sample is one request. Its end is zero while it waits.
type sample struct {
	stream       Stream
	began, ended time.Time
	status       int    // 0 without an answer
	text         string // the body, or the error
}

func (s sample) isGood() bool { return s.status == http.StatusOK && s.ended.Sub(s.began) <= failAfter }

// row returns the ID of an order.
func (s sample) row() string { return strconv.FormatInt(s.began.UnixNano(), 10) }

// visitors sends the streams.
type visitors struct {
	lab      *lab.Lab
	patience time.Duration // of each request
	running  sync.WaitGroup

	mu      sync.Mutex
	samples []sample
}

// send starts a stream that enters at a machine. It ends with the context, but its open requests go on.
func (v *visitors) send(ctx context.Context, stream Stream, machine int) {
	v.running.Go(func() {
		ticks := time.NewTicker(interval)
		defer ticks.Stop()
		for syncs.Await(ctx, ticks.C) {
			v.running.Go(func() { v.visit(stream, machine) })
		}
	})
}

func (v *visitors) visit(stream Stream, machine int) {
	v.mu.Lock()
	s, i := sample{stream: stream, began: time.Now()}, len(v.samples)
	v.samples = append(v.samples, s)
	v.mu.Unlock()

	method, url := http.MethodGet, "http://app.shop.test/"
	switch stream {
	case Solo:
		url = "http://solo.shop.test/"
	case Order:
		method, url = http.MethodPost, url+"orders/"+s.row()
	}
	s.status, s.text = v.request(machine, method, url)
	s.ended = time.Now()

	v.mu.Lock()
	defer v.mu.Unlock()
	v.samples[i] = s
}

// request asks port 80 of a machine over a new connection. It returns the fields of a sample.
func (v *visitors) request(machine int, method, url string) (status int, text string) {
	dial := func(context.Context, string, string) (conn net.Conn, err error) {
		err = v.lab.Within(machine, func() (err error) {
			conn, err = net.DialTimeout("tcp", "127.0.0.1:80", failAfter)
			return err
		})
		return conn, err
	}
	client := http.Client{Timeout: v.patience, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}

	req, err := http.NewRequest(method, url, nil)
	if err != nil {
		return 0, err.Error()
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, strings.TrimSpace(string(body))
}

// awaitCalm waits until all requests of a period that begins now or later have had good answers.
func (v *visitors) awaitCalm(ctx context.Context, period time.Duration) error {
	start := time.Now()
	return until(ctx, "the shop serves", func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()

		end := time.Now().Add(-slowAfter) // later requests may be on their way
		begin := end.Add(-period)
		disturbs := func(s sample) bool { return s.began.After(begin) && s.began.Before(end) && !s.isGood() }
		return begin.After(start) && !slices.ContainsFunc(v.samples, disturbs)
	})
}

// storedRows returns the IDs of the orders in the database.
func (v *visitors) storedRows(machine int) ([]string, error) {
	status, text := v.request(machine, http.MethodGet, "http://app.shop.test/orders")
	if status != http.StatusOK {
		return nil, fmt.Errorf("list the orders: %d %s", status, text)
	}
	return strings.Fields(text), nil
}
