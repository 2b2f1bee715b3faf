package sites

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/filter"
	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site/routing"
)

// handler finds the route of each request.
type handler struct {
	table   atomic.Pointer[table]
	cluster netip.Prefix
	filters *filter.Filters
	// accesses holds the entries of the access log that the peer has not received yet.
	accesses traffic.AccessLog
	// leaving makes each answer the last one of its connection.
	leaving atomic.Bool
	// outOfService is [State.OutOfService].
	outOfService atomic.Bool

	pods
}

func newHandler(endpoints Endpoints, log *slog.Logger) *handler {
	h := &handler{pods: pods{endpoints: endpoints, traits: func(api.Key, string) Traits { return Traits{} }, log: log, now: time.Now}}
	h.filters = filter.New()
	h.held, h.heldBacklogs = newSharedPlaces(maxHeld), newSharedPlaces(maxHeldBacklogs)
	h.table.Store(newTable(nil))
	h.callers.Store(newCallers(nil))
	return h
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := forward.Normalize(r); err != nil {
		http.Error(w, "starling: "+err.Error(), http.StatusBadRequest)
		return
	}
	if h.leaving.Load() {
		askToReconnect(w, r)
	}

	host, sender := hostOf(r), senderOf(r.RemoteAddr)
	if strings.Contains(host, ":") && !isIPv6(host) {
		http.Error(w, "starling: the host is invalid", http.StatusBadRequest) // a pod may read it as another site's
		return
	}

	if h.table.Load().isHealthCheck(host, r.URL.Path) {
		h.serveHealth(w)
		return
	}

	s, caller, ok := h.siteFor(host, sender, r.TLS != nil)
	if !ok {
		h.recordUnknown(host)
		http.Error(w, fmt.Sprintf("starling: no site has the host %q", host), http.StatusNotFound)
		return
	}

	if s.HealthCheck && h.outOfService.Load() {
		askToReconnect(w, r) // a balancer moves no open connection
	}

	header := proxyHeaderOf(connOf(r.Context()))
	if !s.accepts(header, sender) {
		http.Error(w, "starling: "+errUntrustedHeader.Error(), http.StatusBadRequest)
		return
	}

	from := s.originOf(r, sender, header)
	from.source, from.caller = s.sourceOf(sender, from), caller
	out := newLogged(w, r, host, from)
	defer func() { h.accesses.Add(s.Key, 0, out.end()) }()

	if !s.TLS.challenge(out, r) && !s.sendElsewhere(out, r, host, from.scheme) {
		h.serveSite(out, r, s, from)
	}
}

// askToReconnect makes a response the last one of its connection.
func askToReconnect(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") == "" {
		w.Header().Set("Connection", "close")
	}
}

// sendElsewhere answers a request that has come by the wrong scheme, host or connection, and reports whether it has.
func (s Site) sendElsewhere(w http.ResponseWriter, r *http.Request, host, scheme string) bool {
	isDecrypted := r.TLS != nil || scheme == "https"
	if s.TLS.Passthrough && isDecrypted {
		http.Error(w, "starling: this host needs a TLS connection of its own", http.StatusMisdirectedRequest)
		return true
	}

	insecure := s.TLS.Passthrough || (s.TLS.On() && !isDecrypted)
	canonical := cmp.Or(s.CanonicalHost, host)
	if !insecure && canonical == host {
		return false
	}

	if insecure {
		scheme = "https"
	} else if _, port, err := net.SplitHostPort(r.Host); err == nil {
		canonical = net.JoinHostPort(canonical, port)
	}
	http.Redirect(w, r, scheme+"://"+canonical+r.RequestURI, http.StatusPermanentRedirect)
	return true
}

func (h *handler) serveSite(w *logged, r *http.Request, s Site, from origin) {
	route, ok := s.route(r.URL.Path)
	if !ok {
		http.Error(w, fmt.Sprintf("starling: site %s has no route for %q", s.Name, r.URL.Path), http.StatusNotFound)
		return
	}
	if !route.Options.IsExact() && s.ambiguous(r, route) {
		http.Error(w, fmt.Sprintf("starling: the path %q is ambiguous", r.URL.Path), http.StatusBadRequest)
		return
	}

	setForwarded(r, from)
	v := visit{site: s.Key, route: &route, client: from.client, caller: from.caller, errorPage: s.ErrorPage}

	r, cancel := cancelable(r)
	defer cancel(nil)
	v.visitor = &visitor{site: s.Key, client: v.client, cancel: cancel}
	if m := h.visitors.enter(v.visitor, s.Maintenance); m != nil {
		h.serveMaintenance(w, r, m, v)
		return
	}
	defer h.visitors.leave(v.visitor)

	w.hijacked = func(conn net.Conn) { h.visitors.stream(v.visitor, conn) }
	if route.Options == nil {
		h.serve(w, r, v)
	} else {
		h.serveFiltered(w, r, v, from.source)
	}
}

// serveFiltered answers a request whose route has options. Their limits count it for source.
func (h *handler) serveFiltered(w *logged, r *http.Request, v visit, source netip.Addr) {
	ask := func(w http.ResponseWriter, r *http.Request, to routing.Forward) (*forward.Response, error) {
		answer, a, err := h.ask(w, r, v.authentication(to))
		if err == nil {
			h.attempts.end(a)
		}
		return answer, err
	}
	began, passed := h.now(), false
	pass := func(w http.ResponseWriter, r *http.Request) {
		passed = true
		h.serve(w, r, v)
	}
	fromPod := v.caller != nil || h.cluster.Contains(source)
	about := filter.Visit{
		Site: v.site.Name, Client: v.client, Source: source, FromPod: fromPod, Began: began, Ask: ask, ErrorPage: v.errorPage,
	}
	h.filters.Serve(w, r, v.route.Options, about, pass)
	limited := v.route.Options.RateLimit != nil && w.entry.Status == http.StatusTooManyRequests
	if passed || limited { // a flood must neither raise an alarm, nor hide failures among its requests
		return
	}

	stayed := r.Context().Err() == nil // a visitor who leaves makes the authentication fail
	h.outcomes.countRoute(v.key(), isServerError(w.entry.Status) && stayed, h.now().Sub(began))
	if stayed {
		h.recordFiltered(v, w.entry.Status)
	}
}

// authTimeout is the timeout for the service of forward authentication.
const authTimeout = 10 * time.Second

// authentication returns the visit to a service of the route's forward authentication.
func (v visit) authentication(f routing.Forward) visit {
	route := Route{Path: "auth", Port: f.Port, Backends: []Backend{{f.Service, 1}}, Timeout: authTimeout, Retries: v.route.Retries}
	v.site, v.route = api.Key{Kind: "Service", Namespace: f.Namespace, Name: f.Service}, &route
	v.isLogin = true
	return v
}

// hostOf returns the host that the client named, in lower case and without port.
func hostOf(r *http.Request) string {
	host := r.Host
	if h, port, err := net.SplitHostPort(host); err == nil && strings.Trim(port, "0123456789") == "" {
		host = h
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

func isIPv6(host string) bool {
	a, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(host, "["), "]"))
	return err == nil && a.Zone() == ""
}
