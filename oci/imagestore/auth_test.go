package imagestore

import (
	"context"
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
	if said := c.advice("broken.example"); !strings.Contains(said, "USER:PASSWORD") || strings.Contains(said, "token") {
		t.Errorf("a broken value: %s", said)
	}
}
