package checks

import (
	"fmt"
	"net/http"
	"net/netip"
	"strconv"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/internal/machine/observe"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

// Rejections reports the routes whose pods answer, but serve nothing. Scanners cause that on a healthy site without other visitors,
// so most such findings are notices. speaksTLS tries a handshake with a pod.
func Rejections(report site.Report, directory *service.Directory, speaksTLS func(netip.AddrPort) bool) (found []*apiv1.Finding) {
	for _, r := range report.Rejecting {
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
		case r.Status == http.StatusBadRequest && speaksTLS(r.Pod):
			f.Sentence += fmt.Sprintf("; their port %d expects TLS, and a site sends plain HTTP", r.Pod.Port())
			f.Remedy = finding.Run("Let the program serve plain HTTP, and name that port with %s.", "peer edit "+r.Site.String())
		case r.Status == http.StatusRequestEntityTooLarge:
			f.Remedy = finding.Advise("The program sends these answers itself. Raise its limit for the size of a request.")
		case r.Status == http.StatusNotFound && r.Path == "/":
			f.Remedy = finding.Run("Check that the program has these pages, and that no mount hides its files; %s shows its output.", logs)
		case r.Status == http.StatusNotFound:
			f.Sentence += fmt.Sprintf("; they get the path unchanged, with %s at its start", r.Path)
			f.Remedy = finding.Advise("A site strips no prefix. Make the program serve its pages below %s, or give it a host of its own.", r.Path)
		}

		wantsLogin := r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden
		noFrontPage := r.Status == http.StatusNotFound && r.Path == "/" // a monitor gets that from many an API
		if r.Persistent && !wantsLogin && !noFrontPage {
			f.Severity = finding.Warning
		}
		found = append(found, observe.ForDoctor(f))
	}
	return found
}
