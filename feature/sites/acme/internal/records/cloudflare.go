package records

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/internal/netutil"
)

// Cloudflare is a [Provider] for the zones of an account at Cloudflare. It calls the API itself, since libdns has neither its
// transactions nor its flag proxied. A host that is behind Cloudflare's proxy stays behind it: see [Cloudflare.isProxied].
type Cloudflare struct {
	url, token string
	owner      Owner
	// zones caches the ID of the zone with a name, or "" if there is none.
	zones map[string]string
	// limited is set once a call has exceeded the rate limit. All later calls fail with it.
	limited error
}

// NewCloudflare returns a provider for an API token, which must not be empty.
func NewCloudflare(token string, owner Owner) *Cloudflare {
	return &Cloudflare{url: "https://api.cloudflare.com/client/v4", token: token, owner: owner, zones: map[string]string{}}
}

// cloudflareRecord is a record in the API, or the part of one that a call concerns.
type cloudflareRecord struct {
	ID      string `json:"id,omitempty"`
	Type    string `json:"type,omitempty"`
	Name    string `json:"name,omitempty"`
	Content string `json:"content,omitempty"`
	TTL     int    `json:"ttl,omitempty"` // in seconds, or automaticTTL
	Proxied bool   `json:"proxied,omitempty"`
}

// batch is a transaction. If one of its operations fails, none is applied.
type batch struct {
	Deletes []cloudflareRecord `json:"deletes,omitempty"`
	Patches []cloudflareRecord `json:"patches,omitempty"`
	Posts   []cloudflareRecord `json:"posts,omitempty"`
}

const (
	// automaticTTL is the TTL of all proxied records in the API. It stands for automaticTime.
	automaticTTL  = 1
	automaticTime = 5 * time.Minute
	// maxAnswer bounds an answer of the API, in bytes.
	maxAnswer = 1 << 20
	// blockTime is how long Cloudflare refuses calls after too many, unless it names another time.
	blockTime = 5 * time.Minute
)

func (p *Cloudflare) read(ctx context.Context, host string) (s State, err error) {
	s.host = host
	s.zone, err = p.zone(ctx, host)
	if err != nil {
		return s, err
	}

	for _, name := range []string{host, claimsName(host, s.zone)} {
		found, err := p.list(ctx, s.zone, name)
		if err != nil {
			return s, err
		}
		for _, r := range found {
			p.note(&s, r, name == host)
		}
	}
	return s, nil
}

// list returns the records at a name.
func (p *Cloudflare) list(ctx context.Context, zone, name string) (found []cloudflareRecord, err error) {
	err = p.call(ctx, "/zones/"+p.zones[zone]+"/dns_records?per_page=500&name="+url.QueryEscape(name), nil, &found)
	return found, err
}

// isProxied reports whether visitors reach a host through Cloudflare's proxy: by one of its own records, or else by the nearest
// wildcard with an address or an alias. The host's first record hides that wildcard.
func (p *Cloudflare) isProxied(ctx context.Context, s State) (bool, error) {
	if len(s.Records) > 0 {
		return slices.ContainsFunc(s.Records, func(r Record) bool { return r.proxied }), nil
	}

	for name := strings.TrimPrefix(s.host, "*."); name != s.zone; {
		_, name, _ = strings.Cut(name, ".")
		found, err := p.list(ctx, s.zone, "*."+name)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(found, cloudflareRecord.leadsVisitors) {
			return slices.ContainsFunc(found, func(r cloudflareRecord) bool { return r.Proxied }), nil
		}
	}
	return false, nil
}

func (r cloudflareRecord) leadsVisitors() bool {
	return r.Type == "A" || r.Type == "AAAA" || r.Type == "CNAME"
}

// note adds a record at the host, or else at the name of its claims, to a state.
func (p *Cloudflare) note(s *State, r cloudflareRecord, atHost bool) {
	switch {
	case atHost && r.Type == "CNAME":
		s.Alias = strings.ToLower(r.Content)
	case atHost && (r.Type == "A" || r.Type == "AAAA"):
		a, _ := netip.ParseAddr(r.Content) // an invalid one stays foreign
		s.Records = append(s.Records, Record{Address: a, TTL: r.cacheTime(), id: r.ID, proxied: r.Proxied})
	case !atHost && r.Type == "TXT":
		if a, isOwn := p.owner.parse(strings.Trim(r.Content, `"`)); isOwn {
			s.claims = append(s.claims, claim{address: a, id: r.ID, ttl: r.TTL})
		}
	}
}

