package site

import (
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/site/internal/forward"
)

// Defect says why an answer with a good status is useless to a visitor.
type Defect string

// The defects of answers.
const (
	DefectTruncated Defect = "truncated" // the pod broke off the body
	DefectOverlong  Defect = "overlong"  // the body is longer than its Content-Length
	DefectRedirect  Defect = "redirect"  // it redirects to the pod's own port or address
)

// DefectiveRoute describes a route with a pod that keeps sending answers with a defect.
type DefectiveRoute struct {
	Site   api.Key
	Path   string
	Defect Defect
	Pod    netip.AddrPort
}

// defects counts a pod's answers with the same defect, since a pause of outcomeAge.
type defects struct {
	kind  Defect
	count int
	last  time.Time
}

// defectOf returns the defect of an answer that was relayed, or "".
func defectOf(r *http.Request, answer *forward.Response, pod netip.AddrPort) Defect {
	switch {
	case answer.Truncated:
		return DefectTruncated
	case answer.Overlong:
		return DefectOverlong
	case answer.StatusCode/100 == 3 && leadsToPod(r, answer.Header.Get("Location"), pod):
		return DefectRedirect
	}
	return ""
}

// leadsToPod reports whether a redirect has the pod's address, or the pod's port with the site's host or a local one.
func leadsToPod(r *http.Request, location string, pod netip.AddrPort) bool {
	to, err := url.Parse(location)
	if err != nil || strings.EqualFold(to.Host, r.Host) {
		return false
	}

	host := strings.ToLower(to.Hostname())
	address, _ := netip.ParseAddr(host) // zero for a name
	isPublicPort := pod.Port() == 80 || pod.Port() == 443
	hasPort := to.Port() == strconv.Itoa(int(pod.Port()))
	return address == pod.Addr() || (hasPort && (isLocalHost(host) || (host == hostOf(r) && !isPublicPort)))
}

func (o *outcomes) recordDefect(t target, kind Defect, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()

	d := &o.historyLocked(t).defects
	if d.kind != kind || now.Sub(d.last) >= outcomeAge {
		*d = defects{kind: kind}
	}
	d.count++
	d.last, o.lastDefect = now, now
}

// defective returns the routes of the sites whose answers have defects. It does no work unless a defect is recent.
func (o *outcomes) defective(sites []Site, endpoints Endpoints, now time.Time) (list []DefectiveRoute) {
	if !o.isRecent(&o.lastDefect, now) {
		return nil
	}

	for _, s := range sites {
		for _, r := range s.Routes {
			histories := o.historiesOf(s, r, endpoints)
			for _, at := range slices.SortedFunc(maps.Keys(histories), netip.AddrPort.Compare) {
				if d := histories[at].defects; d.count >= minFailures && now.Sub(d.last) < outcomeAge {
					list = append(list, DefectiveRoute{s.Key, r.Path, d.kind, at})
					break
				}
			}
		}
	}
	return list
}
