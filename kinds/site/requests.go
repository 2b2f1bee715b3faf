package site

import "starling.dev/starling/internal/diagnose/finding"

// The codes of the findings that follow from the requests that a machine has passed to pods.
const (
	AnswersSlow         = "AnswersSlow"
	ConnectionsFail     = "ConnectionsFail"
	AnswersIncomplete   = "AnswersIncomplete"
	AnswersDiscarded    = "AnswersDiscarded"
	RequestKeepsFailing = "RequestKeepsFailing"
	RequestOftenSlow    = "RequestOftenSlow"
	ErrorPage           = "ErrorPage"
	HostUnknown         = "HostUnknown"
	LoginsFail          = "LoginsFail"
	PodsDisagree        = "PodsDisagree"
	RedirectInternal    = "RedirectInternal"
	RedirectLoop        = "RedirectLoop"
	RequestsRejected    = "RequestsRejected"
	ProtocolWrong       = "ProtocolWrong"
	RequestsTimeOut     = "RequestsTimeOut"
	RequestsTooLarge    = "RequestsTooLarge"
	RequestsTooSlow     = "RequestsTooSlow"
	ServerErrors        = "ServerErrors"
	SomeRequestsFail    = "SomeRequestsFail"
	VisitorsRefused     = "VisitorsRefused"
)

const readyTooSoon = "ReadyTooSoon"

var requestDocs = []finding.Doc{
	{Code: ConnectionsFail, Means: "Ready pods of a route refuse the site's connections, close them without an answer, or are unreachable."},
	{Code: ProtocolWrong, Means: "Ready pods of a route accept connections, but do not answer in the route's protocol."},
	{Code: RequestsTimeOut, Means: "Ready pods of a route miss the timeout for half of their answers, or nearly all visitors give up."},
	{Code: ServerErrors, Means: "Ready pods of a route answer nearly every request with a status of 500 or more."},
	{Code: ErrorPage, Means: "The text of the front page of a site whose pods answer with errors. Only `why` shows that."},
	{Code: SomeRequestsFail, Means: "The pods of a route have failed 2 % of the last minute's requests. Only `why` looks for that."},
	{Code: AnswersSlow, Means: "A route's median latency is 1 second, or 50 ms and 3 times its earlier one. Only `why` looks for that."},
	{Code: PodsDisagree, Means: "One pod of a route keeps refusing a request that another serves, as with files or sessions of its own."},
	{Code: RequestsRejected, Means: "The pods of a route have answered only with a status of 400 to 499 for 5 minutes, or since their " +
		"start. `why` reports it sooner, after 10 answers of 401 or 10 rejections of the request that they served last."},
	{Code: LoginsFail, Means: "A route's authentication has admitted no visitor of one machine for 5 minutes. Only `why` shows that."},
	{Code: VisitorsRefused, Means: "The addresses in `allow` of a route include none of its visitors of the last 5 minutes."},
	{Code: RequestsTooLarge, Means: "A route has refused 5 requests within 5 minutes, because their bodies exceed its `maxBody`."},
	{Code: RequestsTooSlow, Means: "A route has ended 5 requests within 5 minutes at its `timeout`."},
	{Code: RedirectLoop, Means: "The pods of a route redirect requests to the same URL, and have served none for 5 minutes. " +
		"`why` reports it sooner, after 10 such redirects of the request that they served last."},
	{Code: RedirectInternal, Means: "A pod has redirected 5 requests to its own port or address. It ends 5 minutes after the last one."},
	{Code: AnswersIncomplete, Means: "A pod has broken off 5 answers, or exceeded their Content-Length. It ends 5 minutes after the last."},
	{Code: RequestKeepsFailing, Means: "Pods have answered one method and path with the same error 5 times. Only `why` shows that."},
	{Code: AnswersDiscarded, Means: "Pods have sent 5 answers that break a browser's rules for CORS, cookies, media types or redirects. " +
		"Only `why` shows that."},
	{Code: RequestOftenSlow, Means: "5 requests with the same method and path have each taken 2 seconds. Only `why` shows that."},
	{Code: readyTooSoon, Means: "Requests fail soon after the start of a pod without a readiness probe. Only `why` shows that."},
	{Code: HostUnknown, Means: "Visitors keep asking for a host that no site has, and that is nearly one of this site's."},
}
