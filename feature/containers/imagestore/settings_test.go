package imagestore

import (
	"fmt"
	"strings"
	"testing"
)

func TestAddressesOfARegistry(t *testing.T) {
	for _, c := range []struct {
		domain string
		files  settings
		want   string
	}{
		{"docker.io", nil, "[https://registry-1.docker.io/v2]"},
		{"localhost:5000", nil, "[http://localhost:5000/v2]"},
		{"flag.example:5000", nil, "[http://flag.example:5000/v2]"},
		{"docker.io", settings{"index.docker.io/mirrors": "https://a.example/\nhttp://b.example/hub\n"},
			"[https://a.example/v2 http://b.example/v2/hub https://registry-1.docker.io/v2]"},
		{"docker.io", settings{"docker.io/url": "https://a.example/api/v2/hub"}, "[https://a.example/api/v2/hub]"},
		{"a.example", settings{"b.example/unknown": "x", "notes": "x"}, "[https://a.example/v2]"},
		{"a.example", settings{"a.example/mirror": "https://b.example"}, "a.example/mirror of config/registries is unknown"},
		{"a.example", settings{"a.example/mirrors": "b.example"}, "begin with https:// or http://"},
		{"a.example", settings{"a.example/url": ""}, "must hold one address"},
		{"a.example", settings{"a.example/url": "https://ann:sesame@b.example"}, "must not hold a login"},
	} {
		list, err := c.files.addresses(c.domain, []string{"flag.example"})
		if got := fmt.Sprint(list, err); !strings.Contains(got, c.want) || strings.Contains(got, "sesame") {
			t.Errorf("%s with %v: got %s, want %s", c.domain, c.files, got, c.want)
		}
	}
}

func TestAnUnusableProxyIsNotIgnored(t *testing.T) {
	for _, address := range []string{"ftp://proxy.example", "http://", "http://proxy example"} {
		if _, err := (settings{"HTTPS_PROXY": address}).proxy(t.Context(), Sources{}); err == nil {
			t.Errorf("%q was accepted", address)
		}
	}
}
