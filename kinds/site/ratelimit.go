package site

import (
	"cmp"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site/routing"
)

// The bounds of a rate limit. Their product fits into a duration.
const (
	maxRequests = 100_000
	maxPeriod   = 24 * time.Hour
)

func rateLimitFields(at string) []api.Field {
	return []api.Field{
		{Path: at + ".requests", Type: api.TypeInt,
			Doc: "How many requests a client may send in the time of per, on average. Further ones get 429. 0 is no limit. " +
				"A client is an IPv4 address, an IPv6 /64, or a pod. A machine remembers at least the last 32,768."},
		{Path: at + ".per", Type: api.TypeDuration, Computed: "1s", Doc: "The time in which a client may send that many requests."},
		{Path: at + ".burst", Type: api.TypeInt, Computed: "the value of requests", Doc: "How many requests a client may send at once."},
	}
}

func rateLimitRules(f api.Fields, at string, add api.Report) {
	if len(f.Keys(at)) > 0 && !f.Has(at+".requests") {
		add(at+".requests", "a rate limit needs a number of requests, as in {requests: 100, per: 1m}")
	}
	add.IntRange(f, at+".requests", 0, maxRequests)
	add.IntRange(f, at+".burst", 1, maxRequests)
	add.DurationRange(f, at+".per", time.Millisecond, maxPeriod)
}

// rateLimitOf returns the limit that a route has or inherits, or nil.
func rateLimitOf(site api.Key, f api.Fields, r Route) *routing.RateLimit {
	at := r.At + ".rateLimit"
	if !f.Has(at + ".requests") {
		at = "spec.rateLimit"
	}

	requests := f.Int(at + ".requests")
	if requests <= 0 {
		return nil
	}
	return &routing.RateLimit{
		Scope:    site.String() + " " + at,
		Interval: cmp.Or(f.Duration(at+".per"), time.Second) / time.Duration(requests),
		Burst:    cmp.Or(f.Int(at+".burst"), requests),
	}
}
