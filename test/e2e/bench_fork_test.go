//go:build system

package e2e

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
)

// fileShop is a project that serves the files of a volume, whose spec is left open.
const fileShop = `
{kind: Volume, namespace: shop, name: data, spec: {%s}}
---
{kind: Site, namespace: shop, name: web, spec: {hosts: [shop.test], to: "web:http"}}
---
kind: Deployment
namespace: shop
name: web
spec: {containers: {app: {image: "localhost/files:1", ports: {http: 8080}, mounts: {data: {volume: data, path: /data}}}}}
`

// BenchmarkFork compares the time until the site of a fork serves its data of 1 GB with that of a plain, durable copy.
func BenchmarkFork(b *testing.B) {
	for _, volume := range []struct{ name, spec string }{{"unsized", ""}, {"sized", "size: 2Gi"}} {
		b.Run(volume.name, func(b *testing.B) {
			forked, baseline := forkBesideCopy(b, volume.spec, 1)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(forked, "s")
			b.ReportMetric(baseline, "baseline-s")
			b.ReportMetric(forked-baseline, "added-s(target:10)")
		})
	}
}

// forkBesideCopy returns the seconds until a fork serves the files of a volume with a spec, and those of a plain, durable copy.
func forkBesideCopy(b *testing.B, spec string, gigabytes int) (forked, baseline float64) {
	dir := benchDir(b)
	program, archive, data := dir+"/server", dir+"/server.tar", dir+"/files"
	check(b, testimage.Compile(b.Context(), "../..", "./test/e2e/testdata/files", program))
	image, err := testimage.Image(testimage.Options{Binary: program})
	check(b, err)
	check(b, tarball.WriteToFile(archive, name.MustParseReference("localhost/files:1"), image))
	files := randomFiles(b, data, gigabytes)

	c, _ := newLab(b, built.peer, 1)
	c.boot(b)
	c.must(b, 1, "image", "load", "-f", archive)
	c.apply(b, 1, "alice", fmt.Sprintf(fileShop, spec))
	c.patiently(b, "wait", "deployment/shop/web")
	c.patiently(b, "cp", data, "shop/web:/data")

	baseline = seconds(func() {
		check(b, exec.Command("cp", "-a", data, dir+"/copy").Run())
		unix.Sync()
	})
	return c.timeFork(b, data, files), baseline
}

// benchDir returns a temporary directory on the disk of the labs.
func benchDir(b *testing.B) string {
	dir, err := os.MkdirTemp(filepath.Dir(lab.DataDir), "starling-bench-")
	check(b, err)
	b.Cleanup(func() { check(b, os.RemoveAll(dir)) })
	return dir
}

// randomFiles writes some gigabytes in files of four sizes, and returns their relative paths. The last one is small.
func randomFiles(b *testing.B, dir string, gigabytes int) (paths []string) {
	for _, class := range []struct{ count, size int }{{4, 100e6}, {100, 5e6}, {300, 280e3}, {4000, 4e3}} {
		content := make([]byte, class.size)
		for i := range class.count * gigabytes {
			path := fmt.Sprintf("%d/%d", i%50, len(paths))
			_, _ = rand.Read(content) // it never fails
			check(b, os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755))
			check(b, os.WriteFile(filepath.Join(dir, path), content, 0o644))
			paths = append(paths, path)
		}
	}
	return paths
}

// timeFork forks the project shop, and returns the seconds until the fork's site serves the last file. It then checks all files.
func (c *cluster) timeFork(b *testing.B, dir string, files []string) float64 {
	client := clientAt(func(f func() error) error { return c.lab.Within(1, f) }, netip.AddrPortFrom(c.lab.Address(1), 80))
	client.Timeout = time.Minute

	var password string
	fetch := func(path string) error {
		answer, err := client.Get("http://preview:" + password + "@pr.test/files/" + path)
		if err != nil {
			return err
		}
		defer answer.Body.Close()

		got, _ := io.ReadAll(answer.Body) // a failure shows as a difference
		want, err := os.ReadFile(filepath.Join(dir, path))
		if err == nil && (answer.StatusCode != http.StatusOK || !bytes.Equal(got, want)) {
			return fmt.Errorf("%s: got %s with %d bytes, want the source's %d", path, answer.Status, len(got), len(want))
		}
		return err
	}

	took := seconds(func() {
		c.patiently(b, "fork", "shop", "pr", "--host", "pr.test", "--no-wait")
		password = strings.TrimSpace(c.must(b, 1, "secret", "reveal", "pr/fork-login", "preview"))
		for began := time.Now(); fetch(files[len(files)-1]) != nil && time.Since(began) < patience; {
			syncs.After(b.Context(), 20*time.Millisecond)
		}
	})
	for _, path := range files {
		check(b, fetch(path))
	}
	secrets.Clear() // searching gigabytes for the password would take minutes
	return took
}
