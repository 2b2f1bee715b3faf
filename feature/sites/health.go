package sites

import (
	"net/http"
	"net/netip"
)

// healthPath is where a load balancer asks whether to send visitors to this machine. No site can choose it, since a check without a
// host concerns the sites of all namespaces.
const healthPath = "/.well-known/starling/health"

// isHealthCheck reports whether the machine answers a request itself. A site without a health check keeps the path at its host names.
func (t *table) isHealthCheck(host, path string) bool {
	if !t.checksHealth || path != healthPath {
		return false
	}

	s, known := t.site(host)
	_, notAddress := netip.ParseAddr(host)
	return !known || s.HealthCheck || host == "" || notAddress == nil || isIPv6(host)
}

// serveHealth answers a health check. The pods don't count: they are the same for all machines, and so is the error page.
func (h *handler) serveHealth(w http.ResponseWriter) {
	w.Header().Set("Cache-Control", "no-store")
	if h.outOfService.Load() {
		http.Error(w, "starling: this machine is drained or shuts down", http.StatusServiceUnavailable)
		return
	}
	http.Error(w, "ok", http.StatusOK)
}
