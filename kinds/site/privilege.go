package site

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/lifecycle"
)

// privilege implements [lifecycle.Admission.Privilege].
func privilege(d *lifecycle.Draft, r lifecycle.Edited) string {
	if why := exposurePrivilege(d, r); why != "" {
		return why
	}
	if r.Key.Kind != table.Name || r.After == nil {
		return ""
	}
	if trust := "spec.tls.acme.trust"; r.After.Has(trust) && r.After[trust] != r.Before[trust] {
		return fmt.Sprintf("%s reads the file %s of the machines", r.Key, r.After.String(trust))
	}
	if r.After.Bool(fieldDefault) && !r.Before.Bool(fieldDefault) {
		return fmt.Sprintf("%s sets tls.default, so its certificate answers for the unknown hosts of all namespaces", r.Key)
	}
	if why := dnsPrivilege(r); why != "" {
		return why
	}

	for _, at := range places(r.After) {
		for _, text := range asked(r.After, at+".auth") {
			if to := forwardOf(r.Key, text); to.Namespace != r.Key.Namespace && !slices.Contains(asked(r.Before, at+".auth"), text) {
				return fmt.Sprintf("%s sends requests to namespace %s", r.Key, to.Namespace)
			}
		}
	}

	for _, host := range r.After.Strings("spec.hosts") {
		if slices.Contains(r.Before.Strings("spec.hosts"), host) {
			continue
		}
		name := strings.ToLower(host)
		for _, other := range byHost.FindAny(d.Cluster, table.Name, name, wildcardOf(name)) {
			if !other.Deleted && other.Key.Namespace != r.Key.Namespace {
				return fmt.Sprintf("%s needs another host than %s, which belongs to namespace %s", r.Key, hostname.Both(host), other.Key.Namespace)
			}
		}
	}
	return ""
}
