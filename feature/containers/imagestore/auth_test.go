package imagestore

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

func TestCredentials(t *testing.T) {
	c := Sources{Login: func(_ context.Context, host string) (string, error) {
		return map[string]string{"registry.example": "alice:open:sesame", "docker.io": "carol:x", "broken.example": "token"}[host], nil
	}}
	for host, want := range map[string][2]string{"registry.example": {"alice", "open:sesame"}, "registry-1.docker.io": {"carol", "x"}, "unknown.example": {}} {
		if user, password, err := c.credentials(t.Context(), host); err != nil || [2]string{user, password} != want {
			t.Errorf("%s: %q, %q, %v; want %q", host, user, password, err, want)
		}
	}
	_, _, err := c.credentials(t.Context(), "broken.example")
	if said := fmt.Sprint(err); !strings.Contains(said, "USER:PASSWORD") || strings.Contains(said, "token") {
		t.Errorf("a broken value: %s", said)
	}
}

func TestDockerHubsLoginIsFoundUnderEachOfItsNames(t *testing.T) {
	for _, stored := range []string{"docker.io", "index.docker.io", "registry-1.docker.io", "registry.hub.docker.com", "hub.docker.com"} {
		c := Sources{Login: func(_ context.Context, host string) (string, error) {
			return map[string]string{stored: "carol:x"}[host], nil
		}}

		for host, want := range map[string]string{dockerHubAPI: "carol", "registry.hub.docker.com": "carol", "mirror.example": ""} {
			if user, _, err := c.credentials(t.Context(), host); err != nil || user != want {
				t.Errorf("with a login for %s, %s gets the user %q, %v; want %q", stored, host, user, err, want)
			}
		}
	}
}