func (r cloudflareRecord) cacheTime() time.Duration {
	switch {
	case r.Proxied:
		return 0
	case r.TTL == automaticTTL:
		return automaticTime
	}
	return time.Duration(r.TTL) * time.Second
}

func (p *Cloudflare) zone(ctx context.Context, host string) (string, error) {
	for name := range zonesOf(host) {
		if _, known := p.zones[name]; !known {
			var found []struct{ ID string } // the API names zones in Unicode, unlike records
			if err := p.call(ctx, "/zones?name="+url.QueryEscape(hostname.Unicode(name)), nil, &found); err != nil {
				return "", err
			}
			p.zones[name] = ""
			if len(found) > 0 {
				p.zones[name] = found[0].ID
			}
		}
		if p.zones[name] != "" {
			return name, nil
		}
	}
	return "", errors.New("the token may read no zone at Cloudflare that contains it")
}

func (p *Cloudflare) write(ctx context.Context, s State, c change) error {
	var b batch
	seconds := int(c.ttl.Seconds())
	for _, a := range c.claim {
		text := strconv.Quote(p.owner.text(a))
		b.Posts = append(b.Posts, cloudflareRecord{Type: "TXT", Name: claimsName(s.host, s.zone), Content: text, TTL: seconds})
	}
	for _, owned := range s.claims {
		switch {
		case slices.Contains(c.release, owned.address):
			b.Deletes = append(b.Deletes, cloudflareRecord{ID: owned.id})
		case len(c.remove) > 0: // it changes nothing, but fails if another writer has removed the claim with its record
			b.Patches = append(b.Patches, cloudflareRecord{ID: owned.id, TTL: owned.ttl})
		}
	}

	for _, r := range s.Records {
		switch {
		case slices.Contains(c.remove, r.Address):
			b.Deletes = append(b.Deletes, cloudflareRecord{ID: r.id})
		case slices.Contains(c.retime, r.Address):
			b.Patches = append(b.Patches, cloudflareRecord{ID: r.id, TTL: seconds})
		}
	}

	proxied, err := p.isProxied(ctx, s)
	if err != nil {
		return err
	}
	for _, a := range c.add {
		r := cloudflareRecord{Type: dns.TypeToString[typeOf(a)], Name: s.host, Content: a.String(), TTL: seconds}
		if proxied {
			r.Proxied, r.TTL = true, automaticTTL
		}
		b.Posts = append(b.Posts, r)
	}

	body, _ := json.Marshal(b) // these types always encode
	return p.call(ctx, "/zones/"+p.zones[s.zone]+"/dns_records/batch", body, new(any))
}

// call posts a body, or without one gets a path, and decodes the result.
func (p *Cloudflare) call(ctx context.Context, path string, body []byte, result any) error {
	if p.limited != nil {
		return p.limited
	}

	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()

	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, p.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+p.token)
	request.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return p.failure(err.Error())
	}
	defer response.Body.Close()

	if response.StatusCode == http.StatusTooManyRequests {
		wait := cmp.Or(netutil.RetryAfter(response.Header, time.Now()), blockTime)
		p.limited = &RateLimited{error: p.failure(response.Status), Wait: wait}
		return p.limited
	}

	var answer struct {
		Success bool
		Errors  []struct{ Message string }
		Result  json.RawMessage
	}
	err = json.NewDecoder(io.LimitReader(response.Body, maxAnswer)).Decode(&answer)
	if err == nil && answer.Success {
		return json.Unmarshal(answer.Result, result)
	}

	reason := response.Status
	for _, e := range answer.Errors {
		reason += ": " + e.Message
	}
	return p.failure(reason)
}

func (p *Cloudflare) failure(reason string) error {
	return fmt.Errorf("call Cloudflare: %s", strings.ReplaceAll(reason, p.token, "(token)"))
}
