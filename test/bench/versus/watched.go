package versus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/internal/syncs"
)

const (
	// receiverAddress and metricsAddress are on the lab's machine.
	receiverAddress = "127.0.0.1:8099"
	metricsAddress  = "127.0.0.1:7948"
	scrapeEvery     = 15 * time.Second
)

const watchSpecs = `
kind: Secret
name: alerts
spec: {values: {url: "http://` + receiverAddress + `/alerts", beat: "http://` + receiverAddress + `/beat"}}
---
kind: Alert
name: ops
spec: {webhook: "${secret/alerts:url}", heartbeat: "${secret/alerts:beat}"}
---
kind: Config
name: log-shipping
spec: {values: {otlp: "http://` + receiverAddress + `"}}
---
kind: Machine
name: m1
spec: {metrics: {allow: [127.0.0.1]}}
`

// watched is a lab of one machine that sends alerts and a heartbeat, ships logs, and is scraped. This process plays the other side.
type watched struct {
	starling
	end     func()
	running sync.WaitGroup
	// The counts prove that the features were in use.
	beats, shipments, scrapes atomic.Int64
}

func (w *watched) start(ctx context.Context, archive string) error {
	w.end = func() {}
	if err := w.starling.start(ctx, archive); err != nil {
		return err
	}

	var listener net.Listener
	err := machineNamespace.within(func() (err error) {
		listener, err = new(net.ListenConfig).Listen(ctx, "tcp", receiverAddress)
		return err
	})
	if err != nil {
		return fmt.Errorf("start the receiver: %w", err)
	}

	ctx, cancel := context.WithCancel(ctx)
	receiver := &http.Server{Handler: http.HandlerFunc(w.receive), ReadHeaderTimeout: time.Minute}
	w.end = func() { cancel(); _ = receiver.Close() }     // the lab ends next
	w.running.Go(func() { _ = receiver.Serve(listener) }) // it returns when it is closed
	w.running.Go(func() { w.scrape(ctx) })

	_, err = run(ctx, watchSpecs, w.first().with("apply", "-f", "-")...)
	return err
}

func (w *watched) receive(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // the peer sends it again
	switch r.URL.Path {
	case "/beat":
		w.beats.Add(1)
	case "/v1/logs":
		w.shipments.Add(1)
	}
}

// scrape keeps its connection open and accepts compression, as Prometheus does.
func (w *watched) scrape(ctx context.Context) {
	transport := &http.Transport{DialContext: machineNamespace.dial}
	defer transport.CloseIdleConnections()

	for syncs.After(ctx, scrapeEvery) {
		if _, err := get(ctx, transport, "http://"+metricsAddress+"/metrics"); err == nil {
			w.scrapes.Add(1)
		}
	}
}

func (w *watched) stop(ctx context.Context) (err error) {
	w.end()
	w.running.Wait()
	if beats, shipments, scrapes := w.beats.Swap(0), w.shipments.Swap(0), w.scrapes.Swap(0); min(beats, shipments, scrapes) == 0 {
		err = fmt.Errorf("not everything was on: %d heartbeats, %d shipments of logs, %d scrapes", beats, shipments, scrapes)
	}
	return errors.Join(err, w.starling.stop(ctx))
}
