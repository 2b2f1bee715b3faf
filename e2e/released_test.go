package e2e

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/lab"
)

// frozen holds the sample objects, and what each release made of them. scripts/freeze writes it.
const frozen = "../internal/compat/testdata"

// applySample creates an object of each kind, and a Compose project.
func (c *cluster) applySample(t *testing.T) {
	t.Helper()
	image := filepath.Join(t.TempDir(), "sample.tar")
	c.must(t, 1, "demo-image", filepath.Join(c.dir, "hello"), "--ref", "localhost/sample:1", "--out", image)
	c.must(t, 1, "image", "load", "-f", image)
	c.must(t, 1, "apply", "-f", frozen+"/sample/objects.yaml")
	c.must(t, 1, "apply", "-f", frozen+"/sample/blog/compose.yaml")
	c.awaitSample(t)
}

// scaleInAMixedCluster adds pods to deployments with various executors, and removes them. Each of the five machines has
// to see them converge, whichever program it runs. A field that the old program lacks is refused.
func (c *cluster) scaleInAMixedCluster(t *testing.T) {
	t.Helper()
	aliased := podSpec{name: "aliased", more: "  network: {alias: true}\n"}.String()
	refuses(t, shared.program(t, aliased, "--socket", c.lab.Socket(2), "apply", "-f", "-"), "is too old for spec.network.alias")
	refuses(t, shared.program(t, "", "--socket", c.lab.Socket(2), "invite", "--member"), "m1 is too old for a cluster with members")
	refuses(t, shared.program(t, "", "--socket", c.lab.Socket(2), "machine", "demote", "m4"), "m1 is too old for a cluster with members")
	refuses(t, shared.program(t, "", "--socket", c.lab.Socket(1), "invite", "--member"), "the peer is too old")

	for _, name := range []string{"mixed-a", "mixed-b", "mixed-c", "mixed-d"} {
		key := "deployment/" + name
		c.apply(t, 2, "alice", "{kind: Deployment, name: "+name+`, spec: {containers: {app: {image: "localhost/sample:1"}}}}`)
		c.awaitReady(t, 2, key)
		c.must(t, 2, "scale", name, "2")
		for n := 1; n <= 5; n++ {
			c.awaitRev(t, n, key, "2")
		}
		c.must(t, 2, "delete", key)
		c.awaitGone(t, 2, key)
	}
}

func (c *cluster) awaitSample(t *testing.T) {
	t.Helper()
	for _, key := range []string{"pod/keeper", "deployment/front", "deployment/blog/blog"} {
		c.awaitReady(t, 1, key)
	}
}

// Today's program boots the machine that a release left behind, with all its objects, history and data. It prints all
// JSON keys and metrics that the release printed.
func TestReleasedMachineBoots(t *testing.T) {
	need(t)
	machines, err := filepath.Glob(frozen + "/*/data.tar.gz")
	if err != nil || len(machines) == 0 {
		t.Fatalf("no release has a frozen machine (%v)", err)
	}
	for _, machine := range machines {
		release := filepath.Dir(machine)
		t.Run(filepath.Base(release), func(t *testing.T) {
			c := bootReleased(t, release)
			c.checkReleasedObjects(t, release)
			c.checkReleasedData(t)
			c.checkReleasedOutput(t, release)
		})
	}
}

// bootReleased starts a lab of one machine on a release's data directory.
func bootReleased(t *testing.T, release string) *cluster {
	const name = "frozen" // a data directory is bound to the name of its lab
	unlock, err := lock(name)
	check(t, err)
	t.Cleanup(func() { check(t, unlock()) })
	check(t, shared.command(t.Context(), "lab", "down", "--name", name))

	l, err := lab.Open(lab.Config{Name: name, Nodes: 1, Program: shared.peer})
	check(t, err)
	c := &cluster{dir: shared.dir, peer: shared.peer, name: name, lab: l}
	t.Cleanup(func() {
		if t.Failed() {
			c.printLogs()
		}
		check(t, l.Down(context.Background()))
	})

	data := filepath.Join(lab.DataDir, name, "1", "data")
	check(t, os.MkdirAll(data, 0o700))
	if a := finish(t, exec.Command("tar", "-C", data, "--xattrs", "--xattrs-include=*", "-xf", release+"/data.tar.gz")); a.code != 0 {
		t.Fatal(a)
	}
	check(t, l.Up(t.Context()))

	// Layers are containerd's data. The pods name the image by its digest, so no other one would do.
	c.must(t, 1, "image", "load", "-f", release+"/image.tar")
	until(t, "the five pods run again", func() bool {
		type answer struct{ Containers []any }
		return len(decodeJSON[answer](t, c.must(t, 1, "top", "--for=10ms", "-o", "json")).Containers) == 5
	})
	c.awaitSample(t)
	return c
}

