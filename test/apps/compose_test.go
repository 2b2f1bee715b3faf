//go:build apps

package apps

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/test/dockertest"
)

// templates holds projects of others, each with code/compose.yaml. The test runs without them, too.
const templates = "../../../shared/compose/templates"

const (
	randomProjects = 40
	// benches is the number of projects that run at once.
	benches = 3
)

// bench is a Docker daemon and a lab of one machine. It runs one project at a time, since their ports would clash.
type bench struct {
	docker  dockertest.Daemon
	compose string
	lab     string
}

// Docker Compose and Starling run the same files, with the witness as their program. It must see the same under both, except for the
// differences in the guide's table.
//
// Debian's engine can't judge start_interval, subpath, umask, recursive, interface_name, gw_priority, or volumes of the type image. The
// test leaves out removedKeys, network_mode: host, external and driver_opts. The witness sees no published ports, and as a program in Go
// it raises its soft limit of open files.
func TestComposeAgainstDocker(t *testing.T) {
	dir := filepath.Join(cache, "compose")
	const install = `micromamba create -q -y -p "$DIR" --override-channels -c conda-forge docker-compose`
	shell(t, t.TempDir(), `[ -x "$DIR/bin/docker-compose" ] || `+install, "DIR="+dir)
	_, image := dockertest.Witness(t)
	idle := make(chan bench, benches)
	for n := range benches {
		idle <- newBench(t, fmt.Sprint("compose", n), dir+"/bin/docker-compose", image)
	}

	projects := map[string]func(t *testing.T, root string){}
	for seed := range uint64(randomProjects) {
		projects[fmt.Sprint("random-", seed)] = func(t *testing.T, root string) { writeRandom(t, root, seed) }
	}
	found, _ := filepath.Glob(templates + "/*")
	for _, dir := range found {
		projects[filepath.Base(dir)] = func(t *testing.T, root string) { check(t, os.CopyFS(root, os.DirFS(dir))) }
	}

	listed := dockertest.ListedDifferences(t)
	var judged, differences atomic.Int64
	var wg sync.WaitGroup
	for name, write := range projects {
		b := <-idle
		wg.Go(func() {
			t.Run(name, func(t *testing.T) {
				for _, line := range b.compare(t, write, listed) {
					t.Error(line)
					differences.Add(1)
				}
				judged.Add(1)
			})
			idle <- b
		})
	}
	wg.Wait()
	t.Logf("%d of %d projects were judged, with %d differences that the guide lacks", judged.Load(), len(projects), differences.Load())

	if judged.Load() >= randomProjects { // otherwise, -run has chosen a few
		for _, fact := range listed.Unseen() {
			t.Errorf("the guide lists %s as a difference, but there is none", fact)
		}
	}
}

func newBench(t *testing.T, name, compose, image string) bench {
	l := lab{t}
	l.try("lab", "down", "--name", name) // of a run that was interrupted
	t.Cleanup(func() { l.must("lab", "down", "--name", name) })
	l.must("lab", "up", "--name", name, "--nodes", "1", "--cpu", "256", "--memory", "1024Gi")
	l.must("--lab", name+"/1", "image", "load", "-f", image)

	b := bench{docker: dockertest.Start(t), compose: compose, lab: name}
	b.docker.Must(t, "docker", "load", "-i", image)
	return b
}

// side runs a copy of a project under Docker or under Starling.
type side struct {
	root     string
	up, down func() (string, error)
	journal  journal
}

// run runs a command for a project below a root, and returns its output. Its errors become part of the error.
func run(t *testing.T, root string, cmd *exec.Cmd) (string, error) {
	var complaints strings.Builder
	cmd.Env = append(cmd.Env, "ROOT="+root, "HOME=/nonexistent", "PWD="+root+"/code")
	cmd.Dir, cmd.Stderr = root+"/code", &complaints
	timer := time.AfterFunc(patience, func() { cmd.Process.Kill() })
	defer timer.Stop()

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, complaints.String()[max(complaints.Len()-600, 0):])
	}
	t.Log(strings.Join(leftOut.FindAllString(string(out)+complaints.String(), -1), "\n"))
	return string(out), nil
}

