//go:build system

package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/test/dockertest"
)

// question is a run of the witness in a service's container.
type question struct {
	service string
	flags   []string // of exec
	dial    []string
}

var questions = []question{
	{service: "plain", dial: []string{"plain:8080", "tuned:8080", "nickname:8080", "tuned:9", "!files:8080"}},
	{service: "plain", dial: []string{
		"first.corp.test:8080", "second.corp.test:8080", "oracle_mail_1:8080", "oracle_mail_2:8080", "oracle_mail_3:8080",
		"tuned.oracle_front:8080", "nickname.oracle_front:8080", "oracle_tuned_1.oracle_front:8080",
	}},
	{service: "short", dial: []string{"first:8080", "first.corp.test:8080"}},
	{service: "agent", flags: []string{"-e", "MACHINE=" + thisMachine()}},
	{service: "plain", flags: []string{"-u", "nobody", "-w", "/seen", "-e", "FROM_IMAGE=exec", "-e", "MORE=1"}},
	{service: "tuned", dial: []string{"plain:8080", "files:8080", "files:8081"}},
	{service: "files", dial: []string{"localhost:8081", "!plain:8080"}},
	{service: "sealed", dial: []string{"localhost:8080"}},
	{service: "guest", dial: []string{"localhost:8080", "tuned:8080"}},
}

// thisMachine returns the host name that Docker and the lab's machines share.
func thisMachine() string {
	name, _ := os.Hostname()
	return name
}

// A container sees the same under Docker and under Starling, except for the differences in the guide's table.
func TestComposeMeansWhatItMeansInDocker(t *testing.T) {
	c := need(t)
	witness, image := dockertest.Witness(t)
	d, file, listed := dockertest.Start(t), oracleProject(t), dockertest.ListedDifferences(t)

	c.remove(t, "secret/oracle/token")
	for _, mounted := range []string{"tree-zip", "written-zip", "many-zip", "key", "store"} {
		c.remove(t, "secret/oracle/compose-"+mounted)
	}
	for _, volume := range []string{"written", "store", "empty", "missing", "of-root", "of-user", "new"} {
		c.remove(t, "volume/oracle/"+volume)
	}
	for _, replica := range []string{"plain-0", "tuned-0", "files-0", "sealed-0", "mail-0", "mail-1", "short-0", "agent-0"} {
		c.remove(t, "volume/oracle/"+replica+"-image-volumes")
	}
	c.must(t, 1, "image", "load", "-f", image)
	if a := c.ask(t, 1, "", "apply", "-f", file); a.code != 0 || strings.Contains(a.String(), "left out") {
		t.Fatal(a)
	}
	defer c.must(t, 1, "delete", "-f", file)

	d.Must(t, "docker", "load", "-i", image)
	d.Must(t, "docker-compose", "-f", file, "up", "-d")

	// After a restart, a file in the image's VOLUME names the signal that has stopped the program.
	for _, service := range []string{"plain", "tuned"} {
		c.awaitReady(t, 1, "deployment/oracle/"+service)
		until(t, service+" has its signal handler", func() bool {
			return strings.Contains(c.ask(t, 1, "", "logs", "oracle/"+service).out, "serving") &&
				strings.Contains(d.Must(t, "docker", "logs", "oracle_"+service+"_1"), "serving")
		})
		c.must(t, 1, "restart", "deployment/oracle/"+service)
	}
	d.Must(t, "docker", "restart", "oracle_plain_1", "oracle_tuned_1")

	var unexpected []string
	defer func() {
		for _, line := range unexpected {
			t.Error(line)
		}
	}()
	until(t, "the containers report the same as in Docker", func() bool { // programs start, and names spread
		published := []string{witness, "connect", "127.0.0.1:18084"}
		theirs := d.InNetwork(t, published...)
		ours := c.program(t, "", append([]string{"lab", "exec", "--name", labName, "1", "--"}, published...)...)

		unexpected = listed.Compare(theirs, ours.out)
		for _, q := range questions {
			unexpected = append(unexpected, q.differences(t, c, d, listed)...)
		}
		return len(unexpected) == 0
	})

	for _, fact := range listed.Refuted() {
		t.Errorf("the guide lists %s as a difference, but there is none", fact)
	}
}

// differences asks both containers, and returns the differences that are not listed.
func (q question) differences(t *testing.T, c *cluster, d dockertest.Daemon, listed *dockertest.Differences) (lines []string) {
	report := append([]string{"/bin/witness", "report"}, q.dial...)
	ours := c.ask(t, 1, "", slices.Concat([]string{"exec"}, q.flags, []string{"oracle/" + q.service, "--"}, report)...)
	if ours.code != 0 {
		return []string{q.service + ": " + ours.err}
	}

	theirs := d.Must(t, "docker", slices.Concat([]string{"exec"}, q.flags, []string{"oracle_" + q.service + "_1"}, report)...)
	for _, line := range listed.Compare(theirs, ours.out) {
		lines = append(lines, q.service+": "+line)
	}
	return lines
}

// oracleProject writes a Compose file and the files that it mounts, whose modes and owners git would not keep.
func oracleProject(t *testing.T) string {
	type entry struct {
		name    string
		mode    fs.FileMode
		owner   int
		content string
	}
	entries := []entry{
		{"key", 0o600, 1000, "key"}, {"store", 0o660, 999, "{}"}, {"token", 0o400, 1000, "token"},
		{"empty", fs.ModeDir | fs.ModeSetgid | 0o770, 472, ""}, {"many", fs.ModeDir | 0o755, 1000, ""}, {"many/spool", fs.ModeDir | 0o700, 0, ""},
		{"many/link", fs.ModeSymlink, 1000, "7"},
	}
	for n := range 110 { // so many become an archive
		entries = append(entries, entry{fmt.Sprint("many/", n), 0o664, 1000, "\x00"})
	}
	for _, top := range []string{"tree", "written"} {
		entries = append(entries, []entry{
			{top, fs.ModeDir | 0o750, 1000, ""}, {top + "/spool", fs.ModeDir | fs.ModeSticky | 0o777, 0, ""},
			{top + "/team", fs.ModeDir | fs.ModeSetgid | 0o775, 999, ""},
			{top + "/sub", fs.ModeDir | 0o700, 999, ""}, {top + "/sub/private", 0o600, 999, "private"},
			{top + "/plain", 0o644, 0, "plain"}, {top + "/run", 0o750, 1000, "#!"}, {top + "/sub/.gitkeep", 0o644, 0, ""},
			{top + "/to-file", fs.ModeSymlink, 1000, "plain"}, {top + "/to-directory", fs.ModeSymlink, 0, "sub"},
			{top + "/to-container", fs.ModeSymlink, 0, "/etc/passwd"},
		}...)
	}

	compose, err := os.ReadFile("testdata/oracle/compose.yaml")
	check(t, err)
	dir := filepath.Join(t.TempDir(), "oracle")
	check(t, os.Mkdir(dir, 0o755))

	for _, e := range append(entries, entry{"compose.yaml", 0o644, 0, string(compose)}) {
		at := path.Join(dir, e.name)
		switch e.mode.Type() {
		case fs.ModeSymlink:
			check(t, os.Symlink(e.content, at))
		case fs.ModeDir:
			check(t, os.Mkdir(at, 0))
		default:
			check(t, os.WriteFile(at, []byte(e.content), 0))
		}

		check(t, os.Lchown(at, e.owner, e.owner))
		if e.mode.Type() != fs.ModeSymlink {
			check(t, os.Chmod(at, e.mode))
		}
	}
	return filepath.Join(dir, "compose.yaml")
}
