package site

import (
	"net/http"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/telemetry/traffic"
)

// FailingRoute describes a route with pods that fail many of their recent requests. A retry counts as a request.
//
// Deprecated: Use [Report.Outcomes].
type FailingRoute struct {
	Site             api.Key
	Path             string
	Cause            Cause // the most frequent one
	Pods             []netip.AddrPort
	Ready            int
	Requests, Failed int
	Partial          bool `json:",omitempty"`
}

// Down reports whether nearly all requests of the route fail.
func (f FailingRoute) Down() bool { return !f.Partial && f.Failed*10 >= f.Requests*9 }

// FrequentFailure describes a request that the pods of a site keep answering with an error, or with a defect.
//
// Deprecated: Use [Report.Outcomes].
type FrequentFailure struct {
	Site    api.Key
	Path    string
	Request string
	Status  int
	Defect  Defect `json:",omitempty"`
}

// IsRoutine reports whether healthy sites send many such answers: the status blames the visitor, or it may be a long poll.
func (f FrequentFailure) IsRoutine() bool {
	return f.Defect == DefectSlow || (f.Defect == "" && f.Status < http.StatusInternalServerError)
}

// RejectingRoute describes a route whose pods have recently served nothing. They answer with a status of 400 to 499, or redirect
// a request to its own URL.
//
// Deprecated: Use [Report.Outcomes].
type RejectingRoute struct {
	Site                api.Key
	Path                string
	Status              int            // the most frequent one; 300 to 399 is a redirect to the same URL
	Pod                 netip.AddrPort // one of the pods that sent it
	Persistent          bool
	Served              bool `json:",omitempty"`
	Sudden              bool `json:",omitempty"`
	Regressed           bool `json:",omitempty"`
	Stripped, Encrypted bool `json:",omitempty"`
}

// RefusingRoute describes a route whose list of permitted addresses has recently admitted nobody.
//
// Deprecated: Use [Report.Outcomes].
type RefusingRoute struct {
	Site    api.Key
	Path    string
	Visitor netip.Addr // the last one that it refused
}

// DenyingRoute describes a route whose authentication has recently admitted nobody.
//
// Deprecated: Use [Report.Outcomes].
type DenyingRoute struct {
	Site    api.Key
	Path    string
	Status  int // that the last visitor got
	Forward bool
}

// DecliningRoute describes a route whose pods may serve some requests, but answer most with 429, or accept no WebSocket.
//
// Deprecated: Use [Report.Outcomes].
type DecliningRoute struct {
	Site   api.Key
	Path   string
	Status int
	Pod    netip.AddrPort // one of the pods that sent it
	HTTP2  bool           `json:",omitempty"`
}

// Defect says why an answer with a good status is useless to a visitor.
//
// Deprecated: Use [Report.Outcomes].
type Defect string

// DefectiveRoute describes a route with a pod that keeps sending answers with a defect.
//
// Deprecated: Use [Report.Outcomes].
type DefectiveRoute struct {
	Site   api.Key
	Path   string
	Defect Defect
	Pod    netip.AddrPort
}

// DisagreeingRoute describes a route where one pod refuses requests that another one serves. They probably don't share their files
// or their sessions.
//
// Deprecated: Use [Report.Outcomes].
type DisagreeingRoute struct {
	Site              api.Key
	Path              string
	Refusing, Serving netip.AddrPort
	Status            int
}

// LimitedRoute describes a route that has recently ended several requests at one of its own limits.
//
// Deprecated: Use [Report.Outcomes].
type LimitedRoute struct {
	Site   api.Key
	Path   string
	Status int
	Limit  int64
}

// The defects of answers.
//
// Deprecated: Use [Report.Outcomes].
const (
	DefectTruncated Defect = "truncated" // the pod broke off the body
	DefectOverlong  Defect = "overlong"  // the body is longer than its Content-Length
	DefectRedirect  Defect = "redirect"  // it redirects to the pod's own port or address
)

