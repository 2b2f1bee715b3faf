package site

import (
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// RefusingRoute describes a route whose list of permitted addresses has recently admitted nobody.
type RefusingRoute struct {
	Site    api.Key
	Path    string
	Visitor netip.Addr // the last one that it refused
}

// admissions records whom the routes with a list of permitted addresses admit. The zero value is ready for use.
type admissions struct {
	mu sync.Mutex
	of map[routeKey]admission // refusing removes the routes that no longer have a list
}

type admission struct {
	admitted, refused time.Time // the latest of each
	refusals          int       // since the last admission or pause
	visitor           netip.Addr
}

// note records whether a route has admitted a visitor's address.
func (a *admissions) note(route routeKey, visitor netip.Addr, admitted bool, now time.Time) {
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
	a.of[route] = admission{admitted: last.admitted, refused: now, refusals: last.refusals + 1, visitor: visitor}
}

// refusing returns the routes that have refused several visitors lately, and admitted none.
func (a *admissions) refusing(sites []Site, now time.Time) (list []RefusingRoute) {
	a.mu.Lock()
	defer a.mu.Unlock()

	kept := map[routeKey]admission{}
	for _, s := range sites {
		for _, r := range s.Routes {
			key := routeKey{s.Key, r.Path}
			last, known := a.of[key]
			if !known || r.Options == nil || len(r.Options.Allow) == 0 {
				continue
			}

			kept[key] = last
			isRecent := now.Sub(last.refused) < outcomeAge && now.Sub(last.admitted) >= outcomeAge
			if isRecent && last.refusals >= minFailures && !r.Options.Allow.Contains(last.visitor) { // the list may have changed
				list = append(list, RefusingRoute{s.Key, r.Path, last.visitor})
			}
		}
	}
	a.of = kept
	return list
}
