package filter

import (
	"net/http"
	"net/url"
	"strings"

	"starling.dev/starling/kinds/site/routing"
)

// askForConsent does forward authentication. A status of 200 to 299 admits the request, and any other response goes to the visitor.
func askForConsent(w http.ResponseWriter, r *http.Request, f routing.Forward, v Visit) (ok bool) {
	question := &http.Request{
		Method: http.MethodGet, Host: f.Service, RequestURI: f.Target, URL: &url.URL{Path: f.Target}, Header: r.Header.Clone(),
		Proto: r.Proto, ProtoMajor: r.ProtoMajor, ProtoMinor: r.ProtoMinor,
	}
	for _, name := range []string{"Connection", "Upgrade", "Expect", "Content-Length"} {
		delete(question.Header, name)
	}

	// Some services read the visitor's URL from these, as nginx sends them.
	RemoveHeaders(question, func(name string) bool { return strings.HasPrefix(name, "X-Original-") })
	question.Header.Set("X-Forwarded-Method", r.Method)
	question.Header.Set("X-Forwarded-Uri", r.RequestURI)

	answer, err := v.Ask(w, question.WithContext(r.Context()), f)
	if err != nil {
		Fail(w, r, v.ErrorPage, http.StatusServiceUnavailable, "the service for authentication does not answer")
		return false
	}
	if answer.StatusCode >= http.StatusMultipleChoices {
		if answer.Relay() != nil {
			panic(http.ErrAbortHandler)
		}
		return false
	}

	defer answer.Discard()
	for _, name := range f.Copy {
		r.Header.Del(name) // the visitor's own credentials were left for the service to read
		if values := answer.Header.Values(name); values != nil {
			r.Header[http.CanonicalHeaderKey(name)] = values
		}
	}
	for _, cookie := range answer.Header["Set-Cookie"] { // as for a renewed session
		w.Header().Add("Set-Cookie", cookie)
	}
	return true
}
