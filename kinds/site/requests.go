package site

import "starling.dev/starling/internal/finding"

// The codes of the findings that follow from the requests that a machine has passed to pods.
const (
	ConnectionsFail  = "ConnectionsFail"
	HostUnknown      = "HostUnknown"
	RedirectLoop     = "RedirectLoop"
	RequestsRejected = "RequestsRejected"
	ProtocolWrong    = "ProtocolWrong"
	RequestsTimeOut  = "RequestsTimeOut"
	RequestsTooLarge = "RequestsTooLarge"
	RequestsTooSlow  = "RequestsTooSlow"
	ServerErrors     = "ServerErrors"
	VisitorsRefused  = "VisitorsRefused"
)

var requestDocs = []finding.Doc{
	{Code: ConnectionsFail, Means: "Ready pods of a route refuse the site's connections, close them without an answer, or are unreachable."},
	{Code: ProtocolWrong, Means: "Ready pods of a route accept connections, but do not answer in the route's protocol."},
	{Code: RequestsTimeOut, Means: "Ready pods of a route miss the timeout for half of their answers, or nearly all visitors give up."},
	{Code: ServerErrors, Means: "Ready pods of a route answer nearly every request with a status of 500 or more."},
	{Code: RequestsRejected, Means: "The pods of a route have answered only with a status of 400 to 499 for 5 minutes, or since their start."},
	{Code: VisitorsRefused, Means: "The addresses in `allow` of a route include none of its visitors of the last 5 minutes."},
	{Code: RequestsTooLarge, Means: "A route has refused 5 requests within 5 minutes, because their bodies exceed its `maxBody`."},
	{Code: RequestsTooSlow, Means: "A route has ended 5 requests within 5 minutes at its `timeout`."},
	{Code: RedirectLoop, Means: "The pods of a route redirect requests to the same URL, and have served none for 5 minutes."},
	{Code: HostUnknown, Means: "Visitors keep asking for a host that no site has, and that is nearly one of this site's."},
}
