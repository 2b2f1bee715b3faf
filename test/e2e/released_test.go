//go:build system

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
)

// frozen holds the sample objects, and what each release made of them. scripts/freeze writes it.
const frozen = "../compat/testdata"

// withoutLevels is the last release without feature levels. It has no users, members, alerts or snapshots.
const withoutLevels = "b16180a"

// withoutUpdates is the last release without automatic updates and CDI devices.
const withoutUpdates = "3c434b5"

// withoutForks is the last release without forks, revisions of projects and short leases. It is below the floor.
const withoutForks = "f1e8d1b"

// applySample creates an object of each kind, and a Compose project.
func (c *cluster) applySample(t *testing.T) {
	t.Helper()
	image := filepath.Join(t.TempDir(), "sample.tar")
	check(t, built.command(t.Context(), "demo-image", filepath.Join(c.dir, "hello"), "--ref", "localhost/sample:1", "--out", image))
	c.must(t, 1, "image", "load", "-f", image)
	c.must(t, 1, "apply", "-f", frozen+"/sample/objects.yaml")
	c.must(t, 1, "apply", "-f", frozen+"/sample/blog/compose.yaml")
	c.awaitSample(t)
}

// scaleInAMixedCluster adds pods to deployments with various executors, and removes them. Each of the five machines has
// to see them converge, whichever program it runs.
func (c *cluster) scaleInAMixedCluster(t *testing.T) {
	t.Helper()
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
			if filepath.Base(release) == withoutLevels {
				return
			}

			c.checkReleasedAccess(t)
			c.checkReleasedAlert(t)
			c.checkReleasedSnapshots(t)
			if filepath.Base(release) == withoutUpdates {
				return
			}

			c.checkReleasedUpdates(t)
			c.checkReleasedDevices(t)
			if filepath.Base(release) == withoutForks {
				return
			}

			c.checkReleasedKeptData(t)
			c.checkReleasedProject(t)
		})
	}
}

// bootReleased starts a lab on a release's data directories: that of a manager, and that of a member if it has one.
func bootReleased(t *testing.T, release string) *cluster {
	const name = "frozen" // a data directory is bound to the name of its lab
	unlock, err := lockLab(name)
	check(t, err)
	t.Cleanup(func() { check(t, unlock()) })
	check(t, built.command(t.Context(), "lab", "down", "--name", name))

	archives, err := filepath.Glob(release + "/*.tar.gz") // the manager's comes first
	check(t, err)
	l, err := lab.Open(lab.Config{Name: name, Nodes: len(archives), Program: built.peer})
	check(t, err)
	c := &cluster{dir: built.dir, peer: built.peer, name: name, lab: l}
	t.Cleanup(func() { c.end(t) })

	for i, archive := range archives {
		machine := filepath.Join(lab.DataDir, name, strconv.Itoa(i+1))
		writeFile(t, machine+"/member", nil) // tells the lab that it has joined
		check(t, os.Mkdir(machine+"/data", 0o700))
		if a := finish(t, exec.Command("tar", "-C", machine+"/data", "--xattrs", "--xattrs-include=*", "-xf", archive)); a.code != 0 {
			t.Fatal(a)
		}
	}
	check(t, l.Up(t.Context()))

	// Layers are containerd's data. The pods name the image by its digest, so no other one would do.
	images, err := filepath.Glob(release + "/*.tar")
	check(t, err)
	for _, image := range images {
		c.must(t, 1, "image", "load", "-f", image)
	}

	type top struct{ Containers []any }
	ran := decodeJSON[top](t, string(readFile(t, release+"/printed/top.json"))).Containers
	until(t, "all containers run again", func() bool {
		return len(decodeJSON[top](t, c.must(t, 1, "top", "--for=10ms", "-o", "json")).Containers) == len(ran)
	})
	c.awaitSample(t)
	until(t, "no machine is silent", func() bool { return !strings.Contains(c.must(t, 1, "machine", "ls"), "silent") })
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
	c.checkFiles(t, map[string]string{
		"keeper:/archive/note": note, "keeper:/data/note": note, blog + ":/posts/note": note,
		"keeper:/etc/app/conf.d/app.conf": "workers 4\n", blog + ":/etc/blog/blog.ini": "title = Frozen\n",
	})
	says(t, c.must(t, 1, "secret", "reveal", "door", "word"), "frozen-in-time")
}

// checkFiles checks the contents of files in containers.
func (c *cluster) checkFiles(t *testing.T, files map[string]string) {
	t.Helper()
	for file, want := range files {
		copied := filepath.Join(t.TempDir(), "copy")
		c.must(t, 1, "cp", file, copied)
		if got := string(readFile(t, copied)); got != want {
			t.Errorf("%s holds %q, want %q", file, got, want)
		}
	}
}

