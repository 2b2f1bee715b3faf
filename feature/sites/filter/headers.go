package filter

import (
	"io"
	"maps"
	"net/http"
	"strings"
	"unicode"
)

// spelled returns the canonical name of a header as CGI and its successors see it, to which all punctuation is alike.
func spelled(name string) string {
	isOdd := func(c rune) bool { return c != '-' && !unicode.IsLetter(c) && !unicode.IsDigit(c) }
	if !strings.ContainsFunc(name, isOdd) {
		return name
	}

	return http.CanonicalHeaderKey(strings.Map(func(c rune) rune {
		if isOdd(c) {
			return '-'
		}
		return c
	}, name))
}

// RemoveHeaders removes the headers and trailers of a request whose names match. matches gets them in canonical form, with hyphens for
// all punctuation.
func RemoveHeaders(r *http.Request, matches func(name string) bool) {
	for name := range r.Header {
		if matches(spelled(name)) {
			delete(r.Header, name)
		}
	}
	if len(r.Trailer) > 0 {
		r.Body = &trailerFilter{r.Body, r.Trailer, func(name string) bool { return matches(spelled(name)) }}
	}
}

// trailerFilter is a body that removes trailers. They arrive with its end, and need not be those that were announced.
type trailerFilter struct {
	io.ReadCloser
	trailer http.Header
	matches func(name string) bool
}

// Read implements io.Reader.
func (t *trailerFilter) Read(p []byte) (int, error) {
	n, err := t.ReadCloser.Read(p)
	if err != nil {
		maps.DeleteFunc(t.trailer, func(name string, _ []string) bool { return t.matches(name) })
	}
	return n, err
}

func setRequestHeaders(r *http.Request, headers map[string]string) {
	for name, value := range headers {
		if strings.EqualFold(name, "Host") {
			r.Host = value
			continue
		}

		RemoveHeaders(r, func(have string) bool { return containsFold([]string{name}, have) })
		if value != "" {
			r.Header.Set(name, value)
		}
	}
}

func replaceHeaders(h http.Header, values map[string]string) {
	for name, value := range values {
		h[http.CanonicalHeaderKey(name)] = nil // an absent one, the server might add
		if value != "" {
			h.Set(name, value)
		}
	}
}

// headerWriter edits the headers of the final response.
type headerWriter struct {
	http.ResponseWriter
	edit  func(http.Header)
	begun bool
}

// WriteHeader implements http.ResponseWriter.
func (w *headerWriter) WriteHeader(status int) {
	if status >= http.StatusOK && !w.begun {
		w.begun = true
		w.edit(w.Header())
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer.
func (w *headerWriter) Write(p []byte) (int, error) {
	if !w.begun {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap gives http.ResponseController access to the other methods of the writer.
func (w *headerWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