// sides writes the project twice, and returns its sides: that of Docker, and that of Starling.
func (b bench) sides(t *testing.T, write func(*testing.T, string)) [2]*side {
	name := fmt.Sprint("p", projectNumber.Add(1))
	peer, err := filepath.Abs(*program)
	check(t, err)

	theirs, ours := &side{root: t.TempDir()}, &side{root: t.TempDir()}
	compose := func(args ...string) (string, error) {
		return run(t, theirs.root, b.docker.Command(append([]string{b.compose, "-p", name, "-f", "compose.yaml"}, args...)...))
	}
	starling := func(verb string) (string, error) {
		return run(t, ours.root, exec.Command(peer, "--lab", b.lab+"/1", verb, "--project", name, "-f", "compose.yaml"))
	}
	theirs.up = func() (string, error) { return compose("up", "-d") }
	theirs.down = func() (string, error) { return compose("down", "-v") }
	ours.up = func() (string, error) { return starling("apply") }
	ours.down = func() (string, error) { return starling("delete") }

	for _, s := range []*side{theirs, ours} {
		write(t, s.root)
		adapt(t, s.root)
	}
	config, err := compose("config", "--format", "json")
	if err != nil {
		t.Skip("unjudged, since Docker Compose refuses the file: ", err)
	}

	var project resolved
	check(t, json.Unmarshal([]byte(config), &project))
	for _, s := range project.Services {
		for _, v := range s.Volumes {
			if v.Type == "bind" && !strings.HasPrefix(v.Source+"/", theirs.root+"/") {
				t.Skipf("unjudged, since it still mounts %s of the machine", v.Source)
			}
		}
	}
	theirs.journal, ours.journal = newJournal(t, theirs.root, project), newJournal(t, ours.root, project)
	return [2]*side{theirs, ours}
}

// compare runs a project on both sides, and returns the differences that are not listed.
func (b bench) compare(t *testing.T, write func(*testing.T, string), listed *dockertest.Differences) (unexpected []string) {
	sides := b.sides(t, write)
	theirs, ours := sides[0], sides[1]
	stop := sync.OnceFunc(func() {
		var wg sync.WaitGroup
		for _, s := range sides {
			wg.Go(func() { s.down() }) // the journal shows a failure
		}
		wg.Wait()
		await(t, patience/4, ours.journal.isDown)
	})
	defer stop()

	_, refusal := ours.up()
	if _, err := theirs.up(); err != nil || !await(t, patience/4, theirs.journal.isUp) {
		t.Skip("unjudged, since Docker does not run it: ", err)
	}
	if refusal != nil {
		return []string{"it runs only in Docker: " + refusal.Error()}
	}
	if !await(t, patience/2, ours.journal.isUp) {
		why, _ := lab{t}.try("--lab", b.lab+"/1", "why", ours.journal.project.Name)
		return []string{"it runs only in Docker:\n" + why}
	}

	compare := func(roles ...string) (lines []string) {
		for service := range ours.journal.project.Services {
			for _, role := range roles {
				for _, line := range listed.Compare(theirs.journal.facts(service, role), ours.journal.facts(service, role)) {
					lines = append(lines, fmt.Sprintf("%s, %s: %s", service, role, line))
				}
			}
		}
		return lines
	}
	for _, s := range sides {
		s.journal.write(t, "names", strings.Join(s.journal.project.names(), " "))
	}
	await(t, patience/2, func() bool { // names take a moment to spread
		unexpected = compare("names")
		return theirs.journal.hasTriedNames() && len(unexpected) == 0
	})

	stop()
	return append(unexpected, compare("program", "probe", "order",
		"pre_start-1", "pre_start-2", "post_start-1", "post_start-2", "pre_stop-1", "pre_stop-2")...)
}

// await reports whether a condition holds within a limit.
func await(t *testing.T, limit time.Duration, holds func() bool) bool {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()

	for !holds() {
		if !syncs.After(ctx, 200*time.Millisecond) {
			return false
		}
	}
	return true
}

var (
	projectNumber atomic.Int64
	leftOut       = regexp.MustCompile(`(?m)^left out.*`)
)
