package acme

import (
	"bytes"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/acme/acmetest"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// A wildcard always fails on port 80.
func TestAFailingWildcardKeepsTheHostsBelowIt(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "www.a.test")
	w.expect("at first", "issued a.test www.a.test")
	w.want.Hosts = append(w.want.Hosts, "*.a.test")
	w.expect("with the wildcard", "tried, failing *.a.test")
	w.age = 61 * day
	w.expect("at the renewal", "issued a.test www.a.test, failing *.a.test")

	w.down.Store("www.a.test", true)
	w.machine("m2")
	w.age = 62 * day
	w.expect("if one of them fails", "tried, failing *.a.test www.a.test")
}

func TestALateRenewalWaitsForAHostThatHasJustBegunToFail(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "b.test", "nowhere.test")
	w.expect("at first", "issued a.test b.test, failing nowhere.test")
	w.down.Store("b.test", true)
	w.machine("m2")
	w.age = 80 * day
	w.expect("ten days before the end", "tried, failing b.test nowhere.test")
	w.age += 4 * time.Minute
	w.expect("after the shortest pause", "tried, failing b.test nowhere.test")
	w.age = 89*day + time.Hour
	w.expect("on the last day", "issued a.test, failing b.test nowhere.test")
}

func TestARateLimitOfOneNameDoesNotBlockTheOthers(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "b.test", "c.test")
	w.down.Store("b.test", true)
	w.down.Store("c.test", true)
	w.expect("at first", "issued a.test, failing b.test c.test")

	w.down.Clear()
	w.refuseOrders(http.StatusTooManyRequests, "rateLimited", naming("b.test"))
	w.age = 61 * day
	w.expect("at the renewal", "issued a.test c.test, failing b.test")
	w.age += 30 * time.Minute
	w.expect("before the authority's Retry-After", "idle, failing b.test")

	w.refuseOrders(http.StatusTooManyRequests, "rateLimited", func(string) bool { return true })
	w.age += time.Hour
	err := w.fails("not today")
	backoff, _ := errors.AsType[*lifecycle.Backoff](err)
	if api.CodeOf(err) != api.RateLimited || backoff.After != time.Hour || w.sent("/order-plz") != 2 {
		t.Errorf("with a limit of the account: %+v, after %q", backoff, w.requests)
	}
}

func TestAKeptCertificateDoesNotOverwriteANewerOne(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "b.test")
	w.down.Store("b.test", true)
	w.secret.full = true
	w.fails("no space")
	first := w.Client

	w.secret.full = false
	w.machine("m2")
	w.expect("on another machine", "issued a.test, failing b.test")
	w.Client = first
	w.expect("on the first again", "idle, failing b.test")
}

func TestOnlyOrderedHostsGetAProof(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test")
	w.intercept = func(out http.ResponseWriter, r *http.Request, _ string) bool {
		answer := httptest.NewRecorder()
		w.authority.ServeHTTP(answer, r)
		maps.Copy(out.Header(), answer.Header())
		out.WriteHeader(answer.Code)
		_, err := out.Write(bytes.ReplaceAll(answer.Body.Bytes(), []byte(`"a.test"`), []byte(`"b.test"`)))
		return err == nil || answer.Body.Len() == 0
	}
	if w.fails(`"b.test", which is not in the order`); w.value(host.ValueThumbprint) != "" {
		t.Error("a proof was presented")
	}
}

func TestAFailedValidationCountsAsASpentOrder(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "nowhere.test")
	w.refuseOrders(http.StatusInternalServerError, "serverInternal", func(order string) bool { return !strings.Contains(order, "nowhere") })
	if backoff, _ := errors.AsType[*lifecycle.Backoff](w.fails("not today")); backoff.Retry != spentOrder {
		t.Errorf("it is retried with %+v", backoff.Retry)
	}
}

func TestTheHostThatWasRejectedBeforeIsProbedFirst(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "b.test", "c.test")
	w.expect("at first", "issued a.test b.test c.test")
	w.refuseOrders(http.StatusBadRequest, "rejectedIdentifier", naming("c.test"))
	w.machine("m2")
	w.age = 61 * day
	w.expect("at the renewal", "tried, failing c.test")
	w.age += time.Hour
	if w.expect("at the retry", "tried, failing c.test"); w.sent("/order-plz") != 2 {
		t.Errorf("the requests are %q", w.requests)
	}
}
