package site

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
)

// This file explains the routes that admit nobody, because their options lack a secret or a service.

// Codes of such findings. Machines observe PasswordUnusable, since only they have the values of secrets.
const (
	PasswordUnusable = "PasswordUnusable"
	authDown         = "AuthDown"
	trustMissing     = "TrustMissing"
)

// ValueCA names the value of a secret with the certificate that verifies those of pods.
const ValueCA = "ca"

var needDocs = []finding.Doc{
	{Code: authDown, Means: "The secret or the service that authenticates a route's visitors is missing or not ready, so all get 503. " +
		"Or it has failed 5 requests with 500 or more, and the route has served none for 30 seconds."},
	{Code: trustMissing, Means: "The certificate that verifies a route's pods is missing, so all requests get 502."},
}

// unmetNeeds returns the findings of a site's options. They are critical if they concern every route.
func unmetNeeds(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	routes, down := Routes(o.Fields), 0
	for _, r := range routes {
		f, unmet := unmetNeed(s, o, r)
		if !unmet {
			continue
		}

		down++
		if !slices.ContainsFunc(list, func(other finding.Finding) bool { return other.Sentence == f.Sentence }) {
			f.Severity, f.Effect = finding.Warning, fmt.Sprintf("requests to %s fail", o.Key)
			list = append(list, f)
		}
	}
	if down == len(routes) {
		for i := range list {
			list[i].Severity = finding.Critical
		}
	}
	return list
}

func unmetNeed(s *lifecycle.Scene, o *lifecycle.Object, r Route) (f finding.Finding, unmet bool) {
	values := func(key api.Key) []string {
		if found, ok := s.Cluster.Object(key); ok && !found.Deleted {
			return found.Fields.Keys(secret.Values)
		}
		return nil
	}

	trust := secret.Key(o.Key.Namespace, o.Fields.String(r.At+".https.trust"))
	if trust.Name != "" && !slices.Contains(values(trust), ValueCA) {
		return finding.Finding{
			Code: trustMissing, Sentence: fmt.Sprintf("%s can't verify its pods: the value %s of %s does not exist", o.Key, ValueCA, trust),
			Remedy: finding.Run("Pass the certificate of their authority to %s.", fmt.Sprintf("peer secret set %s %s", trust, ValueCA)),
		}, true
	}

	options := Options(o.Key, o.Fields, r)
	if options == nil || options.Redirect != nil {
		return f, false
	}
	if options.Basic != nil {
		if users := secret.Key(o.Key.Namespace, options.Basic.Secret); len(values(users)) == 0 {
			return finding.Finding{
				Code: authDown, Sentence: fmt.Sprintf("%s admits nobody: its users are the values of %s, and there are none", o.Key, users),
				Remedy: finding.Run("Pass each user's password to %s.", fmt.Sprintf("peer secret set %s USER", users)),
			}, true
		}
	}
	for _, to := range options.Forwards() {
		if f, down := forwardDown(s, o.Key, to.Namespace, end{to.Service, to.Port}); down {
			return f, true
		}
	}
	return f, false
}

func forwardDown(s *lifecycle.Scene, site api.Key, namespace string, to end) (f finding.Finding, down bool) {
	f = finding.Finding{Code: authDown, Remedy: finding.Run("Correct auth.forward with %s.", "peer edit "+site.String())}
	lead := fmt.Sprintf("%s admits nobody: it asks %s:%s about each request, ", site, to.name, to.port)

	spec, exists := backendOf(s, namespace, to.name)
	ports := service.Service{Spec: spec}.ForSite(to.port).Ports
	switch {
	case !exists:
		f.Sentence = lead + "but namespace " + namespace + " has no deployment or service of this name"
	case !slices.ContainsFunc(ports, func(p service.Port) bool { return p.Is(to.port) }):
		f.Sentence = lead + "but " + spec.Key.String() + " has no such port"
	case len(backend.Of(s, spec).Serving(s)) == 0:
		f.Sentence, f.Because, f.Remedy = lead+"which has no ready pod", spec.Key, finding.Remedy{}
	default:
		return f, false
	}
	return f, true
}

// uses implements [lifecycle.Kind.Uses].
func uses(f api.Fields, source api.Key, changed func(string) bool) (effects []string) {
	names := func(path string) bool { return f.Has(path) && source == secret.Key(source.Namespace, f.String(path)) }
	if names("spec.tls.secret") && changed("pem") {
		effects = append(effects, "new connections get the new certificate")
	}
	if names(fieldDNSSecret) || names(fieldEABSecret) {
		effects = append(effects, "the next order of its certificate uses the new values")
	}
	if names(fieldRecordsSecret) {
		effects = append(effects, "the next check of its DNS records uses the new values")
	}
	if slices.ContainsFunc(places(f), func(at string) bool { return names(at + ".auth.basic") }) {
		effects = append(effects, "the next requests need the new passwords")
	}
	if slices.ContainsFunc(places(f), func(at string) bool { return names(at + ".https.trust") }) && changed(ValueCA) {
		effects = append(effects, "the next requests verify their pods with the new certificate")
	}
	if f.Has(fieldPageConfig) && source == ErrorPageOf(source.Namespace, f).Config {
		effects = append(effects, "its next failures show the new error page")
	}
	return effects
}

// sources implements [lifecycle.Kind.Sources]. It must cover the fields that uses reads.
func sources(namespace string, f api.Fields) (keys []api.Key) {
	paths := []string{"spec.tls.secret", fieldDNSSecret, fieldEABSecret, fieldRecordsSecret}
	for _, at := range places(f) {
		paths = append(paths, at+".auth.basic", at+".https.trust")
	}

	for _, path := range paths {
		if f.Has(path) {
			keys = append(keys, secret.Key(namespace, f.String(path)))
		}
	}
	if f.Has(fieldPageConfig) {
		keys = append(keys, ErrorPageOf(namespace, f).Config)
	}
	return keys
}
