package versus

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"starling.dev/starling/test/bench/durable"
)

// Each writer creates its configs, and then changes them in turn.
const (
	writers     = 64
	configsEach = 10
	valueSize   = 300
	writeTime   = 5 * time.Second
)

// configAPI describes how a system takes a config, as JSON over HTTP/1.1.
type configAPI struct {
	transport *http.Transport
	token     string // optional
	write     func(name, value string, exists bool) (method, url, body string)
}

// writesPerSecond returns the rate of acknowledged writes.
func (c configAPI) writesPerSecond(ctx context.Context) (float64, error) {
	c.transport.MaxIdleConnsPerHost = writers
	defer c.transport.CloseIdleConnections()

	var written [writers]int
	result, err := durable.Measure(ctx, writers, writeTime, func(ctx context.Context, writer int) error {
		n := written[writer]
		written[writer]++

		name := fmt.Sprintf("writer%d-%d", writer, n%configsEach)
		return c.send(ctx, name, fmt.Sprintf("%0*d", valueSize, n), n >= configsEach)
	})
	return result.PerSecond(), err
}

func (c configAPI) send(ctx context.Context, name, value string, exists bool) error {
	method, url, body := c.write(name, value, exists)
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}

	_, err = exchange(c.transport, request)
	return err
}

// exchange returns the body of the response to a request. It fails unless the status is 200 or 201.
func exchange(transport http.RoundTripper, request *http.Request) (string, error) {
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusCreated {
		return "", fmt.Errorf("%s %s: %s: %s", request.Method, request.URL, response.Status, body)
	}
	return string(body), err
}

// get returns the body at a URL, like [exchange].
func get(ctx context.Context, transport http.RoundTripper, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	return exchange(transport, request)
}
