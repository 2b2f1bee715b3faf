package acme

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// refuse orders a certificate from an authority that refuses each order. It returns the failure and the number of orders.
func refuse(t *testing.T, status int, problem, retryAfter string) (*lifecycle.Backoff, int64) {
	var orders atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Replay-Nonce", "nonce")
		w.Header().Set("Location", "http://"+r.Host+"/account/1")
		if r.URL.Path != "/order" {
			fmt.Fprintf(w, `{"status": "valid", "newNonce": "%[1]s/nonce", "newAccount": "%[1]s/account", "newOrder": "%[1]s/order"}`,
				"http://"+r.Host)
			return
		}

		orders.Add(1)
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"type": "urn:ietf:params:acme:error:%s", "detail": "not today"}`, problem)
	}))
	defer server.Close()

	backoff := failedOrder(t, server.URL)

	return backoff, orders.Load()
}

func failedOrder(t *testing.T, directory string) *lifecycle.Backoff {
	c := Client{Secrets: new(secret), Unstored: new(sync.Map), MachineKey: []byte("m1"), Now: time.Now}
	_, err := c.Certify(t.Context(), host.Certificate{Hosts: []string{"a.example"}, Email: "a@example.com", Directory: directory})
	backoff, ok := errors.AsType[*lifecycle.Backoff](err)
	if !ok {
		t.Fatalf("the failure has no backoff: %v", err)
	}

	return backoff
}

func TestTheAuthoritysRetryAfterIsPassedOn(t *testing.T) {
	limited, orders := refuse(t, http.StatusTooManyRequests, "rateLimited", "86400")
	known, _ := errors.AsType[*api.Error](limited)
	if limited.After != 24*time.Hour || orders != 1 || known == nil || known.Code != api.RateLimited {
		t.Errorf("after %d orders: %+v", orders, limited)
	}
	if !strings.Contains(limited.Error(), "not today") {
		t.Errorf("the authority's words are lost: %v", limited)
	}

	busy, orders := refuse(t, http.StatusServiceUnavailable, "serverInternal", "600")
	if busy.After != 10*time.Minute || orders != 1 || busy.Retry == spentOrder {
		t.Errorf("after %d orders: %+v", orders, busy)
	}
}

func TestRefusedOrdersStayWithinTheLimitsOfLetsEncrypt(t *testing.T) {
	refused, _ := refuse(t, http.StatusForbidden, "unauthorized", "")

	within := func(period time.Duration) (orders int) {
		for at := time.Duration(0); at < period; at += refused.Retry.Delay(orders) * 4 / 5 { // with the most jitter
			orders++
		}
		return orders
	}
	if hour, year := within(time.Hour), within(365*24*time.Hour); hour > 5 || year > 1000 {
		t.Errorf("%d orders in the first hour, and %d in a year", hour, year)
	}
}

// The authority counts a certificate that it has issued, whether or not it could be downloaded.
func TestALostCertificateCountsAsASpentOrder(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Replay-Nonce", "nonce")
		w.Header().Set("Location", "http://"+r.Host+"/order/1")
		if r.URL.Path == "/certificate" {
			panic(http.ErrAbortHandler)
		}

		fmt.Fprintf(w, `{"status": "valid", "newNonce": "%[1]s/nonce", "newAccount": "%[1]s/account", "newOrder": "%[1]s/order",
			"identifiers": [{"type": "dns", "value": "a.example"}], "finalize": "%[1]s/finalize", "certificate": "%[1]s/certificate"}`,
			"http://"+r.Host)
	}))
	defer server.Close()

	if lost := failedOrder(t, server.URL); lost.Retry != spentOrder || !strings.Contains(lost.Error(), "/certificate") {
		t.Errorf("%v is retried with %+v", lost, lost.Retry)
	}
}
