//go:build system

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/test/compat"
)

// checkReleasedKeptData checks the data in an image's VOLUME and in the volumes of replicas, and that a pod has its short lease.
func (c *cluster) checkReleasedKeptData(t *testing.T) {
	const note = "written before the release\n"
	for _, key := range []string{"deployment/cache/cache", "deployment/pair", "pod/leased"} {
		c.awaitReady(t, 1, key)
	}
	if again := c.must(t, 1, "apply", "-f", frozen+"/sample/kept.yaml"); strings.Contains(again, " changed") {
		t.Errorf("the same specs again: %s", again)
	}
	for _, place := range c.notedPlaces(t) {
		c.checkFiles(t, map[string]string{place + "/note": note})
	}
}

// checkReleasedProject checks that a fork has its data and its fence, and that its source keeps its variables and can go back.
func (c *cluster) checkReleasedProject(t *testing.T) {
	const note = "written before the release\n"
	c.awaitReady(t, 1, "deployment/wiki/wiki")
	c.awaitReady(t, 1, "deployment/preview/wiki")
	c.checkFiles(t, map[string]string{"preview/wiki:/pages/note": note})
	says(t, c.must(t, 1, "get", "namespace/preview", "-o", "yaml"), "fork:", "wiki")

	before := c.processOfWiki(t)
	c.must(t, 1, "deploy", "-f", frozen+"/sample/wiki/compose.yaml") // without the file of variables
	if after := c.processOfWiki(t); after != before {
		t.Errorf("the deploy has replaced process %d with %d", before, after)
	}
	says(t, c.environmentOfWiki(t), "TITLE=second\x00")
	says(t, c.environmentOfWiki(t), "DATABASE_URL=postgres://wiki:frozen-wiki-password@db/wiki\x00")
	says(t, c.environmentOfWiki(t), "DB_PASSWORD=frozen-wiki-password\x00")

	says(t, c.must(t, 1, "history", "project/wiki"), "the second title", "the first title")
	c.must(t, 1, "rollback", "project/wiki", "--to", "1")
	says(t, c.environmentOfWiki(t), "TITLE=first\x00")
}

// environmentOfWiki returns the variables of the running program, each followed by a zero byte.
func (c *cluster) environmentOfWiki(t *testing.T) string {
	t.Helper()
	return string(readFile(t, fmt.Sprintf("/proc/%d/environ", c.processOfWiki(t))))
}

func (c *cluster) processOfWiki(t *testing.T) int64 {
	t.Helper()
	c.awaitReady(t, 1, "deployment/wiki/wiki")
	pod := strings.TrimSpace(c.must(t, 1, "get", "pods", "-n", "wiki", "-o", "name"))
	return c.awaitReady(t, 1, pod).number("containers.app.pid")
}

// replicatedPair has a volume for each of two replicas.
const replicatedPair = `{kind: Deployment, name: pair, spec: {replicas: 2, volumes: {data: {type: directory}},
  containers: {app: {image: "localhost/sample:1", mounts: {data: {path: /data}}}}}}`

// notedPlaces returns the directories that get a note, from scripts/freeze or applyProjectsWithData.
func (c *cluster) notedPlaces(t *testing.T) []string {
	t.Helper()
	places := []string{"cache/cache:/declared", "wiki/wiki:/pages"}
	for _, pod := range strings.Fields(c.must(t, 1, "get", "pods", "-n", "default", "-o", "name")) {
		if strings.HasPrefix(pod, "pod/pair-") {
			places = append(places, pod+":/data")
		}
	}
	if len(places) != 4 {
		t.Fatalf("the places are %q; want those of two projects and two replicas", places)
	}
	return places
}

// applyProjectsWithData starts four pods with data: in an image's VOLUME, in a project with variables, and in two replicas.
func (c *cluster) applyProjectsWithData(t *testing.T) {
	t.Helper()
	variables := writeFile(t, filepath.Join(t.TempDir(), "env"), []byte("TITLE=first\nDB_PASSWORD=frozen-wiki-password\n"))
	c.must(t, 1, "image", "load", "-f", filepath.Join(frozen, compat.Latest, "declared.tar"))
	c.must(t, 1, "apply", "-f", frozen+"/sample/cache/compose.yaml")
	c.must(t, 1, "apply", "-f", frozen+"/sample/wiki/compose.yaml", "--env-file", variables)
	c.apply(t, 1, "alice", replicatedPair)
	for _, key := range []string{"deployment/cache/cache", "deployment/wiki/wiki", "deployment/pair"} {
		c.awaitReady(t, 1, key)
	}

	note := writeFile(t, filepath.Join(t.TempDir(), "note"), []byte("kept"))
	for _, place := range c.notedPlaces(t) {
		c.must(t, 1, "cp", note, place+"/note")
	}
}

// deployProjectsWithDataAgain applies the same files as applyProjectsWithData, and checks the notes.
func (c *cluster) deployProjectsWithDataAgain(t *testing.T) {
	t.Helper()
	variables := writeFile(t, filepath.Join(t.TempDir(), "env"), []byte("TITLE=first\nDB_PASSWORD=frozen-wiki-password\n"))
	c.must(t, 1, "apply", "--wait", "-f", frozen+"/sample/cache/compose.yaml")
	c.must(t, 1, "apply", "--wait", "-f", frozen+"/sample/wiki/compose.yaml", "--env-file", variables)
	c.apply(t, 1, "alice", replicatedPair)
	for _, place := range c.notedPlaces(t) {
		c.checkFiles(t, map[string]string{place + "/note": "kept"})
	}
}

// convertData converts the volumes of applyProjectsWithData, and checks that they can have a history, and have their notes.
func (c *cluster) convertData(t *testing.T) {
	t.Helper()
	for volume, dir := range c.placesOfData(t) {
		if !extents.Comparable(dir) {
			c.checkLacksHistory(t, volume)
		}
		c.must(t, 1, "volume", "convert", volume)
	}
	for volume, dir := range c.placesOfData(t) {
		if !extents.Comparable(dir) {
			t.Errorf("the files of %s in %s can't share blocks", volume, dir)
		}
	}
	c.deployProjectsWithDataAgain(t)
}

// checkLacksHistory checks that `peer why` says so, and names the volume once. Its machine looks every 30 seconds.
func (c *cluster) checkLacksHistory(t *testing.T, volume string) {
	t.Helper()
	var why string
	untilWithin(t, 2*time.Minute, volume+" is known to have no history", func() bool {
		why = c.ask(t, 1, "", "why", "--details", volume).out
		return strings.Contains(why, "it has no history")
	})
	if strings.Contains(why, volume+": "+volume) {
		t.Errorf("the remark repeats the name: %s", why)
	}
}

// placesOfData returns the directory of each volume's home. Each machine of a lab has its own.
func (c *cluster) placesOfData(t *testing.T) map[string]string {
	t.Helper()
	got, err := c.lab.Client(1).Volumes(t.Context(), &apiv1.VolumesRequest{})
	check(t, err)

	places := map[string]string{}
	for _, d := range got.GetData() {
		if d.GetRole() == "home" {
			places[client.KeyOf(d.GetKey()).String()] = d.GetDir()
		}
	}
	if len(places) == 0 {
		t.Fatal("no volume has a home")
	}
	return places
}
