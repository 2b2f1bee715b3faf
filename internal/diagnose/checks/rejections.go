package checks

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

// Rejections reports the routes whose pods answer, but serve little or nothing. Scanners cause that on a healthy site without other
// visitors, so most such findings are notices. speaksTLS tries a handshake with a pod.
func Rejections(report site.Report, directory *service.Directory, speaksTLS func(netip.AddrPort) bool) (found []*apiv1.Finding) {
	declining := slices.Clone(report.Declining)
	for _, r := range report.Rejecting {
		same := func(d site.DecliningRoute) bool { return d.Site == r.Site && d.Path == r.Path && d.Status == r.Status }
		reason := slices.IndexFunc(report.Declining, same)
		explained := r.Status == http.StatusTooManyRequests || r.Status == http.StatusUpgradeRequired // others have several causes
		if r.Sudden && reason >= 0 {
			continue // the finding of the declining route says more
		}

		_, logs := podAt(directory, r.Pod)
		f := finding.Finding{
			Object: r.Site, Code: sitekind.RequestsRejected, Severity: finding.Notice,
			Figures:  map[string]string{"path": r.Path, "status": strconv.Itoa(r.Status), sitekind.FigurePersistent: fmt.Sprint(r.Persistent)},
			Sentence: fmt.Sprintf("no recent request for %s has succeeded: its pods answer %d %s", r.Path, r.Status, http.StatusText(r.Status)),
			Remedy:   finding.Run("The program sends these answers itself. See with %s whether it accepts the site's host and its visitors.", logs),
		}

		switch {
		case r.Status < http.StatusBadRequest:
			f.Code, f.Severity = sitekind.RedirectLoop, finding.Warning
			f.Sentence = fmt.Sprintf("its pods redirect requests for %s to the same URL, so browsers give up", r.Path)
			f.Remedy = finding.Advise("The pods get plain HTTP. Make the program trust the header X-Forwarded-Proto, or turn off its redirect.")
		case r.Status == http.StatusBadRequest && !r.Encrypted && speaksTLS(r.Pod):
			f, explained = expectingTLS(f, r.Pod), true
		case reason >= 0 && explained:
			precise := declined(report.Declining[reason], directory)
			f.Sentence, f.Remedy, f.Figures[finding.FigureDoubt] = precise.Sentence, precise.Remedy, "true"
		case r.Sudden && r.Status == http.StatusUnauthorized:
			f.Remedy = finding.Run("If these visitors were logged in, their sessions or keys are gone or have expired; %s may say why.", logs)
		case r.Status == http.StatusRequestEntityTooLarge:
			f.Remedy = finding.Advise("The program sends these answers itself. Raise its limit for the size of a request.")
		case r.Status == http.StatusNotFound && (r.Path == "/" || r.Stripped || r.Served):
			f.Remedy = finding.Run("Check that the program has these pages, and that no mount hides its files; %s shows its output.", logs)
		case r.Status == http.StatusNotFound:
			f.Sentence += fmt.Sprintf("; they get the path unchanged, with %s at its start", r.Path)
			f.Remedy = finding.Run("See with %s which pages are asked for, and check that the program has them. "+
				"If it has them at /, set `stripPath: true` for the route with `peer edit "+r.Site.String()+"`.", logs)
		}
		if ports := amongPorts(directory, r.Pod); ports != "" && (r.Status == http.StatusBadRequest || r.Status == http.StatusNotFound) {
			f.Sentence += ports
			f.Remedy.Text += " If the port is wrong, correct it in the site, or in the target of its service."
		}

		if r.Persistent && r.Status != http.StatusUnauthorized {
			f.Figures[finding.FigureDoubt] = "true"
		}
		wantsLogin := r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden
		noFrontPage := r.Status == http.StatusNotFound && r.Path == "/" // a monitor gets that from many an API
		if r.Persistent && !wantsLogin && !noFrontPage {
			f.Severity = finding.Warning
		}
		if r.Sudden {
			f = sudden(f, r)
		}
		found = append(found, observe.ForDoctor(f))

		if explained {
			declining = slices.DeleteFunc(declining, same)
		}
	}

	for _, r := range declining {
		found = append(found, observe.ForDoctor(declined(r, directory)))
	}
	for _, r := range report.Defective {
		found = append(found, observe.ForDoctor(defective(r, directory)))
	}
	return found
}

// sudden turns the finding of a route that has served until lately into evidence for `why`.
func sudden(f finding.Finding, r site.RejectingRoute) finding.Finding {
	f.Severity, f.Figures[finding.FigureEvidence] = finding.Notice, "true"
	f.Sentence += "; they served requests less than 5 minutes ago"
	if r.Regressed || r.Status != http.StatusUnauthorized { // a stale client or a scanner gets 401 from a healthy site
		f.Figures[finding.FigureDoubt] = "true"
	}
	return f
}

