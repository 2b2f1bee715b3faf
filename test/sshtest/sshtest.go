// Package sshtest runs SSH servers for tests, to which the system's ssh can connect.
package sshtest

import (
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/crypto/ssh"
)

// Serve starts a server that runs commands with further environment variables, and returns its destination. It
// makes ssh accept unknown servers until the test ends.
func Serve(t *testing.T, env ...string) string {
	t.Helper()
	program, missing := exec.LookPath("ssh")
	key, invalid := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	dir, user := t.TempDir(), rand.Text() // only the test knows the user
	script := "#!/bin/sh\nexec " + program + ` -F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR "$@"`
	if err := errors.Join(missing, invalid, err, os.WriteFile(filepath.Join(dir, "ssh"), []byte(script), 0o700)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Cleanup(func() { l.Close() })
	cfg := &ssh.ServerConfig{NoClientAuth: true}
	cfg.AddHostKey(key)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go serve(conn, cfg, user, env)
		}
	}()
	return user + "@" + l.Addr().String()
}

func serve(conn net.Conn, cfg *ssh.ServerConfig, user string, env []string) {
	defer conn.Close()
	client, channels, global, err := ssh.NewServerConn(conn, cfg)
	if err != nil || client.User() != user {
		return
	}
	go ssh.DiscardRequests(global)
	env = append(slices.Clone(env), "SSH_CLIENT="+conn.RemoteAddr().String())
	for asked := range channels {
		session, requests, err := asked.Accept()
		if err != nil {
			return
		}
		go answer(session, requests, env)
	}
}

func answer(session ssh.Channel, requests <-chan *ssh.Request, env []string) {
	for r := range requests {
		var line struct{ Text string }
		ok := r.Type == "exec" && ssh.Unmarshal(r.Payload, &line) == nil
		if r.Reply(ok, nil) == nil && ok {
			go run(session, line.Text, env)
		}
	}
}

func run(session ssh.Channel, line string, env []string) {
	defer session.Close()
	cmd := exec.Command("sh", "-c", "echo a login script prints this; "+line)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), session, session.Stderr()
	in, err := cmd.StdinPipe()
	if err != nil {
		return
	}
	go func() {
		defer in.Close()
		_, _ = io.Copy(in, session)
	}()
	_ = cmd.Run()
	_, _ = session.SendRequest("exit-status", false, ssh.Marshal(struct{ Code uint32 }{uint32(cmd.ProcessState.ExitCode())}))
}
