package cli

import (
	"strings"
	"testing"
)

func TestATokenIsNotIgnoredForASocketInTheEnvironment(t *testing.T) {
	env := map[string]string{"PEER_SOCKET": "/run/peer.sock", "PEER_TOKEN": "stu1-"}
	c := &connection{env: func(name string) string { return env[name] }}
	if _, _, err := c.context(); err == nil || !strings.Contains(err.Error(), "unset one") {
		t.Errorf("got %v", err)
	}

	c.socket = "/run/other.sock"
	if name, _, err := c.context(); name != "" || err != nil {
		t.Errorf("with --socket, got the context %q, %v", name, err)
	}
}

func TestAuthor(t *testing.T) {
	env := map[string]string{}
	c := &connection{env: func(name string) string { return env[name] }}
	login := c.author()
	if login == "" {
		t.Error("who is logged in has no name")
	}
	env["SUDO_USER"] = "bob"
	if got := c.author(); got != "bob" {
		t.Errorf("through sudo the author is %q, want bob", got)
	}
	c.as = "alice"
	if got := c.author(); got != "alice" {
		t.Errorf("with --as the author is %q, want alice", got)
	}
}
