package dns01

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/libdns/cloudflare"
	"github.com/libdns/libdns"
	"golang.org/x/net/idna"
)

// Cloudflare is a [Provider] for the zones of an account at Cloudflare.
type Cloudflare struct{ api *cloudflare.Provider }

// NewCloudflare returns a provider for an API token, which must not be empty.
func NewCloudflare(token string) Cloudflare { return newCloudflare(token, http.DefaultClient) }

func newCloudflare(token string, client cloudflare.HTTPClient) Cloudflare {
	return Cloudflare{&cloudflare.Provider{APIToken: token, HTTPClient: spellingClient{client}}}
}

// spellingClient spells the name that a call looks for as the API does: that of a zone in Unicode, and that of a record in ASCII. The
// library uses one spelling for both.
type spellingClient struct{ next cloudflare.HTTPClient }

// Do implements cloudflare.HTTPClient.
func (c spellingClient) Do(r *http.Request) (*http.Response, error) {
	spell := idna.ToASCII // it takes the underscore of _acme-challenge
	if strings.HasSuffix(r.URL.Path, "/zones") {
		spell = idna.ToUnicode
	}

	query := r.URL.Query()
	if name, err := spell(query.Get("name")); err == nil && name != "" {
		query.Set("name", name)
		r.URL.RawQuery = query.Encode()
	}
	return c.next.Do(r)
}

// Add implements [Provider].
func (c Cloudflare) Add(ctx context.Context, r Record) error {
	_, err := c.api.AppendRecords(ctx, plain(r.Zone), relative(r))
	return c.redact(err)
}

// Remove implements [Provider].
func (c Cloudflare) Remove(ctx context.Context, r Record) error {
	removed, err := c.api.DeleteRecords(ctx, plain(r.Zone), relative(r))
	if err == nil && len(removed) == 0 { // the library hides a failed search
		return errors.New("the API of Cloudflare does not list it")
	}
	return c.redact(err)
}

func relative(r Record) []libdns.Record {
	return []libdns.Record{libdns.TXT{Name: libdns.RelativeName(r.Name, r.Zone), TTL: ttl, Text: r.Value}}
}

func (c Cloudflare) redact(err error) error {
	if err == nil {
		return nil
	}
	return errors.New("call Cloudflare: " + strings.ReplaceAll(err.Error(), c.api.APIToken, "(token)"))
}