// The defects for which a browser discards an answer, or its cookie. Other clients may accept those answers.
//
// Deprecated: Use [Report.Outcomes].
const (
	DefectCrossOrigin  Defect = "cors"         // it does not admit the origin of the page that has asked
	DefectCookieSecure Defect = "cookieSecure" // it sets a Secure cookie over HTTP
	DefectCookieDomain Defect = "cookieDomain" // it sets a cookie for another domain
	DefectMediaType    Defect = "mediaType"    // a script or a style sheet has another type
	DefectDowngrade    Defect = "downgrade"    // it redirects from HTTPS to HTTP
	DefectPostMoved    Defect = "postMoved"    // it redirects a POST with 301, which clients repeat as a GET
)

// DefectSlow marks an answer whose latency is SlowAnswer or more.
//
// Deprecated: Use [Report.Outcomes].
const (
	DefectSlow Defect = "slow"
	SlowAnswer        = 2 * time.Second
)

// fillDeprecated fills those of the earlier lists that are mere selections of the outcomes.
func (r *Report) fillDeprecated() {
	const often = 5
	listed, served := map[FrequentFailure]bool{}, map[target]bool{}
	for _, o := range r.Outcomes {
		if o.Result == traffic.Served && o.Count > 0 {
			served[target{site: o.Site, path: o.Path}] = true
		}
	}

	for _, o := range r.Outcomes {
		frequent := FrequentFailure{Site: o.Site, Path: o.Path, Request: o.Request, Status: o.Status}
		isShut := !served[target{site: o.Site, path: o.Path}]
		switch {
		case o.Result == traffic.UnknownHost:
			r.UnknownHosts = append(r.UnknownHosts, o.Request)
		case o.Count < often:
		case o.Result == traffic.TooLarge:
			r.Limited = append(r.Limited, LimitedRoute{o.Site, o.Path, o.Status, o.Limit})
		case o.Result == traffic.Truncated || o.Result == traffic.Overlong:
			r.Defective = append(r.Defective, DefectiveRoute{o.Site, o.Path, Defect(o.Result), o.Pod})
		case (o.Result == traffic.ServerError || o.Result == traffic.Rejected) && !listed[frequent]:
			r.Frequent, listed[frequent] = append(r.Frequent, frequent), true
		case o.Result == traffic.Forbidden && isShut:
			r.Refusing = append(r.Refusing, RefusingRoute{o.Site, o.Path, o.Visitor})
		case o.Result == traffic.Denied && isShut:
			r.Denying = append(r.Denying, DenyingRoute{Site: o.Site, Path: o.Path, Status: o.Status})
		}
	}
	slices.Sort(r.UnknownHosts)
	r.Failing = failingRoutes(r.Outcomes, often)
}

// failingRoutes returns the routes whose pods have failed some requests in a row.
func failingRoutes(outcomes []traffic.Outcome, least int) (list []FailingRoute) {
	streaks, index := map[target]int{}, map[target]int{} // by pod, and by route
	for _, o := range outcomes {
		pod, route := target{site: o.Site, path: o.Path, pod: o.Pod}, target{site: o.Site, path: o.Path}
		if o.Result.IsFailure() {
			streaks[pod] += o.Streak
		}
		if _, listed := index[route]; !listed && streaks[pod] >= least {
			index[route], list = len(list), append(list, FailingRoute{Site: o.Site, Path: o.Path, Cause: Cause(o.Result)})
		}
	}

	for _, o := range outcomes {
		i, listed := index[target{site: o.Site, path: o.Path}]
		if !listed {
			continue
		}

		f, streak := &list[i], streaks[target{site: o.Site, path: o.Path, pod: o.Pod}]
		if streak >= least && !slices.Contains(f.Pods, o.Pod) {
			f.Pods, f.Ready = append(f.Pods, o.Pod), f.Ready+1
			f.Failed, f.Requests = f.Failed+streak, f.Requests+streak
		} else if streak < least && o.Result == traffic.Served {
			f.Partial, f.Ready, f.Requests = true, f.Ready+1, f.Requests+o.Count
		}
	}
	return list
}
