package site

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/selector"
	servicekind "starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
)

// The codes of the findings that machines observe.
const (
	CertificateExpired  = "CertificateExpired"
	CertificateExpiring = "CertificateExpiring"
	CertificateWrong    = "CertificateWrong"
	RequestsThrottled   = "RequestsThrottled"
	SitesNotServed      = "SitesNotServed"
	UpgradesFail        = "UpgradesFail"
)

const (
	entranceSilent = "EntranceSilent"
	routeDown      = "RouteDown"
	routeShadowed  = "RouteShadowed"
)

// All is the object of a finding that concerns every site.
func All() api.Key { return api.Key{Kind: table.Name} }

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: slices.Concat(finding.OfRules(table.Name), []finding.Doc{
			hostNotValidatedDoc, recordLeftDoc, errorPageDoc, maintenanceDoc,
			{Code: entranceSilent, Means: "A machine is silent, so visitors whose DNS leads there get no answer."},
			{Code: hostElsewhere, Means: "Another site lists a host that this one covers only by a wildcard, so that site gets the requests."},
			{Code: routeDown, Means: "No pod behind a route is ready. It is critical if that holds for all routes."},
			{Code: routeShadowed, Means: "A route has the path of an earlier one, or of the site itself, so it gets no requests."},
		}, retiredDocs, needDocs, nameDocs, unusedDocs, recordDocs),
		Findings: findings, Affects: failingInFront, Supports: backends, Cause: cause, Describe: describe, Phase: phase,
		Observed: true, Everywhere: true,
	}
}

// backendOf returns the service or deployment with a name.
func backendOf(s *lifecycle.Scene, namespace, name string) (service.Spec, bool) {
	if o, ok := s.Cluster.Object(api.Key{Kind: "Service", Namespace: namespace, Name: name}); ok && !o.Deleted {
		return backend.Entry(s, o, servicekind.Entry), true
	}
	if o, ok := s.Cluster.Object(api.Key{Kind: "Deployment", Namespace: namespace, Name: name}); ok && !o.Deleted {
		return backend.Entry(s, o, deployment.Entry), true
	}
	return service.Spec{}, false
}

func backends(s *lifecycle.Scene, of lifecycle.Subject) []lifecycle.Support {
	var keys []api.Key
	for _, e := range ends(of.Object.Fields) {
		if spec, ok := backendOf(s, of.Object.Key.Namespace, e.name); ok && !slices.Contains(keys, spec.Key) {
			keys = append(keys, spec.Key)
		}
	}
	return []lifecycle.Support{{Keys: keys, Vital: true}}
}

func findings(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	key, down := of.Object.Key, 0
	all := ends(of.Object.Fields)
	for _, e := range all {
		spec, ok := backendOf(s, key.Namespace, e.name)
		if !ok {
			continue // the step routes says so
		}

		pods := backend.Of(s, spec)
		serving := pods.Serving(s)
		if len(serving) > 0 {
			if !IsInternal(of.Object.Fields) { // its callers have Allows of their own
				list = append(list, hidden(s, key, spec, e.port, serving)...)
			}
			continue
		}
		down++
		list = append(list, finding.Finding{
			Code: routeDown, Severity: finding.Warning, Because: spec.Key, Figures: map[string]string{"to": spec.Key.String()},
			Sentence: fmt.Sprintf("%s has no ready pod for its requests to %s%s", key, e.name, pods.LastResort(s)),
			Effect:   fmt.Sprintf("requests to %s fail", key), ServerDown: true,
		})
	}
	if down == len(all) {
		for i := range list {
			list[i].Severity = finding.Critical
		}
	}
	list = duringMaintenance(s.Cluster, of.Object, append(list, unmetNeeds(s, of.Object)...))
	list = slices.Concat(list, missingErrorPage(s, of.Object), recordFindings(s, of.Object))
	list = slices.Concat(list, orderFindings(of.Object), literalPaths(key, of.Object.Fields), withoutShare(of.Object))
	return slices.Concat(list, takenHosts(s, of.Object), shadowedRoutes(of.Object), reachFindings(s, of.Object))
}

// hidden reports a route whose pods only the site of their own machine can reach.
func hidden(s *lifecycle.Scene, site api.Key, spec service.Spec, port string, pods backend.Pods) []finding.Finding {
	ports := service.Service{Spec: spec}.ForSite(port).Ports
	i := slices.IndexFunc(ports, func(p service.Port) bool { return p.Is(port) })
	p, ok := s.See(pods[0].Key)
	if i < 0 || !ok || len(s.Cluster.Objects("Machine")) < 2 {
		return nil
	}

	spec.Ports = ports
	number := spec.Endpoint(pod.Entry(p.Object, p.Graph)).Ports[i]
	by := allow.Hides(s, p.Object, number)
	if by == "" {
		return nil
	}
	return []finding.Finding{{
		Code: allow.NotAllowed, Severity: finding.Warning, Remedy: allow.Admit(number), Explains: finding.Refused | finding.Unreachable,
		Sentence: fmt.Sprintf("%s reaches the pods of %s only on their own machines; no Allow admits its requests (the namespace has %s)",
			site, spec.Key, by),
	}}
}

