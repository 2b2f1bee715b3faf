package remote

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"

	"starling.dev/starling/internal/progress"
)

// sharedKey is the key of a context's value: the directory of ssh's control sockets.
type sharedKey struct{}

// shareLogins returns a context in which all commands for a host use one login, so that a person types a password or
// touches a key once, and a firewall that limits connections is not provoked. The caller must call end.
func shareLogins(ctx context.Context) (_ context.Context, end func(), err error) {
	if ctx.Value(sharedKey{}) != nil || runtime.GOOS == "windows" { // its ssh has no ControlMaster
		return ctx, func() {}, nil
	}
	dir, err := os.MkdirTemp("/tmp", "peer-ssh-") // $TMPDIR may be too long for the path of a socket
	if err != nil {
		return nil, nil, fmt.Errorf("make a directory for ssh: %w", err)
	}
	ctx = context.WithValue(ctx, loggedInKey{}, &sync.Map{})
	return context.WithValue(ctx, sharedKey{}, dir), func() {
		sockets, _ := filepath.Glob(dir + "/*")
		for _, socket := range sockets {
			_ = exec.Command("ssh", "-O", "stop", "-S", socket, "any").Run() // if it fails, ControlPersist ends the login
		}
		_ = os.RemoveAll(dir)
	}, nil
}

// loggedInKey is the key of a *sync.Map of the hosts to which a shared login was begun.
type loggedInKey struct{}

// holdForLogin leaves the terminal to ssh while it may ask a question. It asks none after a shared login.
func holdForLogin(ctx context.Context, h Host) (release func()) {
	if hosts, shared := ctx.Value(loggedInKey{}).(*sync.Map); shared {
		if _, again := hosts.LoadOrStore(h, true); again {
			return func() {}
		}
	}
	return progress.Hold(ctx)
}

// sharing returns the options of ssh for a context from shareLogins, and none for others.
func sharing(ctx context.Context) []string {
	dir, ok := ctx.Value(sharedKey{}).(string)
	if !ok {
		return nil
	}
	return []string{"-o", "ControlMaster=auto", "-o", "ControlPath=" + dir + "/%C", "-o", "ControlPersist=10m"}
}
