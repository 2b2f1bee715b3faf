package records

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

// cloudflareAPI imitates the calls of Cloudflare's API for the zone example.com.
type cloudflareAPI struct {
	records []cloudflareRecord
	lastID  int
	// retryAfter, if set, makes the next write exceed the rate limit. limited counts the calls from then on.
	retryAfter *string
	limited    int
}

func (c *cloudflareAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var result any
	switch login := r.Header.Get("Authorization"); {
	case login != "Bearer right":
		http.Error(w, fmt.Sprintf(`{"errors": [{"message": "%s is invalid"}]}`, login), http.StatusForbidden)
		return
	case c.limited > 0 || (c.retryAfter != nil && r.Method == http.MethodPost):
		c.limited++
		w.Header().Set("Retry-After", *c.retryAfter)
		w.WriteHeader(http.StatusTooManyRequests)
		return
	case r.URL.Path == "/zones" && r.FormValue("name") == "example.com":
		result = []cloudflareRecord{{ID: "z"}}
	case r.URL.Path == "/zones/z/dns_records":
		result = slices.DeleteFunc(slices.Clone(c.records), func(record cloudflareRecord) bool { return record.Name != r.FormValue("name") })
	case r.URL.Path == "/zones/z/dns_records/batch":
		var b batch
		if json.NewDecoder(r.Body).Decode(&b) != nil || !c.apply(b) {
			http.Error(w, `{"errors": [{"message": "Record does not exist."}]}`, http.StatusNotFound)
			return
		}
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"success": true, "result": result}) // the test fails then
}

func (c *cloudflareAPI) apply(b batch) bool {
	isTooShort := func(r cloudflareRecord) bool { return r.TTL != automaticTTL && r.TTL < 60 } // for most plans
	if slices.ContainsFunc(slices.Concat(b.Patches, b.Posts), isTooShort) {
		return false
	}

	next := slices.Clone(c.records)
	for i, r := range slices.Concat(b.Deletes, b.Patches) {
		at := slices.IndexFunc(next, func(old cloudflareRecord) bool { return old.ID == r.ID })
		switch {
		case at < 0:
			return false
		case i < len(b.Deletes):
			next = slices.Delete(next, at, at+1)
		default:
			next[at].TTL = r.TTL
		}
	}
	for _, r := range b.Posts {
		c.lastID++
		r.ID = fmt.Sprint(c.lastID)
		next = append(next, r)
	}
	c.records = next
	return true
}

func (c *cloudflareAPI) provider(t *testing.T, token string) *Cloudflare {
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)

	p := NewCloudflare(token, "us")
	p.url = server.URL
	return p
}

