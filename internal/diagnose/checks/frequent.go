package checks

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack/site"
)

// browserRules holds the end of a sentence, and the advice, for each defect that only browsers mind.
var browserRules = map[site.Defect]struct{ clause, advice string }{
	site.DefectCrossOrigin: {
		"without a valid permission for the page's origin (CORS), so browsers block it",
		"If that page should get in, answer OPTIONS with 204, and name its origin once in Access-Control-Allow-Origin of each answer.",
	},
	site.DefectCookieSecure: {
		"setting a Secure cookie, which browsers drop over plain HTTP",
		"Give the site `tls`, or turn off the program's secure cookies. If a proxy in front ends TLS, add it to `trustedProxies`.",
	},
	site.DefectCookieDomain: {
		"setting a cookie for another domain, which browsers drop",
		"Correct the program's domain for cookies, or leave it out.",
	},
	site.DefectMediaType: {
		"but not with the Content-Type of a script or style sheet, so browsers may refuse it",
		"Check that the file exists, since a fallback may send index.html in its place, and that the program knows its media type.",
	},
	site.DefectPostMoved: {
		"which clients follow with a GET, and without the body",
		"Give the clients the final URL, or redirect with 308.",
	},
	site.DefectDowngrade: {
		"redirecting it from HTTPS to HTTP, which browsers block within a page",
		"The pods get plain HTTP. Make the program trust the header X-Forwarded-Proto, or give it its public URL.",
	},
}

// FrequentFailures reports the requests of sites that fail most often. One visitor can cause that, so only `why` shows it.
func FrequentFailures(report site.Report) (found []*apiv1.Finding) {
	for _, r := range report.Frequent {
		routeFails := failsWhole(report, r)
		if routeFails && r.Defect == "" && r.Request == "GET "+r.Path {
			continue // the route's finding says as much
		}

		f := requestHint(r, routeFails)
		if r.IsRoutine() {
			f.Figures[finding.FigureAside] = "true"
		}
		f.Object, f.Figures["request"] = r.Site, r.Request
		found = append(found, observe.ForDoctor(f))
	}
	return found
}

func requestHint(r site.FrequentFailure, routeFails bool) finding.Finding {
	sentence := strings.TrimSpace(fmt.Sprintf("its pods keep answering %q with %d %s", r.Request, r.Status, http.StatusText(r.Status)))
	logs := "peer logs " + r.Site.String()

	switch rule, breaksRule := browserRules[r.Defect]; {
	case breaksRule:
		return finding.Hint(sitekind.AnswersDiscarded, sentence+", "+rule.clause, finding.Remedy{Text: rule.advice})
	case r.Defect == site.DefectSlow:
		return finding.Hint(sitekind.RequestOftenSlow, fmt.Sprintf("its pods often take %s or more to answer %q", site.SlowAnswer, r.Request),
			finding.Run("Unless that is a long poll, see with %s who asks for it, and how often.", logs))
	case routeFails || r.IsRoutine(): // the route's finding has the remedy, or the answer may be intended
		return finding.Hint(sitekind.RequestKeepsFailing, sentence, finding.Remedy{})
	}
	remedy := finding.Run("The program sends these answers itself; %s shows the requests.", logs)
	return finding.Hint(sitekind.RequestKeepsFailing, sentence, remedy)
}

// failsWhole reports whether the route of a request has a finding of its own.
func failsWhole(report site.Report, r site.FrequentFailure) bool {
	return slices.ContainsFunc(report.Failing, func(f site.FailingRoute) bool { return f.Site == r.Site && f.Path == r.Path }) ||
		slices.ContainsFunc(report.Rejecting, func(f site.RejectingRoute) bool { return f.Site == r.Site && f.Path == r.Path })
}
