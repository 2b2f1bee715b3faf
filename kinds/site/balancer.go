package site

import (
	"time"

	"starling.dev/starling/api"
)

// Paths of the options for a load balancer in front of the machines.
const (
	fieldProxyProtocol = "spec.proxyProtocol"
	groupHealthCheck   = "spec.healthCheck"
	fieldHealthEnabled = groupHealthCheck + ".enabled"
	fieldHealthDelay   = groupHealthCheck + ".shutdownDelay"
)

var balancerFields = []api.Field{
	{Path: fieldProxyProtocol, Type: api.TypeBool,
		Doc: "Whether connections from trustedProxies may begin with a header of the PROXY protocol, version 1 or 2, which names the " +
			"visitor. A request counts as HTTPS if the header says that the sender has ended TLS. " +
			"On a connection with a header, X-Forwarded-* is believed only if the header names one of " +
			"trustedProxies, such as a CDN in front of the balancer. A site refuses a connection with a header unless it has this field " +
			"and trusts the sender. At its limits on connections and requests, a machine takes from the sender that has most, and " +
			"there from the visitor that has most."},
	{Path: fieldHealthEnabled, Type: api.TypeBool,
		Doc: "Whether each machine answers /.well-known/starling/health itself: with 200, or with 503 while it is drained or shuts " +
			"down. That applies to the site's hosts, and to requests with an IP address or nothing as their host. The answer does " +
			"not depend on the pods, and no other option applies to it."},
	{Path: fieldHealthDelay, Type: api.TypeDuration,
		Doc: "How long a machine that shuts down keeps serving after its health check began to fail, from 1s to 1m. By default 15s. " +
			"The longest delay of all sites applies, within the time limit of the shutdown."},
}

var healthCheckGroup = api.Group{
	Path: groupHealthCheck, Form: "write healthCheck: {enabled: true}", Doc: "A health check for a load balancer in front of the machines.",
}

func balancerRules(f api.Fields, add api.Report) {
	if f.Bool(fieldProxyProtocol) && !f.Has(fieldTrustedProxies) {
		add(fieldProxyProtocol, "no sender may name a visitor; list the balancer's addresses, as in trustedProxies: [10.0.0.0/24]")
	}
	if f.Bool(fieldPassthrough) && f.Has(fieldTrustedProxies) && !f.Bool(fieldProxyProtocol) {
		add(fieldTrustedProxies, "with tls.passthrough, the site can't read requests; remove trustedProxies, or set proxyProtocol: true")
	}

	if f.Has(fieldHealthDelay) && !f.Bool(fieldHealthEnabled) {
		add(fieldHealthDelay, "the health check is off; add enabled: true")
	}
	add.DurationRange(f, fieldHealthDelay, time.Second, time.Minute)
}
