package site

import (
	"cmp"
	"hash/crc32"
	"maps"
	"math/bits"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
)

// DecliningRoute describes a route whose pods may serve some requests, but answer most with 429, or accept no WebSocket.
type DecliningRoute struct {
	Site api.Key
	Path string
	// Status is 429 for a rate limit. Any other is the answer to the requests for a WebSocket.
	Status int
	Pod    netip.AddrPort // one of the pods that sent it
	// HTTP2 says that the pods get HTTP/2, which has no upgrades.
	HTTP2 bool `json:",omitempty"`
}

// throttling holds a pod's last 64 answers since a pause of outcomeAge, one in each bit.
type throttling struct {
	answers, throttled uint64
	last               time.Time // of the last answer
}

func (t *throttling) note(status int, now time.Time) {
	if now.Sub(t.last) >= outcomeAge {
		*t = throttling{}
	}

	t.answers, t.throttled, t.last = t.answers<<1|1, t.throttled<<1, now
	if status == http.StatusTooManyRequests {
		t.throttled |= 1
	}
}

// upgrades holds a pod's answers to the requests for a WebSocket.
type upgrades struct {
	accepted bool // ever, since one connection may last for days
	last     rejection
	repeats  int // of last, in a row and without a pause of outcomeAge
}

func (u *upgrades) note(r *http.Request, status int, now time.Time) {
	if !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
		return
	}

	answer := rejection{at: now, status: status}
	switch status {
	case http.StatusSwitchingProtocols:
		u.accepted = true
		return
	case http.StatusBadRequest, http.StatusUpgradeRequired: // the path may have the ID of a session
	case http.StatusOK, http.StatusNotFound, http.StatusMethodNotAllowed: // a scanner gets these too, but tries many paths
		answer.request = crc32.ChecksumIEEE([]byte(r.URL.Path))
	default:
		return // it has another reason, such as a missing login
	}

	if !u.continuesWith(answer, now) {
		u.repeats = 0
	}
	u.last = answer
	u.repeats++
}

func (u upgrades) continuesWith(answer rejection, now time.Time) bool {
	return u.last.status == answer.status && u.last.request == answer.request && now.Sub(u.last.at) < outcomeAge
}

// declinesOf returns an entry if a route throttles most requests, and one if it accepts no WebSocket.
func declinesOf(site api.Key, r Route, histories map[netip.AddrPort]history, now time.Time) (list []DecliningRoute) {
	if pod, ok := judgeThrottling(histories, now); ok {
		list = append(list, DecliningRoute{site, r.Path, http.StatusTooManyRequests, pod, r.HTTP2})
	}
	if pod, ok := judgeUpgrades(histories, now); ok {
		list = append(list, DecliningRoute{site, r.Path, histories[pod].upgrades.last.status, pod, r.HTTP2})
	}
	return list
}

// declining returns the routes of the sites that decline requests. It does no work unless a pod has lately declined one.
func (o *outcomes) declining(sites []Site, endpoints Endpoints, now time.Time) (list []DecliningRoute) {
	if !o.isRecent(&o.declined, now) {
		return nil
	}

	for _, s := range sites {
		for _, r := range s.Routes {
			list = append(list, declinesOf(s.Key, r, o.historiesOf(s, r, endpoints), now)...)
		}
	}
	return list
}

// judgeThrottling reports whether most recent answers of a route are 429, and returns a pod that has sent one.
func judgeThrottling(histories map[netip.AddrPort]history, now time.Time) (pod netip.AddrPort, throttles bool) {
	answers, throttled := 0, 0
	for _, at := range slices.SortedFunc(maps.Keys(histories), netip.AddrPort.Compare) {
		t := histories[at].throttling
		if now.Sub(t.last) >= outcomeAge {
			continue
		}

		answers += bits.OnesCount64(t.answers)
		throttled += bits.OnesCount64(t.throttled)
		if t.throttled != 0 {
			pod = cmp.Or(pod, at)
		}
	}
	return pod, throttled >= 2*minFailures && throttled*2 > answers
}

// judgeUpgrades reports whether the pods of a route keep declining a WebSocket and have never accepted one. It returns one of them.
func judgeUpgrades(histories map[netip.AddrPort]history, now time.Time) (pod netip.AddrPort, declines bool) {
	var first rejection
	repeats := 0
	for _, at := range slices.SortedFunc(maps.Keys(histories), netip.AddrPort.Compare) {
		u := histories[at].upgrades
		if u.accepted {
			return pod, false
		}

		if repeats == 0 {
			pod, first = at, u.last
		}
		if u.continuesWith(first, now) {
			repeats += u.repeats
		}
	}
	return pod, repeats >= minFailures
}
