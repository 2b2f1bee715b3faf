package traffic

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var protocolWrong = rules.Rule[Site]{
	Kind: "Site", Code: site.ProtocolWrong,
	Means: "Ready pods of a route accept 5 connections, and have never answered in the route's protocol. `why` of the site tries one" +
		" TLS handshake with a pod that does so, or that closes connections.",
	Judge: func(s Site) []finding.Finding {
		return s.failing(func(r Route, v Verdict) (string, finding.Remedy) {
			port := v.Pods[0].At.Port()
			switch {
			case r.TLS:
				return fmt.Sprintf("the TLS handshake with port %d fails", port),
					finding.Run("Correct the route's port, https.name or https.trust with %s.", r.edit())
			case r.HTTP2:
				return fmt.Sprintf("port %d does not answer in HTTP/2", port),
					finding.Run("Set the route's protocol to http1 with %s, or make the program serve HTTP/2 without TLS.", r.edit())
			}
			return fmt.Sprintf("port %d does not answer in HTTP/1", port),
				finding.Run("With %s, name a port with HTTP, or set https.enabled for TLS, or protocol http2 for gRPC.", r.edit())
		}, traffic.Protocol)
	},
}
