package traffic

import (
	"net/netip"
	"time"

	"starling.dev/starling/api"
)

// Result says how a request has ended.
type Result string

// Served is an answer of a pod with a status below 400.
const Served Result = "served"

// The failures of a pod.
const (
	Refused     Result = "refused"     // it refused the connection
	Unreachable Result = "unreachable" // no connection came about for another reason
	Protocol    Result = "protocol"    // it has never answered in the route's protocol
	Closed      Result = "closed"      // it closed the connection without an answer
	Timeout     Result = "timeout"     // the answer did not begin within the route's timeout
	Abandoned   Result = "abandoned"   // the visitor gave up after a second or more
	ServerError Result = "5xx"         // a status of 500 or more, other than 501
	Loop        Result = "loop"        // a redirect to the same URL
)

// The results that are neither failure nor success. The last three describe answers that are also counted by their status.
const (
	Rejected    Result = "4xx"         // a pod's status of 400 to 499, or 501
	Forbidden   Result = "forbidden"   // the route does not allow the visitor's address
	Denied      Result = "denied"      // the route's authentication did not admit the visitor
	TooLarge    Result = "tooLarge"    // the body exceeds the route's limit
	UnknownHost Result = "unknownHost" // no site has the host
	Slow        Result = "slow"        // the answer began after a second or more
	Truncated   Result = "truncated"   // the pod broke off the body
	Overlong    Result = "overlong"    // the body is longer than its Content-Length
)

// Regressed is the result of a row that sums, over all pods of a route, the failures of a request since it last worked.
const Regressed Result = "regressed"

// IsFailure reports whether a pod has failed the request.
func (r Result) IsFailure() bool {
	return r.IsOfConnection() || r == Closed || r == Timeout || r == Abandoned || r == ServerError || r == Loop
}

// IsOfConnection reports whether a failure is the same for any request.
func (r Result) IsOfConnection() bool { return r == Refused || r == Unreachable || r == Protocol }

// ManyVisitors is the greatest value of [Outcome.Visitors].
const ManyVisitors = 3

// Outcome is a row of a proxy's table. It counts similar requests that have ended alike at one pod. A retry counts as a request.
type Outcome struct {
	// Site and Path name the route. They are zero for an unknown host. Pod is zero if the proxy itself has answered.
	Site api.Key
	Path string
	Pod  netip.AddrPort `json:",omitzero"`

	Result Result
	Status int `json:",omitempty"`
	// Request has the method and the path that the pod got, with * for each part that looks like an ID or a secret, or the unknown
	// host. It is empty if the row counts any request. Query says that the URLs had a query.
	Request string `json:",omitempty"`
	Query   bool   `json:",omitempty"`
	// Limit is the size that the bodies have exceeded, in bytes.
	Limit int64 `json:",omitempty"`

	// Count covers the pod's last 30 to 60 seconds, or longer until that makes 20 successes and failures.
	Count int
	Last  time.Time
	// First is the time of the first failure of a [Regressed] request, from which its Count runs.
	First time.Time `json:",omitzero"`
	// Streak counts the requests since the pod's last success, and ServedSince the pod's successes since Last. One of them is 0.
	// Relapses counts how often the outcome has returned after a success.
	Streak, ServedSince, Relapses int `json:",omitempty"`
	// Visitors counts the different addresses, and Visitor is the last one.
	Visitors int        `json:",omitempty"`
	Visitor  netip.Addr `json:",omitzero"`
	// AlsoServed says that the route has served one of these requests at another time, with the same method and URL.
	AlsoServed bool `json:",omitempty"`
}
