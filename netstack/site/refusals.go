package site

import (
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/routing"
)

// RefusingRoute describes a route whose list of permitted addresses has recently admitted nobody.
type RefusingRoute struct {
	Site    api.Key
	Path    string
	Visitor netip.Addr // the last one that it refused
}

// DenyingRoute describes a route whose authentication has recently admitted nobody.
type DenyingRoute struct {
	Site   api.Key
	Path   string
	Status int // that the last visitor got
	// Forward says that the route asks a service.
	Forward bool
}

// admissions records whom one guard of the routes admits. The zero value is ready for use.
type admissions struct {
	mu sync.Mutex
	of map[routeKey]admission // eachClosed removes the routes that no longer have the guard
}

type admission struct {
	admitted, refused time.Time // the latest of each
	refusals          int       // since the last admission or pause
	visitor           netip.Addr
	status            int // of the last refusal
}

// note records whether a route has admitted a visitor. status is that of a refusal.
func (a *admissions) note(route routeKey, visitor netip.Addr, admitted bool, status int, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.of == nil {
		a.of = map[routeKey]admission{}
	}

	if admitted {
		a.of[route] = admission{admitted: now}
		return
	}
	last := a.of[route]
	if now.Sub(last.refused) >= outcomeAge {
		last.refusals = 0
	}
	a.of[route] = admission{admitted: last.admitted, refused: now, refusals: last.refusals + 1, visitor: visitor, status: status}
}

// refusing returns the routes whose lists of addresses have refused several visitors lately, and admitted none.
func (a *admissions) refusing(sites []Site, now time.Time) (list []RefusingRoute) {
	hasList := func(o *routing.Options) bool { return len(o.Allow) > 0 }
	a.eachClosed(sites, hasList, now, func(s Site, r Route, last admission) {
		if !r.Options.Allow.Contains(last.visitor) { // the list may have changed
			list = append(list, RefusingRoute{s.Key, r.Path, last.visitor})
		}
	})
	return list
}

// denying is like refusing, for the routes with authentication.
func (a *admissions) denying(sites []Site, now time.Time) (list []DenyingRoute) {
	a.eachClosed(sites, authenticates, now, func(s Site, r Route, last admission) {
		list = append(list, DenyingRoute{s.Key, r.Path, last.status, r.Options.Forward != nil})
	})
	return list
}

func authenticates(o *routing.Options) bool {
	return o.Redirect == nil && (o.Basic != nil || o.Forward != nil)
}

// eachClosed visits the routes that have refused several visitors lately, and admitted none. It forgets those without the guard.
func (a *admissions) eachClosed(sites []Site, hasGuard func(*routing.Options) bool, now time.Time, visit func(Site, Route, admission)) {
	a.mu.Lock()
	defer a.mu.Unlock()

	kept := map[routeKey]admission{}
	for _, s := range sites {
		for _, r := range s.Routes {
			key := routeKey{s.Key, r.Path}
			last, known := a.of[key]
			if !known || r.Options == nil || !hasGuard(r.Options) {
				continue
			}

			kept[key] = last
			isRecent := now.Sub(last.refused) < outcomeAge && now.Sub(last.admitted) >= outcomeAge
			if isRecent && last.refusals >= minFailures {
				visit(s, r, last)
			}
		}
	}
	a.of = kept
}