func decodeJSON[T any](t *testing.T, text string) (value T) {
	t.Helper()
	check(t, json.Unmarshal([]byte(text), &value))
	return value
}

func (c *cluster) checkReleasedObjects(t *testing.T, release string) {
	type object = map[string]any
	now := map[any]object{}
	for _, o := range decodeJSON[[]object](t, c.must(t, 1, "get", "-o", "json")) {
		now[o["id"]] = o
	}
	for _, was := range decodeJSON[[]object](t, string(readFile(t, release+"/printed/get.json"))) {
		is := now[was["id"]]
		for _, key := range []string{"kind", "namespace", "name", "rev", "creator", "created", "spec", "lifecycle"} {
			if !reflect.DeepEqual(is[key], was[key]) {
				t.Errorf("%s of %s %s was %v, and is %v", key, was["kind"], was["name"], was[key], is[key])
			}
		}
		before, _ := was["status"].(object)
		after, _ := is["status"].(object)
		if before["address"] != after["address"] && was["kind"] != "Machine" {
			t.Errorf("%s %s had the address %v, and has %v", was["kind"], was["name"], before["address"], after["address"])
		}
	}

	history := c.must(t, 1, "history", "-o", "json")
	type answer struct{ Entries []struct{ Change string } }
	for _, entry := range decodeJSON[answer](t, string(readFile(t, release+"/printed/history.json"))).Entries {
		says(t, history, entry.Change)
	}
}

func (c *cluster) checkReleasedData(t *testing.T) {
	const note = "written before the release\n"
	blog := strings.TrimSpace(c.must(t, 1, "get", "pods", "-n", "blog", "-o", "name"))
	files := map[string]string{
		"keeper:/archive/note": note, "keeper:/data/note": note, blog + ":/posts/note": note,
		"keeper:/etc/app/conf.d/app.conf": "workers 4\n", blog + ":/etc/blog/blog.ini": "title = Frozen\n",
	}
	for file, want := range files {
		copied := filepath.Join(t.TempDir(), "copy")
		c.must(t, 1, "cp", file, copied)
		if got := string(readFile(t, copied)); got != want {
			t.Errorf("%s holds %q, want %q", file, got, want)
		}
	}
	says(t, c.must(t, 1, "secret", "reveal", "door", "word"), "frozen-in-time")
}

var metricType = regexp.MustCompile(`(?m)^# TYPE .*\n`)

func (c *cluster) checkReleasedOutput(t *testing.T, release string) {
	metrics := c.must(t, 1, "metrics")
	for _, declaration := range metricType.FindAllString(string(readFile(t, release+"/printed/metrics.txt")), -1) {
		says(t, metrics, declaration)
	}

	files, err := filepath.Glob(release + "/printed/*.json")
	check(t, err)
	for _, file := range files {
		command := strings.NewReplacer("+", " ", "%", "/", ".json", " -o json").Replace(filepath.Base(file))
		was, is := map[string]bool{}, map[string]bool{}
		addKeys(was, "", decodeJSON[any](t, string(readFile(t, file))))
		addKeys(is, "", decodeJSON[any](t, c.must(t, 1, strings.Fields(command)...)))

		maps.DeleteFunc(was, func(path string, _ bool) bool { return is[path] })
		if len(was) > 0 {
			t.Errorf("`peer %s` no longer prints %q", command, slices.Sorted(maps.Keys(was)))
		}
	}
}

// addKeys adds the paths of all keys in a JSON value.
func addKeys(paths map[string]bool, path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for key, below := range value {
			paths[path+"."+key] = true
			addKeys(paths, path+"."+key, below)
		}
	case []any:
		for _, item := range value {
			addKeys(paths, path+"[]", item)
		}
	}
}
