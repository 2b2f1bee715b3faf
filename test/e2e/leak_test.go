//go:build system

package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
)

// secrets has a key for each value that the running test has set or was shown. Its lab is searched for them at its end.
var secrets sync.Map

// noteSecrets remembers the secrets of a command.
func noteSecrets(args []string, input string, a answer) {
	line, value := strings.Join(args, " "), ""
	switch {
	case strings.Contains(line, "secret set "):
		value = input
	case strings.Contains(line, "secret reveal "):
		value = a.out
	}
	if value = strings.TrimSpace(value); len(value) > 10 { // shorter ones occur by chance
		secrets.Store(value, true)
	}
}

func allSecrets() (values []string) {
	for value := range secrets.Range {
		values = append(values, value.(string))
	}
	return values
}

// findIn returns an error if content has one of the values.
func findIn(place string, content []byte, values []string) error {
	if i := slices.IndexFunc(values, func(v string) bool { return bytes.Contains(content, []byte(v)) }); i >= 0 {
		return fmt.Errorf("%q is in %s", values[i], place)
	}
	return nil
}

// findInFiles searches all files below a directory, without their holes.
func findInFiles(dir string, values []string) (found error) {
	const step, overlap = 1 << 20, 64 << 10
	buf := make([]byte, step+overlap)
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil // files come and go
		}
		f, _ := os.Open(path)
		defer f.Close()
		for at, err := f.Seek(0, unix.SEEK_DATA); err == nil; at, err = f.Seek(at+step, unix.SEEK_DATA) {
			n, _ := f.ReadAt(buf, at)
			if found = errors.Join(found, findIn(path, buf[:n], values)); n < step {
				break
			}
		}
		return nil
	})
	return found
}

func findInArguments(values []string) (found error) {
	files, _ := filepath.Glob("/proc/*/cmdline")
	for _, file := range files {
		content, _ := os.ReadFile(file)
		found = errors.Join(found, findIn(file, content, values))
	}
	return found
}

// find searches the arguments of all processes, the answers of all running peers, and the lab's directory. That has
// the machines' disks and logs, and containerd's.
func (c *cluster) find(values ...string) error {
	if len(values) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	found := errors.Join(findInArguments(values), findInFiles(filepath.Dir(filepath.Dir(c.lab.Log(1))), values), findInFiles("/run/containerd", values))
	for n := 1; n <= c.lab.Nodes(); n++ {
		if c.command(ctx, "--socket", c.lab.Socket(n), "get", "machines") != nil {
			continue
		}
		for _, line := range []string{"get all -o json", "history --diff", "events", "metrics", "volume ls"} {
			out, err := exec.CommandContext(ctx, c.peer, append([]string{"--socket", c.lab.Socket(n)}, strings.Fields(line)...)...).CombinedOutput()
			if err != nil {
				err = fmt.Errorf("peer %s: %w: %s", line, err, out)
			}
			found = errors.Join(found, err, findIn("the answer to "+line, out, values))
		}
	}
	return errors.Join(found, ctx.Err())
}

// hides checks that the values are nowhere.
func (c *cluster) hides(t testing.TB, values ...string) {
	t.Helper()
	if err := c.find(values...); err != nil {
		t.Error(err)
	}
}

func TestSearchFindsClearText(t *testing.T) {
	c, value := need(t), rand.Text()
	c.remove(t, "pod/plain")
	c.apply(t, 1, "alice", fmt.Sprintf("{kind: Pod, name: plain, spec: {containers: {app: {image: %q, args: [%s]}}}}", helloImage, value))
	c.awaitReady(t, 1, "plain")
	says(t, fmt.Sprint(c.find(value)), "/cmdline", "/1/data/store", "/containerd/", "get all", "history")
}

func TestBackupHidesItsCredentials(t *testing.T) {
	c, target := need(t), t.TempDir()
	c.ask(t, 1, rand.Text(), "secret", "set", "discreet", "AWS_SECRET_ACCESS_KEY")
	c.apply(t, 1, "alice", keeper("discreet", "snapshot: false, backup: {secret: discreet, to: "+target+"}"))
	defer c.must(t, 1, "delete", "pod/discreet", "volume/discreet-data", "secret/discreet", "--yes", "--now")
	var leaked, watched error
	var watching sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	watching.Go(func() {
		for leaked == nil && syncs.After(ctx, 5*tick) {
			leaked, watched = findInArguments(allSecrets()), errors.Join(watched, findInArguments([]string{target}))
		}
	})
	c.awaitReady(t, 1, "pod/discreet")
	c.must(t, 1, "secret", "reveal", "discreet", "password") // so that it is searched for
	c.must(t, 1, "volume", "backup", "discreet-data")
	stop()
	if watching.Wait(); watched == nil || len(allSecrets()) != 2 {
		t.Error("the search has missed restic or its credentials")
	}
	if err := errors.Join(leaked, findInFiles(target, allSecrets()), c.find(allSecrets()...)); err != nil {
		t.Error(err)
	}
}
