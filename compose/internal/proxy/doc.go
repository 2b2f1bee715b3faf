// Package proxy reads the settings of the Traefik or Caddy in a Compose project, and says which of their routes the public can reach.
//
// The settings come from a service's command, environment, ports and mounted files. If some of them can't be read, they may restrict
// anything, so no route is public.
//
// A route is also left out if its entry point is unpublished, bound to one address or only redirects; if TLS options may ask for a
// client certificate; or if a router with a higher priority gets its requests.
//
// A setting that keeps nobody out is carried over in a [Front], or has a stated reason why it can't matter to a site, or is lost. A site
// that would lose one is refused.
//
// Start reading at traefik.go for Traefik. For Caddy, caddy.go has the proxy's own settings, and blocks.go turns snippets and the
// handles of a wildcard into plain blocks.
package proxy
