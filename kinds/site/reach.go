package site

import (
	"fmt"
	"net/netip"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pool"
	servicekind "starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// This file holds the two ways to reach a site other than by a machine's address: by its name, and at an address from a pool.

const (
	fieldInternal = "spec.internal"
	fieldPool     = "spec.pool"
	fieldExternal = groupOrder + ".external"
	nameTaken     = "NameTaken"
)

var nameDocs = []finding.Doc{
	{Code: nameTaken, Means: "A deployment or service has the name of an internal site, so pods that use the name bypass the site."},
}

// IsInternal reports whether a site serves only pods, which call it by its name.
func IsInternal(f api.Fields) bool { return f.Bool(fieldInternal) }

// Entry returns a site as a service that leads to the sites of the machine with an address. It is zero if the site needs none.
func Entry(o *lifecycle.Object, machine netip.Addr) service.Spec {
	if o.Deleted || (!IsInternal(o.Fields) && !o.Fields.Has(fieldPool)) {
		return service.Spec{}
	}

	s := service.Spec{Key: o.Key, ID: o.ID, Proxy: machine, Ports: []service.Port{
		{Name: "http", Protocol: netstack.ProtocolTCP, Port: 80}, {Name: "https", Protocol: netstack.ProtocolTCP, Port: 443},
	}}
	s.Pool, s.External = servicekind.PoolOf(o)
	return s
}

func reachRules(f api.Fields, add api.Report) {
	if err := api.CheckName(f.String(fieldPool)); f.Has(fieldPool) && err != nil {
		add(fieldPool, "%v", err)
	}
	if !IsInternal(f) {
		return
	}

	for _, path := range []string{
		"spec.hosts", fieldPool, fieldTrustedProxies, fieldHealthEnabled, fieldPassthrough, "spec.tls.secret", "spec.tls.acme.email",
	} {
		if f.Has(path) && f[path] != "false" {
			add(path, "an internal site is called by its name, with HTTP; remove this field, or internal")
		}
	}
}

func reachFindings(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	if !IsInternal(o.Fields) {
		if o.Fields.Has(fieldRecordsProvider) { // its records follow the machines, or its findings say why they don't
			return nil
		}
		return append(silentEntrances(s, o.Key), pool.Unanswered(s, o.Key, o.Fields.String(fieldPool))...)
	}

	other, taken := backendOf(s, o.Key.Namespace, o.Key.Name)
	if !taken {
		return nil
	}
	return []finding.Finding{{
		Code: nameTaken, Severity: finding.Critical,
		Sentence: fmt.Sprintf("no pod can call %s: its name leads to %s", o.Key, other.Key),
		Remedy:   finding.Advise("Give the site a name of its own, such as %s-mesh.", o.Key.Name),
	}}
}
