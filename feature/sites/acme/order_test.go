package acme

import (
	"errors"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/sites/acme/acmetest"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

func TestAStaleHostDoesNotBlockTheOthers(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "b.test")
	w.down.Store("b.test", true)
	short := w.expect("at first", "issued a.test, failing b.test")
	if !strings.HasPrefix(short.Hosts["b.test"], "the authority answers: ") {
		t.Errorf("the reason is %q", short.Hosts["b.test"])
	}

	w.machine("m2")
	w.expect("on another machine", "idle, failing b.test")
	w.age = 4 * time.Minute
	w.expect("after the first pause", "tried, failing b.test")
	w.age = 8 * time.Minute
	w.expect("during the second, longer one", "idle, failing b.test")
	w.want.Hosts = []string{"b.test", "a.test"}
	w.expect("after an edit", "tried, failing b.test")

	w.down.Clear()
	w.age = time.Hour
	w.expect("when it works", "issued a.test b.test")
	if left := w.value(host.ValueAttempt) + w.value(host.ValueThumbprint); left != "" {
		t.Errorf("the secret still has %s", left)
	}
}

func TestRemovingAStaleHostOrdersNothing(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "nowhere.test")
	w.expect("at first", "issued a.test, failing nowhere.test")
	w.want.Hosts = []string{"a.test"}
	w.expect("without it", "idle")
}

func TestAForbiddenNameDoesNotBlockTheOthers(t *testing.T) {
	w := newWorld(t, acmetest.Config{Forbidden: "bank.test"}, "a.test", "bank.test", "c.test")
	if short := w.expect("at first", "issued a.test c.test, failing bank.test"); !strings.Contains(short.Hosts["bank.test"], "forbidden") {
		t.Errorf("the reason is %q", short.Hosts["bank.test"])
	}
}

func TestARenewalKeepsAFailingHostAsLongAsItCan(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "b.test")
	w.expect("at first", "issued a.test b.test")
	w.down.Store("b.test", true)
	w.machine("m2") // its account has validated nothing yet
	for _, age := range []time.Duration{61 * day, 62 * day, 63 * day, 74 * day, 74*day + 20*time.Hour} {
		w.age = age
		w.expect("while the old one lasts", "tried, failing b.test")
	}
	w.age = 75*day + time.Hour
	w.expect("near its end", "issued a.test, failing b.test")
}

func TestAnAddedHostWaitsADayForAnOldOneThatFails(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test", "b.test")
	w.expect("at first", "issued a.test b.test")
	w.down.Store("b.test", true)
	w.machine("m2") // its account has validated nothing yet
	w.want.Hosts = append(w.want.Hosts, "c.test")
	w.expect("with a new host", "tried, failing b.test")
	w.age = 20 * time.Hour
	w.expect("after 20 hours", "tried, failing b.test")
	w.age = 25 * time.Hour
	w.expect("after 25 hours", "issued a.test c.test, failing b.test")
}

func TestTheAuthorityCanAskForAnEarlyRenewal(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test")
	w.expect("at first", "issued a.test")
	asks := func(when string, want int) {
		t.Helper()
		if w.expect(when, "idle"); w.sent("renewalInfo") != want {
			t.Fatalf("%s: %d questions, want %d", when, w.sent("renewalInfo"), want)
		}
	}
	w.age = 2 * day
	asks("after two days", 1)
	w.authority.AskRenewal(t, w.leaf(), time.Now().Add(-2*time.Hour))
	w.age += 5 * time.Hour
	asks("before the authority's Retry-After", 0)

	w.age += 2 * time.Hour
	if w.expect("after it", "issued a.test"); w.sent(`"replaces"`) != 1 || w.sent("/order-plz") != 1 {
		t.Errorf("the order does not replace the old certificate: %q", w.requests)
	}

	w.authority.AskRenewal(t, w.leaf(), time.Now().Add(-2*time.Hour))
	w.age = time.Hour
	asks("if it asks again at once", 0)

	w.age = 10 * 365 * day
	if w.expect("after the expiry", "issued a.test"); w.sent("renewalInfo") > 1 { // the one question is about its successor
		t.Errorf("it asked about an expired certificate: %q", w.requests)
	}
}

// An earlier release stored only the certificate and the directory.
func TestACertificateOfAnEarlierReleaseStaysUntilItsRenewal(t *testing.T) {
	w := newWorld(t, acmetest.Config{}, "a.test")
	w.expect("at first", "issued a.test")
	w.secret.Delete(host.ValueAccount)
	w.secret.Delete(host.ValueAttempt)
	w.machine("m2")
	w.age = 50 * day
	w.expect("after the upgrade", "idle")
	w.age = 61 * day
	w.expect("although another account has ordered it", "issued a.test")
}

func TestABindingIsUsedOnceForAllMachines(t *testing.T) {
	const key = "-_-_c2VjcmV0IG9mIHRoZSBleHRlcm5hbCBhY2NvdW50IQ"
	w := newWorld(t, acmetest.Config{KeyID: "kid", HMACKey: key}, "a.test")
	w.fails("set spec.tls.acme.eabSecret")
	w.want.EABSecret = "ca"
	w.fails("the value keyID of ")
	w.secret.Store("keyID", "kid\n")
	w.secret.Store("hmacKey", "hunter2!")
	if err := w.fails("must be a key in base64"); strings.Contains(err.Error(), "hunter2") {
		t.Errorf("the error has the key: %v", err)
	}
	w.secret.Store("hmacKey", "A"+key[1:])
	if backoff, _ := errors.AsType[*lifecycle.Backoff](w.fails("eabSecret: the authority answers")); backoff.Retry == spentOrder {
		t.Error("a corrected secret may wait for hours")
	}

	w.secret.Store("hmacKey", "+/+/"+key[4:]+"==")
	w.expect("with the right key", "issued a.test")
	w.machine("m2")
	w.age = 61 * day
	if w.expect("on another machine", "issued a.test"); w.sent("externalAccountBinding") > 0 {
		t.Error("the binding was used again")
	}
}

func FuzzAttempt(f *testing.F) {
	f.Add(`{"time": "2026-01-01T00:00:00Z", "count": 3, "failed": {"a.test": {"reason": "no", "since": "2026-01-01T00:00:00Z"}}}`)
	f.Fuzz(func(t *testing.T, text string) {
		first := parseAttempt(text)
		again := parseAttempt(stored{attempt: first}.changes(stored{})[host.ValueAttempt])
		if first.Count < 0 || len(again.Failed) != len(first.Failed) {
			t.Errorf("%+v is stored as %+v", first, again)
		}
	})
}
