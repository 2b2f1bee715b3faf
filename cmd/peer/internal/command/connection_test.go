package command

import (
	"strings"
	"testing"
)

func TestATokenIsNotIgnoredForASocketInTheEnvironment(t *testing.T) {
	env := map[string]string{"PEER_SOCKET": "/run/peer.sock", "PEER_TOKEN": "stu1-"}
	c := &Connection{env: func(name string) string { return env[name] }}
	if _, _, err := c.Context(); err == nil || !strings.Contains(err.Error(), "unset one") {
		t.Errorf("got %v", err)
	}

	c.socket = "/run/other.sock"
	if name, _, err := c.Context(); name != "" || err != nil {
		t.Errorf("with --socket, got the context %q, %v", name, err)
	}
}

func TestAuthor(t *testing.T) {
	env := map[string]string{}
	c := &Connection{env: func(name string) string { return env[name] }}
	login := c.Author()
	if login == "" {
		t.Error("who is logged in has no name")
	}
	env["SUDO_USER"] = "bob"
	if got := c.Author(); got != "bob" {
		t.Errorf("through sudo the author is %q, want bob", got)
	}
	c.author = "alice"
	if got := c.Author(); got != "alice" {
		t.Errorf("with --author the author is %q, want alice", got)
	}
}
