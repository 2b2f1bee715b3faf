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

// cloudflareAPI imitates the calls of Cloudflare's API for the zones example.com and bücher.example.
type cloudflareAPI struct {
	records []cloudflareRecord
	lastID  int
	quota   int // of records; 0 is no limit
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
	case r.URL.Path == "/zones" && slices.Contains([]string{"example.com", "bücher.example"}, r.FormValue("name")):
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
	if c.quota > 0 && len(next) > c.quota {
		return false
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

func TestAHostFollowsItsAddressesInAFullZone(t *testing.T) {
	const a, b, c, a6, b6 = "192.0.2.1 ", "192.0.2.2 ", "192.0.2.3 ", "2001:db8::1 ", "2001:db8::2 "
	for name, test := range map[string]struct {
		own, goal, want string
		isRefused       bool
	}{
		"an address changes":        {own: a, goal: b, want: b},
		"one of two changes":        {own: a + b, goal: b + c, want: b + c},
		"two make way for one":      {own: a + b, goal: c, want: c},
		"both families change":      {own: a + a6, goal: b6 + b, want: b + b6},
		"IPv4 replaces IPv6":        {own: a6, goal: b, want: b},
		"there is room for one":     {own: a, goal: b + c, want: b, isRefused: true},
		"that room goes to IPv4":    {own: a6, goal: b6 + b, want: b, isRefused: true},
		"the only A stays":          {own: a, goal: b6, want: a, isRefused: true},
		"a wanted record is no gap": {own: a, goal: a + b, want: a, isRefused: true},
	} {
		api := new(cloudflareAPI)
		p := api.provider(t, "right")
		keep(t, p, "example.com", Goal{Addresses: addrs(test.own), TTL: time.Minute})

		api.quota = len(api.records)
		s, _, err := Keep(t.Context(), p, "example.com", Goal{Addresses: addrs(test.goal), TTL: time.Minute}, permitAll)
		if want := strings.TrimSpace(test.want); addressesOf(s) != want || (err != nil) != test.isRefused {
			t.Errorf("%s: got %s (%v), want %s", name, addressesOf(s), err, want)
		}
		if len(s.claims) != len(s.Records) || len(s.Foreign(Goal{})) > 0 {
			t.Errorf("%s: the claims %v don't match the records %v", name, s.claims, s.Records)
		}
	}
}

func TestAFullZoneGivesUpOnlyAdoptedRecordsAndKeepsTheProxy(t *testing.T) {
	for adopt, want := range map[string]string{"": "192.0.2.9", "192.0.2.9": "192.0.2.1"} {
		api := &cloudflareAPI{quota: 2, records: []cloudflareRecord{
			{ID: "old", Type: "A", Name: "shop.example.com", Content: "192.0.2.9", TTL: 1, Proxied: true},
		}}
		s := keep(t, api.provider(t, "right"), "shop.example.com", Goal{Addresses: addrs("192.0.2.1"), Adopt: addrs(adopt), TTL: time.Minute})
		if addressesOf(s) != want || !s.Records[0].proxied {
			t.Errorf("adopting %q: got %+v, want a proxied %s", adopt, s.Records, want)
		}
	}
}

func TestCloudflareNamesZonesInUnicodeAndRecordsInASCII(t *testing.T) {
	api := new(cloudflareAPI)
	keep(t, api.provider(t, "right"), "*.xn--bcher-kva.example", Goal{Addresses: addrs("192.0.2.1"), TTL: time.Minute})
	if got := api.records[0].Name + " " + api.records[1].Name; got != "_wildcard._starling.xn--bcher-kva.example *.xn--bcher-kva.example" {
		t.Errorf("the zone has %s", got)
	}
}
