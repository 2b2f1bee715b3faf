package site

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/lifecycle"
)

// byServedHost lists the sites that are not deleted by the hosts whose requests they want.
var byServedHost = lifecycle.Index{Name: "served hosts", Terms: func(o *lifecycle.Object) []string {
	if o.Deleted {
		return nil
	}
	return served(o.Fields)
}}

// byWildcard lists sites by the wildcards that cover their hosts.
var byWildcard = lifecycle.Index{Name: "wildcards", Terms: func(o *lifecycle.Object) (terms []string) {
	for _, host := range o.Fields.Strings("spec.hosts") {
		terms = append(terms, wildcardOf(host))
	}
	return terms
}}

// byHost lists sites by their spec.hosts, in lower case.
var byHost = lifecycle.Index{Name: "hosts", Terms: func(o *lifecycle.Object) (terms []string) {
	for _, host := range o.Fields.Strings("spec.hosts") {
		terms = append(terms, strings.ToLower(host))
	}
	return terms
}}

// wildcardOf returns *.example.com for shop.example.com.
func wildcardOf(host string) string {
	_, domain, _ := strings.Cut(host, ".")
	return "*." + domain
}

// deriveTaken adds a field for each host whose requests another site gets: the first one by key.
func deriveTaken(o *lifecycle.Object, v lifecycle.Cluster, fields api.Fields) {
	for _, host := range served(o.Fields) {
		if sites := byServedHost.Find(v, table.Name, host); len(sites) > 0 && sites[0].Key.Compare(o.Key) < 0 {
			fields[api.Child("taken", host)] = api.Str(sites[0].Key.String())
		}
	}
}

// Takes reports whether a site that lists a host would get requests from one that lists theirs, which may be a wildcard.
func Takes(host, theirs string) bool {
	host = hostname.Canonical(host)
	theirs = hostname.Canonical(theirs)
	return host == theirs || wildcardOf(host) == theirs
}
