package shipping

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
	"google.golang.org/protobuf/encoding/protowire"

	"starling.dev/starling/feature/logs"
	"starling.dev/starling/internal/netutil"
)

// otlp posts lines as an ExportLogsServiceRequest of the OpenTelemetry protocol. It encodes the few fields itself, because the
// generated types would be initialised in the helper process of every container.
type otlp struct {
	address *url.URL
	header  http.Header
	client  *http.Client
	machine string
}

func newOTLP(address *url.URL, secure *tls.Config, headers map[string]string, machine string) (receiver, error) {
	header := http.Header{}
	for name, value := range headers {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, fmt.Errorf("the value %s of secret/%s is no header of HTTP; set it to one line", name, logs.Shipping)
		}
		header.Set(name, value)
	}
	header.Set("Content-Type", "application/x-protobuf")

	return &otlp{address: address, header: header, machine: machine, client: &http.Client{
		Transport:     &http.Transport{TLSClientConfig: secure, Proxy: http.ProxyFromEnvironment, IdleConnTimeout: time.Minute},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // the headers are for this host
	}}, nil
}

func (o *otlp) close() { o.client.CloseIdleConnections() }

// http2Greeting is in the error of net/http if a server answers with a frame of HTTP/2. That error has no type.
const http2Greeting = `malformed HTTP response "\x00\x00`

// send quotes no answer's text, which may repeat a header.
func (o *otlp) send(ctx context.Context, batch []excerpt) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, o.address.String(), bytes.NewReader(o.encode(batch)))
	if err != nil {
		return err
	}
	request.Header = o.header

	answer, err := o.client.Do(request)
	if err != nil && strings.Contains(err.Error(), http2Greeting) {
		return fmt.Errorf("%s speaks only HTTP/2, as OTLP's port for gRPC does; use the port for OTLP over HTTP, usually 4318", o.address.Host)
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("%s: %w", o.address.Host, withoutOwnPort(failed.Err))
	}
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(answer.Body, 64<<10)) // the status decides
	return o.errorOf(answer, body)
}

// errorOf returns nil if an answer confirms all lines.
func (o *otlp) errorOf(answer *http.Response, body []byte) error {
	code := answer.StatusCode
	status := fmt.Sprintf("%s answers %d %s", o.address.Host, code, http.StatusText(code))
	isHTML := strings.HasPrefix(strings.ToLower(answer.Header.Get("Content-Type")), "text/html")
	switch {
	case code/100 == 2 && isHTML && len(bytes.TrimSpace(body)) > 0: // web frameworks also call an empty answer HTML
		return fmt.Errorf("%s answers with a web page, which no receiver of OTLP does; check the port and the path", o.address.Host)
	case code/100 == 2 && rejectedIn(body) > 0:
		return rejected{fmt.Sprintf("%s has rejected %d of them", o.address.Host, rejectedIn(body))}
	case code/100 == 2:
		return nil
	case code == http.StatusBadRequest && bytes.Contains(body, []byte("HTTPS")): // as servers that expect TLS answer
		return fmt.Errorf("%s; write https://", status)
	case code == http.StatusBadRequest:
		return rejected{status}
	case code == http.StatusRequestEntityTooLarge:
		return tooLarge{status}
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		return fmt.Errorf("%s; set its credentials with `peer secret set %s Authorization`", status, logs.Shipping)
	}

	if wait := netutil.RetryAfter(answer.Header, time.Now()); wait > 0 {
		return postponed{status, wait}
	}
	if code == http.StatusInternalServerError {
		return unexplained{status}
	}
	return errors.New(status)
}

// Numbers of fields, after the message that has them.
const (
	requestResourceLogs = 1
	resourceLogsSource  = 1
	resourceLogsScopes  = 2
	resourceAttributes  = 1
	scopeLogsRecords    = 2
	recordTime          = 1
	recordBody          = 5
	recordAttributes    = 6
	recordObservedTime  = 11
	attributeKey        = 1
	attributeValue      = 2
	valueString         = 1
	responsePartial     = 1
	partialRejected     = 1
)

func (o *otlp) encode(batch []excerpt) (request []byte) {
	var record []byte
	for _, e := range batch {
		var resource, records []byte
		for _, a := range [][2]string{
			{"service.name", e.workload()}, {"service.namespace", e.log.Pod.Namespace}, {"service.instance.id", e.log.Pod.Name},
			{"container.name", e.log.Container}, {"host.name", o.machine},
		} {
			resource = appendField(resource, resourceAttributes, attribute(a[0], a[1]))
		}

		for _, l := range e.lines {
			record = record[:0]
			for _, field := range []protowire.Number{recordTime, recordObservedTime} {
				record = protowire.AppendFixed64(protowire.AppendTag(record, field, protowire.Fixed64Type), uint64(l.At.UnixNano()))
			}
			record = appendField(record, recordBody, value(l.Text))
			record = appendField(record, recordAttributes, attribute("log.iostream", l.Stream))
			records = appendField(records, scopeLogsRecords, record)
		}

		both := appendField(appendField(nil, resourceLogsSource, resource), resourceLogsScopes, records)
		request = appendField(request, requestResourceLogs, both)
	}
	return request
}

func appendField(to []byte, field protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(to, field, protowire.BytesType), content)
}

func attribute(key, text string) []byte {
	return appendField(appendField(nil, attributeKey, []byte(key)), attributeValue, value(text))
}

// value encodes an AnyValue. A receiver would refuse a whole request for a string that is not UTF-8, and would not search bytes.
func value(text string) []byte {
	return appendField(nil, valueString, []byte(strings.ToValidUTF8(text, "\uFFFD")))
}

// rejectedIn returns the number of rejected lines in an ExportLogsServiceResponse, or 0 if it can't be decoded.
func rejectedIn(response []byte) int64 {
	partial, _ := protowire.ConsumeBytes(findField(response, responsePartial, protowire.BytesType))
	count, _ := protowire.ConsumeVarint(findField(partial, partialRejected, protowire.VarintType))
	return int64(count)
}

// findField returns a message from the value of a field on, or nil.
func findField(message []byte, field protowire.Number, kind protowire.Type) []byte {
	for {
		number, have, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if number == field && have == kind {
			_, _, tag := protowire.ConsumeTag(message)
			return message[tag:]
		}
		message = message[size:]
	}
}