// defective describes a route whose answers visitors can't use. That may hold for a single page, so it is a notice.
func defective(r site.DefectiveRoute, directory *service.Directory) finding.Finding {
	pod, logs := podAt(directory, r.Pod)
	f := finding.Finding{
		Object: r.Site, Code: sitekind.AnswersIncomplete, Severity: finding.Notice,
		Figures:  map[string]string{"path": r.Path, "defect": string(r.Defect), finding.FigureDoubt: "true"},
		Sentence: fmt.Sprintf("%s keeps breaking off its answers for %s before their end", pod, r.Path),
		Remedy:   finding.Run("See with %s whether the program fails while it answers. If not, check its Content-Length.", logs),
	}

	switch r.Defect {
	case site.DefectOverlong:
		f.Sentence = fmt.Sprintf("%s keeps sending answers for %s that exceed their Content-Length, so visitors miss their end", pod, r.Path)
		f.Remedy = finding.Advise("Make the program count the bytes that it sends, and not characters, or leave that header out.")
	case site.DefectRedirect:
		f.Code = sitekind.RedirectInternal
		f.Sentence = fmt.Sprintf("%s redirects visitors of %s to its own port %d, and not to the site", pod, r.Path, r.Pod.Port())
		f.Remedy = finding.Advise("Give the program its public URL, or make its redirects relative, as with `absolute_redirect off` in nginx.")
	}
	return f
}

// declined describes a route that throttles requests, or accepts no WebSocket. One visitor can cause either, so it is a notice.
func declined(r site.DecliningRoute, directory *service.Directory) finding.Finding {
	_, logs := podAt(directory, r.Pod)
	f := finding.Finding{
		Object: r.Site, Code: sitekind.UpgradesFail, Severity: finding.Notice,
		Figures:  map[string]string{"path": r.Path, "status": strconv.Itoa(r.Status), finding.FigureDoubt: "true"},
		Sentence: fmt.Sprintf("its pods decline WebSockets for %s: they answer %d %s, and not 101", r.Path, r.Status, http.StatusText(r.Status)),
		Remedy: finding.Run("A proxy in the pods must use HTTP/1.1, and pass on the headers Upgrade and Connection. "+
			"Without one, see with %s whether the program serves WebSockets at that path.", logs),
	}

	switch {
	case r.Status == http.StatusTooManyRequests:
		f.Code = sitekind.RequestsThrottled
		f.Sentence = fmt.Sprintf("its pods answer most recent requests for %s with 429 Too Many Requests", r.Path)
		f.Remedy = finding.Run("If the program's rate limit is by address, it takes all visitors for one: make it read X-Forwarded-For. "+
			"Otherwise raise the limit, or see with %s who exceeds it.", "peer logs "+r.Site.String())
	case r.HTTP2:
		f.Remedy = finding.Run("There are no upgrades in HTTP/2. Give the WebSocket's path a route with protocol http1, with %s.",
			"peer edit "+r.Site.String())
	}
	return f
}

// Refusals reports the routes that admit none of their visitors. Those may all be strangers, so the findings are notices.
func Refusals(report site.Report) (found []*apiv1.Finding) {
	for _, r := range report.Refusing {
		found = append(found, observe.ForDoctor(finding.Finding{
			Object: r.Site, Code: sitekind.VisitorsRefused, Severity: finding.Notice,
			Figures:  map[string]string{"path": r.Path, "visitor": r.Visitor.String()},
			Sentence: fmt.Sprintf("it has refused all recent requests for %s, because `allow` lacks their addresses, such as %s", r.Path, r.Visitor),
			Remedy: finding.Run("If they should get in, add their range with %s. If that address is a proxy's, add it to `trustedProxies`.",
				"peer edit "+r.Site.String()),
		}))
	}
	return found
}

// Denials reports the routes whose authentication admits no visitor. Strangers cause that all the time, so only `why` shows it.
func Denials(report site.Report, self string) (found []*apiv1.Finding) {
	for _, r := range report.Denying {
		f := finding.Finding{
			Object: r.Site, Code: sitekind.LoginsFail, Severity: finding.Notice,
			Figures: map[string]string{finding.FigureEvidence: finding.ForWhy, "path": r.Path, "status": strconv.Itoa(r.Status)},
			Sentence: fmt.Sprintf("its authentication has admitted no recent request for %s on %s; the last one got %d %s",
				r.Path, self, r.Status, http.StatusText(r.Status)),
			Remedy: finding.Advise("If they should get in, check the users and passwords in the secret of `auth.basic`."),
		}
		if r.Forward {
			f.Remedy = finding.Run("If they should get in, check the port and the path in `auth.forward` with %s, and that service's output.",
				"peer edit "+r.Site.String())
		}
		found = append(found, observe.ForDoctor(f))
	}
	return found
}

// RouteLimits reports the routes that end some requests at their own limits. That may be intended, so the findings are notices.
func RouteLimits(report site.Report) (found []*apiv1.Finding) {
	for _, r := range report.Limited {
		edit := "peer edit " + r.Site.String()
		f := finding.Finding{
			Object: r.Site, Code: sitekind.RequestsTooLarge, Severity: finding.Notice, Figures: map[string]string{"path": r.Path},
			Sentence: fmt.Sprintf("it keeps refusing requests for %s with 413, because their bodies exceed `maxBody` of %s",
				r.Path, api.FormatBytes(r.Limit)),
			Remedy: finding.Run("If they should pass, raise `maxBody` with %s.", edit),
		}
		if r.Status == http.StatusGatewayTimeout {
			f.Code, f.Figures[finding.FigureCause] = sitekind.RequestsTooSlow, finding.ExplainsTimeouts
			f.Sentence = fmt.Sprintf("it keeps ending requests for %s with 504, because its pods take longer than `timeout` of %s",
				r.Path, api.FormatDuration(time.Duration(r.Limit)))
			f.Remedy = finding.Run("Raise `timeout` with %s, or give the slow paths a route with a longer one.", edit)
		}
		found = append(found, observe.ForDoctor(f))
	}
	return found
}
