//go:build system

package e2e

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/sim/lab"
)

// seconds measures a function, after earlier writes have reached the disk.
func seconds(do func()) float64 {
	unix.Sync()
	began := time.Now()
	do()
	return time.Since(began).Seconds()
}

func compare(b *testing.B, ours, baseline float64) {
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(ours, "s")
	b.ReportMetric(baseline, "baseline-s")
	b.ReportMetric(ours/baseline, "ratio(target:1.5)")
}

func (c *cluster) start(b *testing.B, count, image string) {
	c.apply(b, 1, "alice", fmt.Sprintf("kind: Deployment\nname: d\nspec: {%s, containers: {app: {image: %q}}}", count, image))
	c.patiently(b, "wait", "deployment/d", "--timeout", "5m")
}

func (c *cluster) patiently(b *testing.B, args ...string) {
	if err := c.command(b.Context(), append([]string{"--socket", c.lab.Socket(1)}, args...)...); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkLargeImage compares the time until three more machines run an image of 1 GB with that of loading it.
func BenchmarkLargeImage(b *testing.B) {
	c := built
	image, err := testimage.Image(testimage.Options{Binary: filepath.Join(c.dir, "hello")})
	for i := 0; i < 8 && err == nil; i++ {
		layer, _ := random.Layer(125e6, types.DockerLayer)
		image, err = mutate.AppendLayers(image, layer)
	}
	archive := filepath.Join(b.TempDir(), "large.tar")
	if err == nil {
		err = tarball.WriteToFile(archive, name.MustParseReference("localhost/large:1"), image)
	}
	if err != nil {
		b.Fatal(err)
	}
	for _, cores := range []string{"own", "shared"} {
		b.Run(cores, func(b *testing.B) {
			c := c.separate(b, 4, cores == "own")
			load := seconds(func() { c.patiently(b, "image", "load", "-f", archive) })
			compare(b, seconds(func() { c.start(b, "perMachine: true", "localhost/large:1") }), load)
		})
	}
}

// separate starts a lab in which each machine has its own containerd. If limited, each has an equal part of the cores,
// and can't use the part of an idle one.
func (c *cluster) separate(b *testing.B, nodes int, limited bool) *cluster {
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	dir, ctx, log := b.TempDir(), context.Background(), slog.New(slog.DiscardHandler)
	script := fmt.Sprintf("#!/bin/sh\nfor a; do case $a in --name=*) m=${a#*=}; esac; done\nexec %s \"$@\" --containerd=%s/$m/containerd.sock\n", c.peer, dir)
	check(os.WriteFile(dir+"/peer", []byte(script), 0o755))
	c, _ = newLab(b, dir+"/peer", nodes)
	for n := 1; n <= nodes; n++ {
		s, err := oci.NewSupervisor(oci.SupervisorConfig{Logger: log, Dir: filepath.Join(dir, lab.Name(n))})
		check(err)
		check(s.Start(ctx))
		r, err := oci.New(oci.Config{Logger: log, Socket: s.Socket(), Namespace: c.lab.Namespace(n), StateDir: dir + "/pods", LoggerPath: c.peer})
		check(err)
		b.Cleanup(func() { check(errors.Join(c.lab.Stop(n), r.Purge(ctx), r.Close(), s.Stop(ctx))) })
	}
	check(c.lab.Up(ctx))
	for n := 1; n <= nodes && limited; n++ {
		root, quota := "/sys/fs/cgroup/cpu", "/cpu.cfs_quota_us"
		if _, err := os.Stat(root + quota); err != nil {
			root, quota = "/sys/fs/cgroup", "/cpu.max"
		}
		group := root + "/cores-" + c.lab.Namespace(n)
		write := func(file string, value any) error { return os.WriteFile(file, fmt.Append(nil, value), 0) }
		containerd, err := os.ReadFile(filepath.Join(dir, lab.Name(n), "containerd.pid"))
		check(errors.Join(err, os.MkdirAll(group, 0o755), write(group+quota, 100_000*runtime.NumCPU()/nodes),
			write(group+"/cgroup.procs", string(containerd)), write(group+"/cgroup.procs", c.lab.PID(n))))
		b.Cleanup(func() {
			left, _ := os.ReadFile(group + "/cgroup.procs")
			for pid := range strings.FieldsSeq(string(left)) {
				_ = write(root+"/cgroup.procs", pid) // it may have ended
			}
			check(os.Remove(group))
		})
	}
	return c
}

// BenchmarkManyPods compares the time until 300 pods are ready with that of `ctr run` for one after the other.
func BenchmarkManyPods(b *testing.B) {
	const pods = 300
	c, _ := newLab(b, built.peer, 3)
	c.boot(b)
	ctr := func(args ...string) {
		if a := finish(b, exec.Command("ctr", append([]string{"-a", c.lab.Containerd(), "-n", c.lab.Namespace(1)}, args...)...)); a.code != 0 {
			b.Error(args, a)
		}
	}
	var names []string
	bare := seconds(func() {
		for i := range pods {
			names = append(names, fmt.Sprint("bare-", i))
			ctr("run", "-d", "--null-io", helloImage, names[i])
		}
	})
	ctr(append([]string{"tasks", "delete", "--force"}, names...)...)
	ctr(append([]string{"containers", "delete"}, names...)...)
	compare(b, seconds(func() { c.start(b, fmt.Sprint("replicas: ", pods), helloImage) }), bare)
}

// BenchmarkLoadBalancer measures the longest time for which no machine answers for an address of a pool, after a power cut
// and after the death of a peer. It fails above the time that the guide promises.
func BenchmarkLoadBalancer(b *testing.B) {
	const promised = 5 * time.Second
	c := need(b)
	external := c.serveFromPool(b)
	c.whole(b)
	var longest time.Duration
	for _, address := range external {
		until(b, "one machine answers for "+address, func() bool { return len(c.holdersOf(b, address)) == 1 })
		for _, loss := range [][]string{{"kill"}, {"kill", "--peer"}} {
			longest = max(longest, c.losesHolder(b, loss, c.holderOf(b, address), address))
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(longest.Seconds(), "s(target:5)")
	if longest > promised {
		b.Errorf("an address was without a machine for %s; the guide promises %s", longest, promised)
	}
}
