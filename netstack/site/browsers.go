package site

import (
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"strings"
	"time"
)

// The defects for which a browser discards an answer, or its cookie. Other clients may accept those answers.
const (
	DefectCrossOrigin  Defect = "cors"         // it does not admit the origin of the page that has asked
	DefectCookieSecure Defect = "cookieSecure" // it sets a Secure cookie over HTTP
	DefectCookieDomain Defect = "cookieDomain" // it sets a cookie for another domain
	DefectMediaType    Defect = "mediaType"    // a script or a style sheet has another type
	DefectDowngrade    Defect = "downgrade"    // it redirects from HTTPS to HTTP
	DefectPostMoved    Defect = "postMoved"    // it redirects a POST with 301, which clients repeat as a GET
)

// browserDefect returns why a browser can't use an answer, or "". sent is the header that the visitor got.
func browserDefect(r *http.Request, status int, sent http.Header) Defect {
	isPreflight := r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
	switch {
	case isPreflight && status < http.StatusInternalServerError && (status/100 != 2 || !admitsOrigin(r, sent)):
		return DefectCrossOrigin
	case status >= http.StatusBadRequest || status == http.StatusNotModified:
		return ""
	case needsCORS(r) && !admitsOrigin(r, sent):
		return DefectCrossOrigin
	case status == http.StatusOK && hasWrongType(r, sent):
		return DefectMediaType
	case status == http.StatusMovedPermanently && r.Method == http.MethodPost:
		return DefectPostMoved
	case status/100 == 3 && downgrades(r, sent.Get("Location")):
		return DefectDowngrade
	}

	for _, line := range sent["Set-Cookie"] {
		if defect := cookieDefect(r, line); defect != "" {
			return defect
		}
	}
	return ""
}

// needsCORS reports whether a page of another origin wants to read the answer. Browsers name the mode only over HTTPS. Without it, a
// POST may come from a form, which needs no permission.
func needsCORS(r *http.Request) bool {
	_, host, _ := strings.Cut(r.Header.Get("Origin"), "://")
	if host == "" || strings.EqualFold(host, r.Host) || r.Header.Get("Upgrade") != "" {
		return false
	}
	if mode := r.Header.Get("Sec-Fetch-Mode"); mode != "" || isHTTPS(r) {
		return mode == "cors" && r.Header.Get("Sec-Fetch-Site") != "same-origin"
	}
	return r.Method != http.MethodPost
}

func admitsOrigin(r *http.Request, sent http.Header) bool {
	allowed := sent["Access-Control-Allow-Origin"]
	return len(allowed) == 1 && (allowed[0] == r.Header.Get("Origin") || (allowed[0] == "*" && r.Header.Get("Cookie") == ""))
}

// hasWrongType ignores a visitor who asks for a page, as one does to view a script in a repository.
func hasWrongType(r *http.Request, sent http.Header) bool {
	var wanted string
	switch path.Ext(r.URL.Path) {
	case ".js", ".mjs":
		wanted = "script"
	case ".css":
		wanted = "text/css"
	default:
		return false
	}

	given := strings.ToLower(sent.Get("Content-Type"))
	isData := strings.Contains(given, "json") || strings.Contains(r.Header.Get("Accept"), "text/html")
	return r.Method == http.MethodGet && given != "" && !isData && !strings.Contains(given, wanted)
}

// downgrades ignores a navigation, which browsers let pass.
func downgrades(r *http.Request, location string) bool {
	if !isHTTPS(r) || r.Header.Get("Sec-Fetch-Mode") == "navigate" {
		return false
	}
	to, err := url.Parse(location)
	return err == nil && to.Scheme == "http" && strings.EqualFold(to.Hostname(), hostOf(r))
}

// isHTTPS reports whether the visitor has used HTTPS. r is the request as the pod got it.
func isHTTPS(r *http.Request) bool { return r.Header.Get("X-Forwarded-Proto") == "https" }

func cookieDefect(r *http.Request, line string) Defect {
	cookie, err := http.ParseSetCookie(line)
	if err != nil || cookie.MaxAge < 0 || cookie.Value == "" || (!cookie.Expires.IsZero() && cookie.Expires.Before(time.Now())) {
		return "" // it is invalid, or removes a cookie
	}

	host, domain := hostOf(r), strings.ToLower(strings.TrimPrefix(cookie.Domain, "."))
	switch {
	case domain != "" && !strings.HasSuffix("."+host, "."+domain):
		return DefectCookieDomain
	case cookie.Secure && !isHTTPS(r) && !isLocalHost(host):
		return DefectCookieSecure
	}
	return ""
}

// isLocalHost reports whether a host means the visitor's own computer.
func isLocalHost(host string) bool {
	address, _ := netip.ParseAddr(strings.Trim(host, "[]")) // zero for a name
	return strings.HasSuffix("."+host, ".localhost") || address.IsLoopback() || address.IsUnspecified()
}
