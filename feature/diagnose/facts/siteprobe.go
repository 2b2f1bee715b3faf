package facts

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/diagnose/rules/traffic"
	"starling.dev/starling/feature/sites"
	outcome "starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// This file holds all that diagnosis ever sends to a pod.

const (
	// probePatience bounds a probe, and probeAge is how long its answer is shown.
	probePatience, probeAge = time.Second, 20 * time.Second
	// pageBytes is how much is read of a page.
	pageBytes = 32 << 10
)

type siteProbe struct {
	traffic.Probe
	at time.Time
}

// probeCheck returns the check that asks a failing pod of a site, for `why` of that site.
func (t *Traffic) probeCheck() observe.Check {
	t.probes = map[api.Key]siteProbe{}
	check := observe.NewCheck("the answers of failing sites", 10*time.Second, func(context.Context) (list []finding.Finding, _ error) {
		maps.DeleteFunc(t.probes, func(_ api.Key, p siteProbe) bool { return time.Since(p.at) >= probeAge })
		for _, key := range slices.SortedFunc(maps.Keys(t.probes), api.Key.Compare) {
			list = append(list, traffic.ProbeRules.Judge(t.probes[key].Probe)...)
		}
		return list, nil
	})
	check.Probe = t.probeSite
	return check
}

// probeSite sends one request or handshake at most.
func (t *Traffic) probeSite(ctx context.Context, about api.Key) {
	ctx, cancel := context.WithTimeout(ctx, probePatience)
	defer cancel()

	delete(t.probes, about)
	sites := slices.DeleteFunc(slices.Clone(t.Proxy.Sites()), func(s sites.Site) bool { return s.Key != about })
	for _, facts := range t.requests(sites...) {
		for _, r := range facts.Routes {
			if p, sent := t.probeRoute(ctx, sites[0], r); sent {
				t.probes[about] = siteProbe{p, time.Now()}
				return
			}
		}
	}
}

func (t *Traffic) probeRoute(ctx context.Context, s sites.Site, r traffic.Route) (p traffic.Probe, sent bool) {
	v := r.Verdict()
	if len(v.Pods) == 0 {
		return p, false
	}

	at := v.Pods[0].At
	p = traffic.Probe{Site: s.Key, Pod: v.Pods[0].Name, Port: at.Port()}
	switch {
	case (v.Result == outcome.Closed || v.Result == outcome.Protocol) && !r.TLS:
		p.SpeaksTLS = speaksTLS(ctx, at)
	case v.Result == outcome.ServerError && r.Path == "/" && hasPlainFront(s):
		status, page := frontPage(ctx, s, at)
		if status >= http.StatusBadRequest {
			p.Status, p.Text = status, pageText(status, page, t.pageMask(ctx, at.Addr()))
		}
	default:
		return p, false
	}
	return p, true
}

// pageMask returns a function that removes the secrets of the pod at an address from a text. It withholds all if they are unknown.
func (t *Traffic) pageMask(ctx context.Context, at netip.Addr) func(string) string {
	withhold := func(string) string { return "" }
	p := owners(t.Directory)(at).Pod
	if p == nil {
		return withhold
	}

	confidential := true
	err := t.Containers.Core.Query(ctx, func(c *peer.Core) {
		if o, ok := c.ByID(p.ID); ok {
			confidential = pod.Confidential(o.Fields, o.Results["container"].Outputs)
		}
	})

	m, ok := t.Containers.Masks.Of(ctx, p.Key, p.ID)
	if err != nil || (confidential && !ok) {
		return withhold
	}
	return func(text string) string { return m.Tail(text, false) }
}

// pageText returns the masked text of a page, or "" if that only repeats the status, or may show a credential.
func pageText(status int, page string, mask func(string) string) string {
	text := mask(visibleText(mask(page))) // markup may have split a secret
	isStandard := strings.HasPrefix(text, fmt.Sprint(status, " ", http.StatusText(status)))
	if isStandard || finding.MayShowCredential(text) || finding.MayShowCredential(visibleText(page)) {
		return ""
	}
	return text
}

// markup matches the parts of an HTML page that a visitor doesn't read.
var markup = lazy.Regexp(`(?is)<style.*?(?:</style>|$)|<script.*?(?:</script>|$)|<!--.*?(?:-->|$)|<[^>]*>`)

func visibleText(page string) string {
	return strings.Join(strings.Fields(html.UnescapeString(markup().ReplaceAllString(page, " "))), " ")
}

// hasPlainFront reports whether a site passes anyone's request for / on unchanged, by HTTP/1 without TLS.
func hasPlainFront(s sites.Site) bool {
	return !s.Internal && slices.ContainsFunc(s.Routes, func(r sites.Route) bool {
		return r.Path == "/" && r.Options == nil && !r.HTTP2 && !r.PodTLS.On
	})
}

// userAgent marks the requests for front pages in the output of pods.
const userAgent = "starling-why"

// stranger is an address for documentation. A program may show more to one that it takes for its own network.
const stranger = "203.0.113.1"

// frontPage returns the status and the beginning of a pod's answer, or zero if there is none. It follows no redirect.
func frontPage(ctx context.Context, s sites.Site, at netip.AddrPort) (status int, page string) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+at.String()+"/", nil)
	if err != nil {
		return 0, ""
	}
	r.Header.Set("User-Agent", userAgent)
	if i := slices.IndexFunc(s.Hosts, func(host string) bool { return !strings.HasPrefix(host, "*") }); i >= 0 {
		r.Host = s.Hosts[i]
	}
	r.Header.Set("X-Forwarded-For", stranger)
	r.Header.Set("X-Real-Ip", stranger)
	r.Header.Set("X-Forwarded-Host", r.Host)
	r.Header.Set("X-Forwarded-Proto", "http")
	if s.TLS.On() {
		r.Header.Set("X-Forwarded-Proto", "https")
	}

	answer, err := (&http.Transport{DisableKeepAlives: true, MaxResponseHeaderBytes: pageBytes}).RoundTrip(r)
	if err != nil {
		return 0, ""
	}
	defer answer.Body.Close()

	body, err := io.ReadAll(io.LimitReader(answer.Body, pageBytes))
	if err != nil {
		return 0, ""
	}
	return answer.StatusCode, strings.ToValidUTF8(string(body), "")
}

// speaksTLS reports whether a port presents a certificate, whether or not that is valid.
func speaksTLS(ctx context.Context, at netip.AddrPort) bool {
	conn, err := new(tls.Dialer).DialContext(ctx, "tcp", at.String())
	if err == nil {
		conn.Close()
	}
	_, invalid := errors.AsType[*tls.CertificateVerificationError](err)
	return err == nil || invalid
}
