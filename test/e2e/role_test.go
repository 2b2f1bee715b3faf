//go:build system

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// Init containers run in order, beside the sidecar. The sidecar ends with the pod's program, or with a failed init
// container.
func TestInitContainersAndSidecars(t *testing.T) {
	c := share(t)
	c.remove(t, "pod/ordered", "pod/unprepared", "pod/prepared")
	c.apply(t, 1, "alice", strings.ReplaceAll(`
kind: Pod
name: ordered
spec:
  restart: never
  containers:
    app: {image: IMAGE, args: ["--listen=:81", --exit-after=0s]}
    first: {image: IMAGE, role: init, args: ["--listen=:81", --exit-after=1s]}
    second: {image: IMAGE, role: init, args: ["--get=http://localhost:8080/"]}
    side: {image: IMAGE, role: sidecar}
---
kind: Pod
name: unprepared
spec:
  restart: never
  containers:
    app: {image: IMAGE}
    first: {image: IMAGE, role: init, args: [--exit-after=0s, --exit-code=3]}
---
kind: Pod
name: prepared
spec:
  containers:
    app: {image: IMAGE}
    first: {image: IMAGE, role: init, args: [--exit-after=0s]}
`, "IMAGE", `"`+helloImage+`"`))
	c.must(t, 1, "wait", "pod/ordered", "--for", "completed")
	c.await(t, 1, "ordered", "the end of the sidecar", func(s seen) bool { return s.GetObject().GetStatus()["status.containers.side.exit"] == "0" })
	c.awaitText(t, 1, "pod/unprepared", whyOnly("container first exited with code 3"))
	c.awaitReady(t, 1, "prepared")
}

// A container waits for the health check of its sidecar's image. The image's stop signal and volumes count, too.
func TestSidecarAndDeclarationsOfItsImage(t *testing.T) {
	c := need(t)
	c.bringWith(t, 1, "localhost/declaring:1", v1.Config{
		StopSignal:  "1",
		Healthcheck: &v1.HealthConfig{Test: []string{"CMD", "/bin/hello", "--get=http://localhost:81/"}, Interval: 200 * time.Millisecond, Retries: 1},
	})
	c.remove(t, "pod/held")
	const spec = `
kind: Pod
name: held
spec:
  stop: {grace: 5s}
  containers:
    app: {image: "` + helloImage + `", probes: {readiness: {fromImage: check}}}
    side: {image: "localhost/declaring:1", role: sidecar, args: ["--listen=:82"], probes: {readiness: {fromImage: check}}}
`
	c.apply(t, 1, "alice", spec)
	c.awaitText(t, 1, "pod/held", whyOnly(`readiness probe of container side \(/bin/hello --get`))
	c.await(t, 1, "held", "no start of app", func(s seen) bool { return s.GetObject().GetStatus()["status.containers.app.id"] == "" })
	c.apply(t, 1, "alice", strings.Replace(spec, ":82", ":81", 1))
	c.awaitReady(t, 1, "held")
	says(t, c.must(t, 1, "logs", "pod/held", "-c", "side", "--previous"), "asked to reload")
}

func TestDiskLimit(t *testing.T) {
	c := share(t)
	c.remove(t, "pod/greedy")
	c.apply(t, 1, "alice", `{kind: Pod, name: greedy, spec: {restart: never, containers: {app: {image: "`+helloImage+`", resources: {disk: 1Mi}}}}}`)
	c.awaitReady(t, 1, "greedy")
	c.ask(t, 1, "", "cp", filepath.Join(c.dir, "hello"), "pod/greedy:/tmp/large") // the container may be killed meanwhile
	c.awaitText(t, 1, "pod/greedy", whyOnly("container app was killed: its files outside of mounts.*Raise resources.disk"))
}

// The files in an image's VOLUME outlast a stop, a move and a deletion.
func TestImageVolumeOutlastsItsPod(t *testing.T) {
	const key, kept = "deployment/keeping", "volume/keeping-0-image-volumes"
	c, file := need(t), filepath.Join(t.TempDir(), "in-volume")
	c.bringWith(t, 1, "localhost/keeping:1", v1.Config{Volumes: map[string]struct{}{"/data": {}}})
	c.remove(t, key, kept)
	applyOn := func(machine string) {
		c.apply(t, 1, "alice", `{kind: Deployment, name: keeping, spec: {surge: 0, unavailable: 1, require: {node.hostname: `+machine+`},
  containers: {app: {image: "localhost/keeping:1"}}}}`)
		c.must(t, 1, "wait", key)
	}

	applyOn("m1")
	check(t, os.WriteFile(file, nil, 0o644))
	c.must(t, 1, "cp", file, key+":/data")
	for _, target := range []string{"stopped", "ready"} {
		c.must(t, 1, "switch", key, target)
		c.must(t, 1, "wait", key, "--for", target)
	}
	c.must(t, 1, "cp", key+":/data/in-volume", file)

	applyOn("m2")
	c.must(t, 1, "cp", key+":/data/in-volume", file)

	const mounting = `{kind: Deployment, name: keeping, spec: {volumes: {data: {type: directory}},
  containers: {app: {image: "localhost/keeping:1", mounts: {data: {path: /data}}}}}}`
	says(t, c.ask(t, 1, mounting, "apply", "-f", "-").String(), "will not find its files in /data")

	says(t, c.ask(t, 1, "", "delete", key).String(), kept+" has the files")
	c.must(t, 1, "wait", key, "--for", "deleted")
	applyOn("m2")
	c.must(t, 1, "cp", key+":/data/in-volume", file)
}
