package site

import (
	"slices"

	"starling.dev/starling/lifecycle/finding"
)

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

var retiredDocs = slices.Concat(
	finding.Retired("`why` names a request that now gets 4xx as RequestKeepsFailing.", PodsDisagree, RequestsThrottled, UpgradesFail),
	finding.Retired("Sites don't judge the headers of answers.", AnswersDiscarded, RedirectInternal),
	finding.Retired("Refused requests are ConnectionsFail.", "ReadyTooSoon"),
)
