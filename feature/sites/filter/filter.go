package filter

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/kinds/site/routing"
)

// Filters holds the password cache, the rate limits and the compressors of all routes. It is safe for concurrent use.
type Filters struct {
	passwords  *passwords
	compressor *compressor
	limiter    limiter
}

// New returns filters.
func New() *Filters { return &Filters{passwords: newPasswords(), compressor: newCompressor()} }

// Visit is a request's context.
type Visit struct {
	Site   string // its name
	Client netip.Addr
	// Source is the address by which limits count the request. Unlike Client, it is never the visitor's own claim.
	Source netip.Addr
	// FromPod says that the source is a pod, which has one address and not a network of them.
	FromPod bool
	Began   time.Time
	// Ask sends a request to a service of forward authentication. Its response is for w.
	Ask func(w http.ResponseWriter, r *http.Request, to routing.Forward) (*forward.Response, error)
	// ErrorPage is that of the site, or nil.
	ErrorPage *routing.Page
}

// Serve answers a request that [forward.Normalize] has prepared, or edits it and passes it to next.
func (f *Filters) Serve(w http.ResponseWriter, r *http.Request, o *routing.Options, v Visit, next http.HandlerFunc) {
	if len(o.ResponseHeaders) > 0 {
		w = &headerWriter{ResponseWriter: w, edit: func(h http.Header) { replaceHeaders(h, o.ResponseHeaders) }}
	}
	if o.CORS != nil {
		w = shareWithOrigin(w, r, o.CORS)
	}
	if o.Aliases != "" && !screenAliases(w, r, o.Aliases) {
		return
	}
	if len(o.Allow) > 0 && !o.Allow.Contains(v.Client) {
		refuse(w, http.StatusForbidden, "your address, %s, has no access", v.Client)
		return
	}
	if o.RateLimit != nil && !f.limiter.admit(w, o.RateLimit, v) {
		return
	}
	if o.CORS != nil && isPreflight(r) {
		answerPreflight(w, o.CORS)
		return
	}
	if o.Redirect != nil {
		redirect(w, r, o.Redirect)
		return
	}
	if o.MaxBody > 0 && !limitBody(w, r, o.MaxBody) {
		return
	}

	RemoveHeaders(r, func(name string) bool { return containsFold(o.Reserved, name) })
	if o.Basic != nil && !f.passwords.authenticate(w, r, o.Basic, v) {
		return
	}
	for _, to := range o.Forwards() {
		if !askForConsent(w, r, to, v) {
			return
		}
	}

	if o.Strip != "" && !strip(w, r, o.Strip) {
		return
	}
	setRequestHeaders(r, o.RequestHeaders)
	if o.Compress {
		f.compressor.serve(w, r, o.CompressExcept, next)
		return
	}
	next(w, r)
}

func refuse(w http.ResponseWriter, status int, format string, args ...any) {
	http.Error(w, "starling: "+fmt.Sprintf(format, args...), status)
}

// limitBody refuses a body that is declared too long. Reading an undeclared one fails with *http.MaxBytesError.
func limitBody(w http.ResponseWriter, r *http.Request, most int64) (ok bool) {
	if r.ContentLength > most {
		refuse(w, http.StatusRequestEntityTooLarge, "the body may have %d bytes at most", most)
		return false
	}

	r.Body = http.MaxBytesReader(nil, r.Body, most)
	return true
}

func containsFold(names []string, name string) bool {
	for _, n := range names {
		if strings.EqualFold(spelled(n), name) {
			return true
		}
	}
	return false
}