// shadowedRoutes reports the routes that get no requests, because an earlier one has their path.
func shadowedRoutes(o *lifecycle.Object) (list []finding.Finding) {
	routes := slices.DeleteFunc(Routes(o.Fields), func(r Route) bool { return r.isExact(o.Fields) })
	for i, r := range routes {
		if first := slices.IndexFunc(routes, func(other Route) bool { return other.Path == r.Path }); first < i {
			list = append(list, finding.Finding{
				Code: routeShadowed, Severity: finding.Warning,
				Sentence: fmt.Sprintf("%s: %s gets no requests, since those for %s go to %s.to", o.Key, r.At, r.Path, routes[first].At),
				Remedy:   finding.Run("Change "+routes[first].At+".to instead, or give the route another path, with %s.", "peer edit "+o.Key.String()),
			})
		}
	}
	return list
}

// takenHosts reports the hosts that a site's wildcard covers, but that another site lists by name.
func takenHosts(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	own := o.Fields.Strings("spec.hosts")
	if !slices.ContainsFunc(own, func(host string) bool { return strings.HasPrefix(host, "*.") }) {
		return nil
	}

	for _, other := range byWildcard.FindAny(s.Cluster, table.Name, own...) {
		for _, host := range other.Fields.Strings("spec.hosts") {
			label, domain, _ := strings.Cut(host, ".")
			if other.Key == o.Key || other.Deleted || label == "*" || !slices.Contains(own, "*."+domain) {
				continue
			}
			list = append(list, finding.Finding{
				Code: hostElsewhere, Severity: finding.Notice,
				Sentence: fmt.Sprintf("requests for %s go to %s, which lists that host, and not to %s", host, other.Key, o.Key),
			})
		}
	}
	return list
}

// hostElsewhere is the code of the findings of takenHosts.
const hostElsewhere = "HostElsewhere"

// servedBy reports whether a machine serves a site. A member does only if it may have the site's certificate.
func servedBy(s *lifecycle.Scene, site api.Key, machine string) bool {
	return selector.Of(s.Cluster, site.Namespace).SharesSecrets(s.Cluster, machine)
}

func silentEntrances(s *lifecycle.Scene, site api.Key) (list []finding.Finding) {
	for _, o := range s.Cluster.Objects("Machine") {
		if m := s.Cluster.Member(o.Key.Name); !m.Alive && servedBy(s, site, o.Key.Name) {
			list = append(list, finding.Finding{
				Code: entranceSilent, Severity: finding.Notice, Machine: o.Key.Name, Since: m.Since,
				Sentence: fmt.Sprintf("%s is silent, so visitors of %s whose DNS leads there may get no answer", o.Key.Name, site),
				Remedy:   finding.Advise("Bring %s back, or remove its address from the DNS of the site's hosts.", o.Key.Name),
			})
		}
	}
	return list
}

func cause(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) finding.Finding {
	o := of.Object
	if step.Step == stepCertificate {
		return orderCause(o, f)
	}
	if step.Code == api.ValueMissing {
		f.Because = secret.Key(o.Key.Namespace, o.Fields.String("spec.tls.secret"))
		f.Remedy = finding.Run("Correct spec.tls.secret, or pass the certificate and its key to %s.",
			fmt.Sprintf("peer secret set %s pem", f.Because))
	}
	if step.Code != api.ServiceMissing {
		return servicekind.WithHolders(s, o, f)
	}

	if MaintenanceOf(s.Cluster, o) != nil {
		f.Severity, f.Intended = finding.Notice, true
	}
	for _, e := range ends(o.Fields) {
		if !o.Derived.Has(e.field()) {
			continue
		}
		if found := o.Derived.Strings(e.field()); len(found) > 0 {
			f.Remedy = finding.Advise("Name an existing port in the site's to, or add port %s to %s.", e.port, found[0])
		} else {
			f.Because = api.Key{Kind: "Deployment", Namespace: o.Key.Namespace, Name: e.name}
			f.Sentence += choices(s, o.Key.Namespace)
			f.Remedy.Text += " A site leads only to its own namespace."
		}
		break
	}
	return f
}

// choices returns a clause that names the deployments and services to which a site can lead, or "".
func choices(s *lifecycle.Scene, namespace string) string {
	type memoKey string
	names := s.Memo(memoKey(namespace), func() any { return backendNames(s, namespace) }).([]string)
	if len(names) == 0 {
		return ""
	}
	return "; its own namespace has " + finding.List(names)
}

func backendNames(s *lifecycle.Scene, namespace string) (names []string) {
	listed := map[string]bool{}
	for _, o := range slices.Concat(s.In("Deployment", namespace), s.In("Service", namespace)) {
		if !listed[o.Key.Name] {
			listed[o.Key.Name] = true
			names = append(names, o.Key.Name)
		}
	}
	return names
}
