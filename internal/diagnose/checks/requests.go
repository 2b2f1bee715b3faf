package checks

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

// Requests reports the routes whose pods fail the requests that the machine self passes to them. A finding is critical if nearly all
// requests fail on every route of its site. speaksTLS tries a handshake with a pod.
func Requests(
	sites []site.Site, report site.Report, directory *service.Directory, self string, speaksTLS func(netip.AddrPort) bool,
) (found []*apiv1.Finding) {
	for _, s := range sites {
		var list []finding.Finding
		down := 0
		for _, r := range s.Routes {
			i := slices.IndexFunc(report.Failing, func(f site.FailingRoute) bool { return f.Site == s.Key && f.Path == r.Path })
			if i < 0 {
				continue
			}
			failing := report.Failing[i]
			f := routeFinding(r, failing, directory, self)
			mayWantTLS := !r.PodTLS.On && (failing.Cause == site.CauseClosed || failing.Cause == site.CauseProtocol)
			if mayWantTLS && speaksTLS(failing.Pods[0]) {
				f = expectingTLS(f, failing.Pods[0])
			}
			list = append(list, f)
			if isOutage(failing) {
				down++
			}
		}

		for _, f := range list {
			if down == len(s.Routes) {
				f.Severity = finding.Critical
			}
			found = append(found, observe.ForDoctor(f))
		}
	}
	return found
}

// manyFailures is how many failures it takes to tell a route that is down from one page that is slow or broken: nine in ten of 20.
const manyFailures = 18

// isOutage reports whether a route is down for all visitors. Pods that this machine can't reach may serve through other machines, and
// visitors may give up each long poll.
func isOutage(f site.FailingRoute) bool {
	perPage := f.Cause == site.CauseTimeout || f.Cause == site.CauseServerError
	return f.Down() && f.Cause != site.CauseUnreachable && f.Cause != site.CauseAbandoned && (!perPage || f.Failed >= manyFailures)
}

// routeFinding describes a failing route. The sentence has no counts, because each change of it is sent to all machines.
func routeFinding(r site.Route, failing site.FailingRoute, directory *service.Directory, self string) finding.Finding {
	f := finding.Finding{Object: failing.Site, Severity: finding.Warning, Figures: map[string]string{
		"path": r.Path, finding.FigureCause: string(failing.Cause),
		"requests": strconv.Itoa(failing.Requests), "failed": strconv.Itoa(failing.Failed),
		"pods": strconv.Itoa(failing.Ready), "failingPods": strconv.Itoa(len(failing.Pods)),
	}}

	pod, logs := podAt(directory, failing.Pods[0])
	who := "some of its pods"
	switch {
	case len(failing.Pods) == 1:
		who, f.Figures["pod"] = pod, pod
	case failing.Down():
		who = "its pods"
	}

	var reason string
	switch port := failing.Pods[0].Port(); failing.Cause {
	case site.CauseTimeout:
		f.Code, reason = sitekind.RequestsTimeOut, fmt.Sprintf("no answer begins within the timeout of %s", r.Timeout)
		f.Figures["timeout"] = r.Timeout.String()
		f.Remedy = finding.Run("See with %s whether the program hangs, and restart it if so. "+
			"If it is slow, raise spec.timeout of the site, or the timeout of its route.", logs)
	case site.CauseAbandoned:
		f.Code, reason = sitekind.RequestsTimeOut, "the program hangs or is slow, and nearly every visitor gives up before an answer begins"
		f.Remedy = finding.Run("Look for the cause with %s, or restart it. A liveness probe with http restarts a program that hangs.", logs)
	case site.CauseProtocol:
		f.Code = sitekind.ProtocolWrong
		reason, f.Remedy = wrongProtocol(r, port, "peer edit "+failing.Site.String())
	case site.CauseServerError:
		f.Code, reason = sitekind.ServerErrors, "nearly every answer has a status of 500 or more"
		f.Remedy = finding.Run("The program sends these errors itself. Look for their cause with %s.", logs)
	case site.CauseRefused:
		f.Code, reason = sitekind.ConnectionsFail, fmt.Sprintf("connections to port %d are refused", port)
		f.Remedy = finding.Run("See with %s on which address and port the program listens, and check the site's port.", logs)
	case site.CauseUnreachable:
		f.Code, reason = sitekind.ConnectionsFail, fmt.Sprintf("%s can't connect to port %d", self, port)
		machines := self
		if o := owners(directory)(failing.Pods[0].Addr()); o.Pod != nil && o.Pod.Machine != self {
			machines, f.Figures["podMachine"] = o.Pod.Machine+", where the pod runs, and on "+self, o.Pod.Machine
			f.Figures[finding.FigureUnreached] = o.Pod.Machine
		}
		f.Remedy = finding.Run("Packets are lost on the way. Run %s on "+machines+".", "peer doctor")
	default:
		f.Code, reason = sitekind.ConnectionsFail, fmt.Sprintf("connections to port %d are closed without an answer", port)
		f.Remedy = finding.Run("See with %s whether the program crashes, ends its workers, or serves no HTTP on that port.", logs)
	}
	if failing.Cause == site.CauseServerError || failing.Cause == site.CauseUnreachable || failing.Cause == site.CauseClosed {
		f.Figures[finding.FigureVague], f.Figures[finding.FigureBehind] = "true", backendNames(r)
	}
	f.Sentence = fmt.Sprintf("requests for %s fail at %s: %s", r.Path, who, reason)
	if failing.Cause == site.CauseRefused || failing.Cause == site.CauseClosed || failing.Cause == site.CauseProtocol {
		f.Sentence += amongPorts(directory, failing.Pods[0])
	}
	return f
}