func keep(t *testing.T, p Provider, host string, g Goal) State {
	t.Helper()
	s, _, err := Keep(t.Context(), p, host, g, permitAll)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAReplacementOfAProxiedRecordIsProxied(t *testing.T) {
	api := &cloudflareAPI{records: []cloudflareRecord{
		{ID: "old", Type: "A", Name: "shop.example.com", Content: "192.0.2.9", TTL: 1, Proxied: true},
	}}
	keep(t, api.provider(t, "right"), "shop.example.com", Goal{Addresses: addrs("192.0.2.1"), Adopt: addrs("192.0.2.9"), TTL: time.Minute})

	const want = `[{2 TXT shop._starling.example.com "cluster=us address=192.0.2.1" 60 false} {3 A shop.example.com 192.0.2.1 1 true}]`
	if got := fmt.Sprint(api.records); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTheFirstRecordOfAHostIsProxiedIfItsWildcardIs(t *testing.T) {
	proxied := cloudflareRecord{Type: "A", Name: "*.example.com", Content: "192.0.2.9", Proxied: true}
	tunnel := cloudflareRecord{Type: "CNAME", Name: "*.example.com", Content: "tunnel.example.net", Proxied: true}
	direct := cloudflareRecord{Type: "A", Name: "*.lan.example.com", Content: "192.0.2.9"}
	mail := cloudflareRecord{Type: "MX", Name: "*.lan.example.com", Content: "mail.example.com"}

	for _, c := range []struct {
		host    string
		records []cloudflareRecord
		want    bool
	}{
		{"admin.example.com", []cloudflareRecord{proxied}, true},
		{"admin.example.com", []cloudflareRecord{tunnel}, true},
		{"*.lan.example.com", []cloudflareRecord{proxied}, true},
		{"admin.lan.example.com", []cloudflareRecord{proxied, mail}, true},
		{"admin.lan.example.com", []cloudflareRecord{proxied, direct}, false},
		{"example.com", []cloudflareRecord{proxied}, false},
		{"admin.example.com", nil, false},
	} {
		api := &cloudflareAPI{records: c.records}
		s := keep(t, api.provider(t, "right"), c.host, Goal{Addresses: addrs("192.0.2.1"), TTL: time.Minute})
		if len(s.Records) != 1 || s.Records[0].proxied != c.want {
			t.Errorf("%s below %v: got %+v, want one record with proxied %t", c.host, c.records, s.Records, c.want)
		}
	}
}

// raceToRemove lets two writers read the same two records, and each remove the one that the other wants.
func raceToRemove(t *testing.T, p Provider) {
	both := keep(t, p, "example.com", Goal{Addresses: addrs("192.0.2.1 192.0.2.2"), TTL: time.Minute})
	keep(t, p, "example.com", Goal{Addresses: addrs("192.0.2.1"), TTL: time.Minute})

	late := p.write(t.Context(), both, shrink(both, Goal{Addresses: addrs("192.0.2.2"), TTL: time.Minute}))
	s, err := p.read(t.Context(), "example.com")
	if late == nil || err != nil || addressesOf(s) != "192.0.2.1" {
		t.Errorf("the late write returned %v, and has left %q (%v)", late, addressesOf(s), err)
	}
}

func TestTwoWritersCannotEmptyAHostAtCloudflare(t *testing.T) {
	raceToRemove(t, new(cloudflareAPI).provider(t, "right"))
}

func TestCloudflaresErrorsHideTheToken(t *testing.T) {
	_, err := new(cloudflareAPI).provider(t, "hunter2").read(t.Context(), "example.com")
	if text := fmt.Sprint(err); strings.Contains(text, "hunter2") || !strings.Contains(text, "403 Forbidden: Bearer (token) is invalid") {
		t.Error(text)
	}
}

func TestADeadMachineLeavesAlthoughTheAdditionIsRefused(t *testing.T) {
	api := new(cloudflareAPI)
	p := api.provider(t, "right")
	keep(t, p, "example.com", Goal{Addresses: addrs("192.0.2.1 192.0.2.2"), TTL: time.Minute})

	s, _, err := Keep(t.Context(), p, "example.com", Goal{Addresses: addrs("192.0.2.2 192.0.2.3"), TTL: 30 * time.Second}, permitAll)
	if err == nil || addressesOf(s) != "192.0.2.2" {
		t.Errorf("got %s (%v), want 192.0.2.2 and the refusal", addressesOf(s), err)
	}
}

func TestCloudflaresRateLimitEndsTheCalls(t *testing.T) {
	for header, want := range map[string]time.Duration{"90": 90 * time.Second, "": 5 * time.Minute} {
		api := new(cloudflareAPI)
		p := api.provider(t, "right")
		keep(t, p, "example.com", Goal{Addresses: addrs("192.0.2.1 192.0.2.2"), TTL: time.Minute})

		api.retryAfter = &header
		_, _, err := Keep(t.Context(), p, "example.com", Goal{Addresses: addrs("192.0.2.2 192.0.2.3"), TTL: time.Minute}, permitAll)
		_, _, next := Keep(t.Context(), p, "www.example.com", Goal{TTL: time.Minute}, permitAll)
		limit, ok := errors.AsType[*RateLimited](err)
		if !ok || limit.Wait != want || next == nil || api.limited != 1 {
			t.Errorf("Retry-After %q: %#v, then %v, after %d refusals; want one, and a wait of %v", header, err, next, api.limited, want)
		}
	}
}
