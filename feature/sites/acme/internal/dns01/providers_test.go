package dns01

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

var proof = Record{Name: "_acme-challenge.shop.example.com.", Value: "one", Zone: "example.com."}

func TestTheWebhookSpeaksAsLegoDoes(t *testing.T) {
	var got []string
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		user, password, _ := r.BasicAuth()
		got = append(got, fmt.Sprintf("%s %s %s:%s %s %s", r.Method, r.URL, user, password, r.Header.Get("Content-Type"), body))
	}))
	defer server.Close()

	check(t, Webhook{URL: server.URL + "/dns/", Username: "u", Password: "p"}.Add(t.Context(), proof))
	check(t, Webhook{URL: server.URL}.Remove(t.Context(), proof))
	const rest = ` application/json {"fqdn":"_acme-challenge.shop.example.com.","value":"one"}`
	if want := []string{"POST /dns/present u:p" + rest, "POST /cleanup :" + rest}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheWebhookFollowsNoRedirectAndQuotesNoAnswer(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/present" {
			w.Header().Set("Location", "/elsewhere")
			http.Error(w, "hunter2 is wrong", http.StatusTemporaryRedirect)
		}
	}))
	defer server.Close()

	err := Webhook{URL: server.URL, Username: "u", Password: "hunter2"}.Add(t.Context(), proof)
	if want := server.URL + "/present answers 307 Temporary Redirect"; fmt.Sprint(err) != want {
		t.Errorf("%v, want %s", err, want)
	}
}

// cloudflareAPI imitates the calls of Cloudflare's API for one zone.
type cloudflareAPI struct {
	// zone is the name of the zone, and suffix that of its records.
	zone, suffix string

	server  *httptest.Server
	records []map[string]any
}

func newCloudflareAPI(t *testing.T) *cloudflareAPI {
	c, calls := &cloudflareAPI{zone: "example.com", suffix: ".example.com"}, http.NewServeMux()
	handle := func(method, path string, result func(*http.Request) any) {
		calls.HandleFunc(method+" /client/v4/zones"+path, func(w http.ResponseWriter, r *http.Request) {
			if login := r.Header.Get("Authorization"); login != "Bearer right" {
				http.Error(w, fmt.Sprintf(`{"errors": [{"code": 9109, "message": "%s is invalid"}]}`, login), http.StatusForbidden)
				return
			}
			_ = json.NewEncoder(w).Encode(map[string]any{"success": true, "result": result(r)}) // the test fails then
		})
	}
	handle("GET", "", func(r *http.Request) any {
		if r.FormValue("name") != c.zone {
			return []any{}
		}
		return []any{map[string]string{"id": "z", "name": c.zone}}
	})
	handle("POST", "/z/dns_records", func(r *http.Request) any {
		var record map[string]any
		_ = json.NewDecoder(r.Body).Decode(&record) // the test fails then
		record["id"], record["name"] = fmt.Sprint(len(c.records)), fmt.Sprint(record["name"], c.suffix)
		c.records = append(c.records, record)
		return record
	})
	handle("GET", "/z/dns_records", func(r *http.Request) any {
		return slices.DeleteFunc(slices.Clone(c.records), func(record map[string]any) bool {
			return record["name"] != strings.TrimSuffix(r.FormValue("name"), ".")
		})
	})
	handle("DELETE", "/z/dns_records/{id}", func(r *http.Request) any {
		c.records = slices.DeleteFunc(c.records, func(record map[string]any) bool { return record["id"] == r.PathValue("id") })
		return map[string]string{"id": r.PathValue("id")}
	})

	c.server = httptest.NewServer(calls)
	t.Cleanup(c.server.Close)
	return c
}

// Do sends a request to the imitation, whatever its address.
func (c *cloudflareAPI) Do(r *http.Request) (*http.Response, error) {
	r.URL.Scheme, r.URL.Host = "http", c.server.Listener.Addr().String()
	return c.server.Client().Do(r)
}

func (c *cloudflareAPI) provider(token string) Cloudflare {
	return newCloudflare(token, c)
}

func TestCloudflareRemovesOnlyItsOwnValue(t *testing.T) {
	api, second := newCloudflareAPI(t), proof
	second.Value = "two"
	p := api.provider("right")
	check(t, p.Add(t.Context(), proof), p.Add(t.Context(), second), p.Remove(t.Context(), proof))
	if len(api.records) != 1 {
		t.Fatalf("the zone has %v", api.records)
	}
	r := api.records[0]
	if got := fmt.Sprintln(r["name"], r["ttl"], r["type"], r["content"]); got != "_acme-challenge.shop.example.com 60 TXT \"two\"\n" {
		t.Errorf("the zone has %s", got)
	}
	if p.Remove(t.Context(), proof) == nil {
		t.Error("a record that can't be found counts as removed")
	}
}

func TestCloudflareNamesZonesInUnicodeAndRecordsInASCII(t *testing.T) {
	api := newCloudflareAPI(t)
	api.zone, api.suffix = "bücher.example", ".xn--bcher-kva.example"
	p, r := api.provider("right"), Record{Name: "_acme-challenge.xn--bcher-kva.example.", Value: "one", Zone: "xn--bcher-kva.example."}

	check(t, p.Add(t.Context(), r))
	if got := api.records[0]["name"]; got != plain(r.Name) {
		t.Errorf("the zone has %s", got)
	}
	check(t, p.Remove(t.Context(), r))
}

func TestCloudflaresErrorsHideTheToken(t *testing.T) {
	err := newCloudflareAPI(t).provider("hunter2").Add(t.Context(), proof)
	if text := fmt.Sprint(err); strings.Contains(text, "hunter2") || !strings.Contains(text, "is invalid") {
		t.Error(text)
	}
}
