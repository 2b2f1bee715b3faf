package cli

import (
	"strings"
	"testing"
)

func TestATokenIsNotIgnoredForASocketInTheEnvironment(t *testing.T) {
	env := map[string]string{"PEER_SOCKET": "/run/peer.sock", "PEER_TOKEN": "stu1-"}
	c := quiet(func(name string) string { return env[name] })
	if _, _, err := c.conn.context(); err == nil || !strings.Contains(err.Error(), "unset one") {
		t.Errorf("got %v", err)
	}

	c.conn.socket = "/run/other.sock"
	if name, _, err := c.conn.context(); name != "" || err != nil {
		t.Errorf("with --socket, got the context %q, %v", name, err)
	}
}
