package web

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"io/fs"
	"net/http"
	"path"
	"strings"
)

//go:embed assets
var embedded embed.FS

// contentTypes does not depend on the computer: Windows may call JavaScript plain text.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8",
	".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8",
}

// assets serves the files of the page. They hold nothing of the cluster, so they need no token.
func assets() http.Handler {
	policy := contentPolicy()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := r.URL.Path
		if name == "/" {
			name = "/index.html"
		}
		data, err := fs.ReadFile(embedded, "assets"+name)
		if err != nil {
			http.NotFound(w, r)
			return
		}

		w.Header().Set("Content-Type", contentTypes[path.Ext(name)])
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("Referrer-Policy", "no-referrer")
		w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
		_, _ = w.Write(data) // the browser may have gone
	})
}

// contentPolicy lets the page run its own files and its import map, and connect only to its server. xterm needs inline styles.
func contentPolicy() string {
	page, _ := embedded.ReadFile("assets/index.html") // it is embedded
	_, rest, _ := strings.Cut(string(page), `<script type="importmap">`)
	importMap, _, _ := strings.Cut(rest, "</script>")
	digest := sha256.Sum256([]byte(strings.ReplaceAll(importMap, "\r\n", "\n"))) // as the browser reads it

	return "default-src 'self'; script-src 'self' 'sha256-" + base64.StdEncoding.EncodeToString(digest[:]) + "'; " +
		"style-src 'self' 'unsafe-inline'; object-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}