// checkReleasedAccess checks that the users have their roles, and that the member has its rank and follows the manager.
func (c *cluster) checkReleasedAccess(t *testing.T) {
	c.must(t, 1, "can", "alice", "delete", "deployment/front")
	c.must(t, 1, "can", "bob", "delete", "deployment/blog/blog")
	says(t, c.ask(t, 1, "", "can", "bob", "delete", "deployment/front").String(), "exit code 1", "operator")
	says(t, c.must(t, 1, "history", "--audit"), "user add")

	refuses(t, c.ask(t, 2, "", "delete", "deployment/front"), "member")
	c.must(t, 1, "user", "remove", "bob")
	until(t, "the member knows of the removal", func() bool { return !strings.Contains(c.must(t, 2, "user", "ls"), "bob") })
}

// checkReleasedAlert sends a message to the URL in the alert's secret.
func (c *cluster) checkReleasedAlert(t *testing.T) {
	var listener net.Listener
	check(t, c.lab.Within(1, func() (err error) {
		listener, err = net.Listen("tcp", "127.0.0.1:9099")
		return err
	}))
	routes := http.NewServeMux()
	routes.HandleFunc("POST /frozen", func(http.ResponseWriter, *http.Request) {})
	receiver := &http.Server{Handler: routes}
	defer receiver.Close()
	go receiver.Serve(listener)

	c.must(t, 1, "alert", "test", "ops")
}

func (c *cluster) checkReleasedSnapshots(t *testing.T) {
	const note = "written before the snapshot\n"
	c.must(t, 1, "rollback", "keeper", "--with-data", "--yes")
	c.awaitReady(t, 1, "pod/keeper")
	c.checkFiles(t, map[string]string{"keeper:/archive/note": note, "keeper:/data/note": note})
}

// checkReleasedUpdates checks that one deployment keeps its update, also through an apply, and that the other asks its registry.
func (c *cluster) checkReleasedUpdates(t *testing.T) {
	says(t, c.must(t, 1, "history", "follower"), "works", "update to")
	c.awaitSaid(t, 1, "can't reach registry", "why", "watcher")
	if again := c.must(t, 1, "apply", "-f", frozen+"/sample/staged.yaml"); strings.Contains(again, " changed") {
		t.Errorf("the same specs again: %s", again)
	}

	// The program of each build is a byte longer than that of the one before.
	sizes := map[string]int{}
	for _, name := range []string{"watcher", "follower"} {
		program := filepath.Join(t.TempDir(), "program")
		c.must(t, 1, "cp", name+":/bin/sample", program)
		sizes[name] = len(readFile(t, program))
	}
	if sizes["follower"] != sizes["watcher"]+1 {
		t.Errorf("the programs have the sizes %v; want the newer build in follower only", sizes)
	}
}

func (c *cluster) checkReleasedDevices(t *testing.T) {
	pid := c.awaitReady(t, 1, "pod/equipped").number("containers.app.pid")
	for _, device := range []string{"sample", "gpu0"} {
		info, err := os.Stat(fmt.Sprintf("/proc/%d/root/dev/%s", pid, device))
		if err != nil || info.Mode()&os.ModeCharDevice == 0 {
			t.Errorf("the pod lacks the device /dev/%s (%v)", device, err)
		}
	}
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
		if lost := c.lostKeys(t, command, decodeJSON[any](t, string(readFile(t, file)))); len(lost) > 0 {
			t.Errorf("`peer %s` no longer prints %q", command, lost)
		}
	}
}

// lostKeys returns the keys of a released answer that a command does not print. It waits for them: some findings need a
// container of a certain age, and after a boot an alert needs several rounds until it waits for a problem again.
func (c *cluster) lostKeys(t *testing.T, command string, released any) []string {
	lost := map[string]bool{}
	addKeys(lost, "", released)
	delete(lost, ".lastEdit") // `why` prints it only for a day

	delete(lost, "[].status.loops.deployment.exempt") // it served the upgrade to 0.4.0, and no manual has shown it

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	for {
		printed := map[string]bool{}
		addKeys(printed, "", decodeJSON[any](t, c.must(t, 1, strings.Fields(command)...)))
		maps.DeleteFunc(lost, func(path string, _ bool) bool { return printed[path] })
		if len(lost) == 0 || !syncs.After(ctx, time.Second) {
			return slices.Sorted(maps.Keys(lost))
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
