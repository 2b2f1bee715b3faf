package versus

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
)

const (
	visitEvery   = 50 * time.Millisecond
	visitTimeout = 5 * time.Second
)

// visited is a system whose services the benchmark can reach.
type visited interface {
	// visit sends requests to a service, each on a new connection, until stop is called.
	visit(ctx context.Context, name string) (stop func() (sent, failed int), err error)
}

var serviceAddress = regexp.MustCompile(`address": *"([0-9a-f:]+)"`)

func (s starling) visit(ctx context.Context, name string) (stop func() (sent, failed int), err error) {
	object, err := run(ctx, "", s.first().with("get", "deployment/"+name, "-o", "json")...)
	if err != nil {
		return nil, err
	}
	found := serviceAddress.FindStringSubmatch(object)
	if found == nil {
		return nil, fmt.Errorf("deployment %s has no address", name)
	}

	url := "http://" + net.JoinHostPort(found[1], "8080")
	client := &http.Client{Transport: &http.Transport{DialContext: dialOnMachine, DisableKeepAlives: true}, Timeout: visitTimeout}
	if err := until(ctx, name+" answers", func() bool { return succeeds(ctx, client, url) }); err != nil {
		return nil, err
	}

	var sent, failed int
	var visitor sync.WaitGroup
	visiting, cancel := context.WithCancel(ctx)
	visitor.Go(func() {
		for syncs.After(visiting, visitEvery) {
			sent++
			if !succeeds(ctx, client, url) {
				failed++
			}
		}
	})
	return func() (int, int) {
		cancel()
		visitor.Wait()
		return sent, failed
	}, nil
}

// succeeds reports whether a GET gets a complete answer with status 200.
func succeeds(ctx context.Context, client *http.Client, url string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	answer, err := client.Do(request)
	if err != nil {
		return false
	}
	defer answer.Body.Close()

	_, err = io.Copy(io.Discard, answer.Body)
	return err == nil && answer.StatusCode == http.StatusOK
}

func dialOnMachine(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = withinMachine(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}
