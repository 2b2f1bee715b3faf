package site

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/kinds/selector"
	servicekind "starling.dev/starling/kinds/service"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// describe implements [lifecycle.Explainer.Describe].
func describe(s *lifecycle.Scene, of lifecycle.Subject) []string {
	f, scheme := of.Object.Fields, "HTTP, without TLS"
	if Secret(of.Object.Key, f).Name != "" {
		scheme = "HTTPS"
	} else if f.Bool(fieldPassthrough) {
		scheme = "TLS, which its pods end"
	}
	clauses := []string{fmt.Sprintf("it serves %s by %s", finding.List(shownHosts(f)), scheme)}
	if _, addresses := servicekind.PoolOf(of.Object); len(addresses) > 0 {
		clauses[0] += fmt.Sprintf(", also at %v", addresses)
	}

	key := of.Object.Key
	if machines := selector.Of(s.Cluster, key.Namespace); IsInternal(f) {
		clauses[0] = fmt.Sprintf("pods call it at http://%s.%s/", key.Name, key.Namespace)
	} else if !machines.AllowsAll() {
		clauses = append(clauses, fmt.Sprintf("members serve it only if %s allows them", machines.Key))
	}

	if addresses := of.Object.Select(fieldPublished).Strings(fieldPublished); len(addresses) > 0 {
		clauses = append(clauses, "its DNS records lead to "+finding.List(addresses))
	}

	for _, r := range Routes(f) {
		var targets []string
		for _, name := range slices.Sorted(maps.Keys(r.Weights)) {
			target := name + ":" + r.Port
			if len(r.Weights) > 1 {
				target += fmt.Sprintf(" (%d%%)", r.Weights[name])
			}
			targets = append(targets, target)
		}
		clause := fmt.Sprintf("%s goes to %s", r.Path, finding.List(targets))
		if r.redirects() {
			clause = fmt.Sprintf("%s redirects to %s", r.Path, f.String(r.At+".to"))
		}
		if r.isExact(f) {
			clause = "exactly " + clause
		}
		options := Options(of.Object.Key, f, r)
		clauses = append(clauses, clause+admitted(options)+browserPolicies(options))
	}
	return clauses
}

// admitted returns a clause that says which visitors a route admits, or "" if it admits all.
func admitted(o *routing.Options) (clause string) {
	if !o.Guarded() {
		return ""
	}
	if len(o.Allow) > 0 {
		clause += fmt.Sprintf(" from %v", o.Allow)
	}
	if o.Basic != nil && o.Redirect == nil {
		clause += " for the users in secret " + o.Basic.Secret
	}
	if o.Forward != nil && o.Redirect == nil {
		var consents []string
		for _, to := range o.Forwards() {
			consents = append(consents, to.Service+" consents")
		}
		clause += " if " + strings.Join(consents, " and ")
	}
	return clause
}

// browserPolicies returns a clause with the headers of a route that make browsers keep or block its pages, or "".
func browserPolicies(o *routing.Options) (clause string) {
	const longest = 60
	if o == nil {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(o.ResponseHeaders)) {
		isPolicy := slices.Contains([]string{"cache-control", "content-security-policy", "x-frame-options"}, strings.ToLower(name))
		if value := o.ResponseHeaders[name]; isPolicy && value != "" {
			clause += ", with " + name
			if len(value) <= longest {
				clause += fmt.Sprintf(" %q", value)
			}
		}
	}
	return clause
}