// expectingTLS completes the finding of a site that sends plain HTTP to a port that speaks TLS.
func expectingTLS(f finding.Finding, at netip.AddrPort) finding.Finding {
	delete(f.Figures, finding.FigureVague)
	f.Sentence += fmt.Sprintf("; port %d expects TLS, and the site sends plain HTTP", at.Port())
	f.Remedy = finding.Run("Set `https: {enabled: true}` for the route with %s, or name a port with plain HTTP.",
		"peer edit "+f.Object.String())
	return f
}

// backendNames returns the names of the services that get a route's requests, separated by spaces.
func backendNames(r site.Route) string {
	var names []string
	for _, b := range r.Backends {
		if b.Weight > 0 {
			names = append(names, b.Service)
		}
	}
	return strings.Join(names, " ")
}

func wrongProtocol(r site.Route, port uint16, edit string) (reason string, remedy finding.Remedy) {
	if r.PodTLS.On {
		return fmt.Sprintf("the route has https, but port %d does not speak TLS, or https.name and https.trust refuse its certificate", port),
			finding.Run("Correct the route's https or its port with %s.", edit)
	}
	if r.HTTP2 {
		return fmt.Sprintf("the route has protocol http2, but port %d does not answer in HTTP/2", port),
			finding.Run("Set the route's protocol to http1 with %s, or make the program serve HTTP/2 without TLS.", edit)
	}
	return fmt.Sprintf("the route has protocol http1, but port %d does not answer in HTTP/1", port),
		finding.Run("With %s, name a port that serves HTTP, or set the route's https.enabled for TLS, or its protocol to http2 for gRPC.", edit)
}

// podAt returns the name of the pod at an address, and the command that shows its output.
func podAt(directory *service.Directory, at netip.AddrPort) (name, logs string) {
	if o := owners(directory)(at.Addr()); o.Pod != nil {
		return o.Pod.Key.String(), "peer logs " + o.Pod.Key.String()
	}
	return "the pod at " + at.Addr().String(), "peer logs"
}

// amongPorts returns a clause that names the port of a pod which gets the requests, or "" if the pod has no other.
func amongPorts(directory *service.Directory, at netip.AddrPort) string {
	o := owners(directory)(at.Addr())
	if o.Pod == nil {
		return ""
	}

	used, others := strconv.Itoa(int(at.Port())), []string(nil)
	for _, name := range slices.Sorted(maps.Keys(o.Pod.Ports)) {
		if text := fmt.Sprintf("%s (%d)", name, o.Pod.Ports[name]); o.Pod.Ports[name] == at.Port() {
			used = text
		} else {
			others = append(others, text)
		}
	}
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf("; the requests go to port %s, and not to %s", used, finding.List(others))
}
