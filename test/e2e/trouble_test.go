//go:build system

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestDataDirectoryThatCantBeUsed(t *testing.T) {
	c := need(t)
	g := c.guest(t)
	g.start(t, "up", "--cluster=solo")

	refuses(t, g.run(t, g.with("up")...), g.data, "in use")
	refuses(t, g.join(t, c.invite(t, 1)), g.data, "in use")
	if code := g.stop(t, syscall.SIGTERM); code != 0 {
		t.Errorf("SIGTERM ends a peer with exit code %d:\n%s", code, g.log.String())
	}

	refuses(t, g.run(t, g.with("up", "--machine-id=another")...), g.data, "another ID", "join as a new machine")

	file := filepath.Join(g.data, "store", "FORMAT")
	was, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(strings.Replace(string(was), "version: 2", "version: 99", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	refuses(t, g.run(t, g.with("up")...), g.data, "newer version", "format 99", "upgrade this program")
	if err := os.WriteFile(file, was, 0o600); err != nil {
		t.Fatal(err)
	}
	g.start(t, "up") // none of that did any harm
	if a := g.ask(t, "machine", "ls"); a.code != 0 || !strings.Contains(a.out, g.name) {
		t.Errorf("after the trouble: %v", a)
	}
}

func TestPeerNeedsRoot(t *testing.T) {
	c := built
	dir := filepath.Join(t.TempDir(), "data")
	cmd := exec.CommandContext(t.Context(), c.peer, "up", "--data="+dir, "--listen-socket="+dir+".sock")
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	cmd.Dir = "/"
	refuses(t, finish(t, cmd), "root", "sudo", "peer install")
	if _, err := os.Stat(dir); err == nil {
		t.Error("it made a data directory all the same")
	}
}

func TestPeerNeedsContainerd(t *testing.T) {
	c := need(t)
	g := c.guest(t)
	refuses(t, g.run(t, g.with("up", "--containerd=/nonexistent/containerd.sock")...),
		"containerd does not answer at /nonexistent/containerd.sock", "start it")

	// A machine without an installed or running containerd.
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/usr/bin/unshare", "--mount", "/bin/sh", "-c",
		`[ ! -d /run/containerd ] || mount -t tmpfs none /run/containerd || exit 99; PATH=/nonexistent; exec "$0" "$@"`)
	cmd.Args = append(cmd.Args, append([]string{c.peer}, g.with("up", "--containerd=")...)...)
	refuses(t, g.finish(t, cmd), "there is no containerd on this machine", "apt-get install containerd")
}

// If the kernel has no IPv6, the peer says so at its start, and so does the doctor without a peer.
func TestPeerNeedsIPv6(t *testing.T) {
	c := need(t)
	g := c.guest(t)
	for code, args := range map[int][]string{6: g.with("up"), 1: {"--socket=" + g.data + "/none.sock", "doctor"}} {
		cmd := exec.CommandContext(t.Context(), "/usr/bin/unshare", "--mount", "/bin/sh", "-c", `mount -t tmpfs none /proc/sys/net/ipv6 || exit 99; exec "$0" "$@"`)
		cmd.Args = append(cmd.Args, append([]string{c.peer}, args...)...)
		a := g.finish(t, cmd)
		if a.code != code {
			t.Errorf("%v ends with %v", args, a)
		}
		says(t, a.out+a.err, "this kernel has no IPv6", "boot it without ipv6.disable=1")
	}
}

// tmpfsSize is enough for a store to start, and small enough to be filled quickly.
const tmpfsSize = 160 << 20

func TestFullDiskStopsWritingUntilThereIsRoom(t *testing.T) {
	c := need(t)
	g := c.guestOnTmpfs(t)
	g.start(t, "up", "--cluster=solo")
	if a := g.ask(t, "machine", "label", g.name, "disk=free"); a.code != 0 {
		t.Fatal(a)
	}
	ballast := filepath.Join(g.data, "ballast")
	fill(t, ballast)
	refuses(t, g.c.writeUntilRefused(t, g.socket), "MiB free", "free some space")
	for range 10 { // it answers from what its full disk has
		if a := g.ask(t, "get", "machine/"+g.name, "-o", "yaml"); !strings.Contains(a.out, "disk: free") {
			t.Error(a)
		}
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	until(t, "The peer then resumes writing", func() bool { return g.ask(t, "machine", "label", g.name, "disk=mended").code == 0 })

	// A peer whose disk is full at its start says so.
	g.stop(t, syscall.SIGTERM)
	if err := os.RemoveAll(filepath.Join(g.data, "store", "reserve")); err != nil {
		t.Fatal(err)
	}
	fill(t, ballast)
	refuses(t, g.run(t, g.with("up")...), g.data, "MiB free", "free some space")
}

// writeUntilRefused returns the first write that is refused. On a full disk a peer still writes
// as long as its write-ahead log has blocks.
func (c *cluster) writeUntilRefused(t *testing.T, socket string) answer {
	t.Helper()
	for i := range 100 {
		var specs strings.Builder
		for n := range 10 {
			fmt.Fprintf(&specs, "---\nkind: Pod\nname: large-%d\nlifecycle: {target: stopped}\nspec: {containers: {app: {image: 'localhost/none:1', env: {PAD: '%d%s'}}}}\n",
				n, i, strings.Repeat("x", 60_000))
		}
		if a := c.program(t, specs.String(), "--socket", socket, "apply", "-f", "-"); a.code != 0 {
			return a
		}
	}
	t.Fatal("a full disk takes every write")
	return answer{}
}

// fill takes nearly all the free space of a file system.
func fill(t *testing.T, path string) {
	t.Helper()
	var fs unix.Statfs_t
	if err := unix.Statfs(filepath.Dir(path), &fs); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := unix.Fallocate(int(f.Fd()), 0, 0, int64(fs.Bavail)*fs.Bsize-1<<20); err != nil {
		t.Fatal(err)
	}
}

// Invalid specs change nothing.
func TestSpecsThatAreRefused(t *testing.T) {
	c := need(t)
	good := podSpec{name: "refused", args: serve}.String()
	for name, bad := range map[string]struct {
		spec string
		says []string
	}{
		"unknown field": {
			strings.Replace(good, "image:", "imagee:", 1),
			[]string{"standard input", ":6:7: spec.containers.app.imagee: unknown field; did you mean image?", "imagee: localhost/hello:1", "      ^"},
		},
		"wrong unit": {
			strings.Replace(good, "spec:\n", "spec:\n  grace: 5 parsecs\n", 1),
			[]string{":4:10: spec.grace:", "5 parsecs", "^"},
		},
		"no YAML":      {good + "  oops: [", []string{"standard input:", "this is not YAML", "^"}},
		"unknown kind": {strings.Replace(good, "Pod", "Pood", 1), []string{"Pood", "did you mean Pod"}},
		"no name":      {strings.Replace(good, "name: refused\n", "", 1), []string{"name"}},
		"over the limit": {
			strings.Replace(good, "spec:\n", "spec:\n  labels: {big: "+strings.Repeat("x", 1<<20)+"}\n", 1),
			[]string{"bytes", "the limit is", "volume"},
		},
		"one good and one bad": {good + "---\n" + strings.Replace(good, "image:", "imagee:", 1), []string{":16:7", "imagee", "did you mean image?"}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, verb := range []string{"apply", "plan"} {
				refuses(t, c.ask(t, 2, bad.spec, verb, "-f", "-"), bad.says...)
			}
			refuses(t, c.ask(t, 1, "", "get", "refused"), "refused does not exist")
		})
	}
	refuses(t, c.program(t, "", "--lab", labName+"/9", "get"), "machine 9 of lab", "peer lab status")
	refuses(t, c.ask(t, 1, "", "run", "refused", "--image", helloImage, "--memory", "lots"), "memory", `"lots" is not a size`)
	refuses(t, c.ask(t, 1, "", "delete", "refused"), "refused does not exist")
}
