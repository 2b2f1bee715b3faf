package present

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// schemeOf guesses from a port's name and number whether it speaks HTTP or HTTPS, since no spec says so. In doubt, it returns "".
func schemeOf(name string, port uint16) string {
	switch {
	case strings.HasPrefix(name, "https"):
		return "https"
	case strings.HasPrefix(name, "http") || name == "web":
		return "http"
	case slices.Contains([]uint16{443, 8443, 9443}, port):
		return "https"
	case slices.Contains([]uint16{80, 3000, 3001, 4000, 5000, 8888, 9090}, port) || (8000 <= port && port < 8100):
		return "http"
	}
	return ""
}

func defaultPort(scheme string) uint16 {
	if scheme == "https" {
		return 443
	}
	return 80
}

func origin(scheme string, at netip.AddrPort) string {
	return scheme + "://" + strings.TrimSuffix(at.String(), fmt.Sprint(":", defaultPort(scheme)))
}

// portURL returns the URL of a port, or without a scheme ADDRESS:PORT.
func portURL(scheme string, a netip.Addr, port uint16) string {
	if scheme == "" {
		return netip.AddrPortFrom(a, port).String()
	}
	return origin(scheme, netip.AddrPortFrom(a, port)) + "/"
}
