//go:build system

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/client"
	"starling.dev/starling/test/manual"
)

// pagesOfTheSource lists the pages whose examples run in the source tree, without a cluster.
var pagesOfTheSource = []string{"contributing.md", "performance.md"}

// TestManual runs the example of each page, as root on the first machine of a new lab.
func TestManual(t *testing.T) {
	pages, err := os.ReadDir("../../docs/guide")
	check(t, err)

	for _, page := range pages {
		t.Run(page.Name(), func(t *testing.T) {
			example, err := manual.ExampleOf(string(readFile(t, "../../docs/guide/"+page.Name())))
			if err != nil {
				t.Fatal(err)
			}

			var c *cluster
			if !slices.Contains(pagesOfTheSource, page.Name()) {
				c = need(t)
			}
			printed := runExample(t, example.Script, c)
			t.Log(printed)
			check(t, example.Check(printed))
		})
	}
}

// peerWrapper stands for the program. A real machine has its socket at the default path, so a token there needs no unset.
const peerWrapper = `#!/bin/sh
[ -z "$PEER_TOKEN" ] || unset PEER_SOCKET
exec %s "$@"
`

// runExample returns all that a script prints on a lab's first machine, or without a lab in the source tree.
// It ends the processes that the script leaves behind.
func runExample(t *testing.T, script string, c *cluster) string {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()

	bin := t.TempDir()
	check(t, os.WriteFile(filepath.Join(bin, "peer"), fmt.Appendf(nil, peerWrapper, built.peer), 0o755))
	printed, err := os.Create(filepath.Join(t.TempDir(), "output"))
	check(t, err)
	defer printed.Close()

	bash := exec.CommandContext(ctx, "bash", "-c", script)
	bash.Stdout, bash.Stderr = printed, printed
	bash.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	path := "PATH=" + bin + ":" + os.Getenv("PATH")
	if c != nil {
		if strings.Contains(script, "postgres:17") {
			c.must(t, 1, "image", "load", "-f", shopImages(t))
		}
		bash.Dir = t.TempDir()
		bash.Env = []string{path, "HOME=" + bash.Dir, client.SocketEnv + "=" + c.lab.Socket(1)}
		check(t, os.Symlink(c.archive(helloImage), filepath.Join(bash.Dir, "hello.tar")))
		err = c.lab.Within(1, bash.Start)
	} else {
		bash.Dir, bash.Env = "../..", append(os.Environ(), path)
		err = bash.Start()
	}
	if err != nil {
		t.Fatal(err)
	}

	if err := bash.Wait(); err != nil {
		t.Errorf("the example has failed: %v", err)
	}
	_ = syscall.Kill(-bash.Process.Pid, syscall.SIGKILL) // the group may be empty
	return string(readFile(t, printed.Name()))
}
