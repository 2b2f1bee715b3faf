package filter

import (
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
)

const (
	// maxCompressing limits the responses that are compressed at once, since each takes most of a megabyte. Others go out as they are.
	maxCompressing = 64
	// minCompressed is the length from which a response is compressed, in bytes.
	minCompressed = 1024
)

// compressor compresses responses with gzip. It decides by their headers alone, and so holds nothing back: package gzhttp would wait
// for the first bytes of a stream.
type compressor struct {
	slots   chan struct{} // holds a token for each response that is being compressed
	writers sync.Pool
}

func newCompressor() *compressor {
	c := &compressor{slots: make(chan struct{}, maxCompressing)}
	c.writers.New = func() any { return gzip.NewWriter(nil) }
	return c
}

func (c *compressor) serve(w http.ResponseWriter, r *http.Request, except []string, next http.HandlerFunc) {
	out := &gzipWriter{ResponseWriter: w, compressor: c, except: except, accepted: r.Method != http.MethodHead && acceptsGzip(r.Header)}
	out.revalidates = strings.Contains(r.Header.Get("If-None-Match"), gzipMark)
	unmarkTags(r.Header)

	defer out.release()

	next(out, r)
	if out.zip != nil {
		_ = out.zip.Close() // not after a panic, which must leave the response incomplete
	}
}

func acceptsGzip(h http.Header) bool {
	for offer := range strings.SplitSeq(strings.Join(h["Accept-Encoding"], ","), ",") {
		name, weight, _ := strings.Cut(strings.ToLower(strings.ReplaceAll(offer, " ", "")), ";q=")
		if q, err := strconv.ParseFloat(weight, 64); name == "gzip" && (err != nil || q > 0) {
			return true
		}
	}
	return false
}

// isCompressible reports whether a response is text that nothing has compressed yet.
func isCompressible(status int, h http.Header, except []string) bool {
	length, unknown := strconv.Atoi(h.Get("Content-Length"))
	switch {
	case status == http.StatusNoContent, status == http.StatusPartialContent, status == http.StatusNotModified:
		return false
	case h.Get("Content-Encoding") != "", strings.Contains(h.Get("Cache-Control"), "no-transform"):
		return false
	case unknown == nil && length < minCompressed:
		return false
	}

	kind, _, _ := mime.ParseMediaType(h.Get("Content-Type"))
	if kind == "text/event-stream" || strings.HasPrefix(kind, "application/grpc") || slices.Contains(except, kind) {
		return false
	}
	for _, ending := range []string{"json", "/xml", "+xml", "/javascript", "/wasm"} {
		if strings.HasSuffix(kind, ending) {
			return true
		}
	}
	return strings.HasPrefix(kind, "text/")
}

// gzipWriter compresses a response if that is worthwhile. The caller must call WriteHeader before Write.
type gzipWriter struct {
	http.ResponseWriter
	compressor  *compressor
	except      []string     // media types
	revalidates bool         // the visitor has a compressed response in its cache
	accepted    bool         // by the visitor
	zip         *gzip.Writer // nil unless it compresses
}

// WriteHeader implements http.ResponseWriter.
func (w *gzipWriter) WriteHeader(status int) {
	defer w.ResponseWriter.WriteHeader(status)
	h := w.Header()
	if status == http.StatusNotModified && w.revalidates {
		markTag(h)
	}
	if status < http.StatusOK || !isCompressible(status, h, w.except) {
		return
	}

	h.Add("Vary", "Accept-Encoding")
	if !w.accepted {
		return
	}
	select {
	case w.compressor.slots <- struct{}{}:
	default:
		return
	}

	w.zip = w.compressor.writers.Get().(*gzip.Writer)
	w.zip.Reset(w.ResponseWriter)
	h.Set("Content-Encoding", "gzip")
	h.Del("Content-Length")
	h.Del("Accept-Ranges")
	markTag(h)
}

// Write implements io.Writer.
func (w *gzipWriter) Write(p []byte) (int, error) {
	if w.zip == nil {
		return w.ResponseWriter.Write(p)
	}
	return w.zip.Write(p)
}

// FlushError is for http.ResponseController.
func (w *gzipWriter) FlushError() error {
	if w.zip != nil {
		if err := w.zip.Flush(); err != nil {
			return err
		}
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap gives http.ResponseController access to the other methods of the writer.
func (w *gzipWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *gzipWriter) release() {
	if w.zip != nil {
		w.zip.Reset(nil)
		w.compressor.writers.Put(w.zip)
		<-w.compressor.slots
	}
}
