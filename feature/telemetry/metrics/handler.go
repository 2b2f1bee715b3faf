package metrics

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
)

// Path is that of the metrics, on the port and on the socket.
const Path = "/metrics"

// handler answers the requests at the port.
type handler struct {
	source    Source
	directory *service.Directory
	readers   func() readers

	mu      sync.Mutex // guards the last answer, and is held while the next one is made
	text    []byte
	expires time.Time
	known   knownProblems
}

// restFactor limits the load that scrapes can cause: an answer is served again for this many times as long as it took, up to longestRest.
const (
	restFactor  = 20
	longestRest = 10 * time.Second
)

// client returns the address of a client, its owner, and whether it may read.
func (h *handler) client(remote string) (from netip.Addr, owner service.Owner, admitted bool) {
	at, _ := netip.ParseAddrPort(remote) // no range has the zero address
	from = at.Addr().Unmap().WithZone("")
	synced := h.directory.Synced() // before the owner, who may appear meanwhile
	owner, _ = h.directory.Owner(from)
	return from, owner, h.readers().admit(from, owner, synced)
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	from, owner, admitted := h.client(r.RemoteAddr)
	switch {
	case !admitted && h.synced() != nil:
		w.Header().Set("Connection", "close")
		http.Error(w, errNotSynced.Error(), http.StatusServiceUnavailable)
	case !admitted:
		entry := from.String()
		if owner.Pod != nil {
			entry = "namespace/" + owner.Pod.Namespace
		}
		w.Header().Set("Connection", "close")
		http.Error(w, fmt.Sprintf("%s may not read the metrics; add it to the machine's spec.metrics.allow", entry), http.StatusForbidden)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "the metrics can only be read; use GET", http.StatusMethodNotAllowed)
	case r.URL.Path == Path:
		Serve(w, r, h.metrics)
	case r.URL.Path == "/discover/machines":
		var groups []group
		err := h.source.Core.Query(r.Context(), func(c *peer.Core) { groups = machineGroups(machines(c), owner.Pod != nil) })
		answerGroups(w, groups, err)
	case r.URL.Path == "/discover/pods":
		query := r.URL.Query()
		answerGroups(w, podGroups(h.directory.Pods(), cmp.Or(query.Get("port"), "metrics"), query.Get("namespace")), h.synced())
	default:
		http.Error(w, "there is no such page; try /metrics, /discover/machines or /discover/pods", http.StatusNotFound)
	}
}

var errNotSynced = errors.New("the peer has not read the cluster's pods yet; try again")

// synced returns an error while the list of pods may be incomplete. Prometheus then keeps its last one.
func (h *handler) synced() error {
	if !h.directory.Synced() {
		return errNotSynced
	}
	return nil
}

func (h *handler) metrics(ctx context.Context) ([]byte, error) {
	h.mu.Lock()
	defer h.mu.Unlock()

	began := time.Now()
	if began.Before(h.expires) {
		return h.text, nil
	}
	text, err := h.source.forPort(ctx, &h.known)
	if err == nil {
		h.text, h.expires = text, time.Now().Add(min(restFactor*time.Since(began), longestRest))
	}
	return text, err
}

// Serve answers a request with the text of some metrics.
func Serve(w http.ResponseWriter, r *http.Request, metrics func(context.Context) ([]byte, error)) {
	text, err := metrics(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", ContentType)
	_, _ = w.Write(text) // the client may have gone
}

func answerGroups(w http.ResponseWriter, groups []group, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(groups) // the client may have gone
}
