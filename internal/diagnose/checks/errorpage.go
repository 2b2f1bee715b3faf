package checks

import (
	"context"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

// The bounds of one look at error pages: their number, the time for all, and the bytes that are read of each.
const (
	maxPages     = 32
	pagePatience = time.Second
	pageBytes    = 32 << 10
)

// markup matches the parts of an HTML page that a visitor doesn't read.
var markup = lazy.Regexp(`(?is)<style.*?(?:</style>|$)|<script.*?(?:</script>|$)|<!--.*?(?:-->|$)|<[^>]*>`)

// ErrorPages quotes the front pages of the sites whose pods answer with errors, since many programs name the cause only there.
type ErrorPages struct {
	Directory *service.Directory
	// Mask removes the secrets of a pod from a text. It returns false if the text must be withheld.
	Mask func(p service.Pod, text string) (string, bool)
}

// Check asks one pod of each such site for its front page, unless a visitor could not do so too.
func (e ErrorPages) Check(ctx context.Context, sites []site.Site, report site.Report) []*apiv1.Finding {
	ctx, cancel := context.WithTimeout(ctx, pagePatience)
	defer cancel()

	sites = slices.DeleteFunc(slices.Clone(sites), func(s site.Site) bool { return !hasPlainFront(s) || !erringPod(s, report).IsValid() })
	found := fanout.Map(sites[:min(len(sites), maxPages)], fanout.All, func(s site.Site) *apiv1.Finding {
		return e.quote(ctx, s, erringPod(s, report))
	})
	return slices.DeleteFunc(found, func(f *apiv1.Finding) bool { return f == nil })
}

// hasPlainFront reports whether a site passes anyone's request for / on unchanged, by HTTP/1 without TLS.
func hasPlainFront(s site.Site) bool {
	return !s.Internal && slices.ContainsFunc(s.Routes, func(r site.Route) bool {
		return r.Path == "/" && r.Options == nil && !r.HTTP2 && !r.PodTLS.On
	})
}

// erringPod returns a pod that answers the requests of a site's route / with errors, or zero.
func erringPod(s site.Site, report site.Report) netip.AddrPort {
	for _, f := range report.Failing {
		if f.Site == s.Key && f.Path == "/" && f.Cause == site.CauseServerError {
			return f.Pods[0]
		}
	}
	for _, r := range report.Rejecting {
		if r.Site == s.Key && r.Path == "/" {
			return r.Pod
		}
	}
	return netip.AddrPort{}
}

// quote returns nil if the page is no error, or can't be shown.
func (e ErrorPages) quote(ctx context.Context, s site.Site, at netip.AddrPort) *apiv1.Finding {
	p := owners(e.Directory)(at.Addr()).Pod
	if p == nil {
		return nil
	}
	status, page := frontPage(ctx, s, at)
	masked, ok := e.Mask(*p, page)
	if status < http.StatusBadRequest || !ok {
		return nil
	}

	text, ok := e.Mask(*p, visibleText(masked)) // markup may have split a secret
	isStandard := strings.HasPrefix(text, fmt.Sprint(status, " ", http.StatusText(status)))
	if !ok || text == "" || isStandard || finding.MayShowCredential(text) || finding.MayShowCredential(visibleText(page)) {
		return nil
	}
	return observe.ForDoctor(finding.Finding{
		Object: s.Key, Code: sitekind.ErrorPage, Severity: finding.Notice,
		Figures:  map[string]string{finding.FigureEvidence: finding.ForWhy, "pod": p.Key.String()},
		Sentence: fmt.Sprintf("its front page has the status %d, and says %.*q", status, quoteRunes, text),
	})
}

func visibleText(page string) string {
	return strings.Join(strings.Fields(html.UnescapeString(markup().ReplaceAllString(page, " "))), " ")
}

// userAgent marks the requests for front pages in the output of pods.
const userAgent = "starling-why"

// stranger is an address for documentation. A program may show more to one that it takes for its own network.
const stranger = "203.0.113.1"

// frontPage returns the status and the beginning of a pod's answer, or zero if there is none. It follows no redirect.
func frontPage(ctx context.Context, s site.Site, at netip.AddrPort) (status int, page string) {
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
