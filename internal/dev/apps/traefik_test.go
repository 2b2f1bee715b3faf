//go:build apps

package apps

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/internal/dev/dockertest"
	"starling.dev/starling/oci/testimage"
)

var rewrite = flag.Bool("rewrite", false, "record the answers of Traefik")

// publicAddress is an address of the daemon's network that is not the loopback's.
const publicAddress = "192.0.2.1"

var testHost = regexp.MustCompile(`[\w-]+\.test\b`)

// The tests of package compose compare the sites of the same projects with these records.
func TestTraefikAnswersAsRecorded(t *testing.T) {
	d := dockertest.Start(t)
	d.InNetwork(t, "ip", "address", "add", publicAddress, "dev", "lo")

	d.Must(t, "docker", "load", "-i", archiveOf(t, "traefik"))
	d.Must(t, "docker", "load", "-i", namedImage(t))

	projects, err := filepath.Glob("../../../compose/testdata/traefik/*.yaml")
	check(t, err)
	for _, file := range projects {
		t.Run(filepath.Base(file), func(t *testing.T) {
			got, record := answersOfTraefik(t, d, file), strings.TrimSuffix(file, "yaml")+"txt"
			if *rewrite {
				check(t, os.WriteFile(record, []byte(got), 0o644))
			}
			if got != contentOf(t, record) {
				t.Errorf("this differs from %s:\n%s", record, got)
			}
		})
	}
}

// namedImage returns a file with the image localhost/named:1.
func namedImage(t *testing.T) string {
	program := filepath.Join(t.TempDir(), "named")
	check(t, testimage.Compile(t.Context(), ".", "./testdata/named", program))

	archive, err := os.Create(program + ".tar")
	check(t, err)
	defer archive.Close()
	check(t, testimage.Build(t.Context(), archive, testimage.Options{Ref: "localhost/named:1", Binary: program}))
	return archive.Name()
}

// answersOfTraefik runs a project, and returns a line for each of its hosts and some paths, with the answers by HTTP and HTTPS.
func answersOfTraefik(t *testing.T, d dockertest.Daemon, file string) (lines string) {
	compose := func(args ...string) string {
		return d.Must(t, "docker-compose", append([]string{"-f", file, "-p", "p"}, args...)...)
	}
	defer compose("down", "-t", "0")
	compose("up", "-d", "--scale", "proxy=0")
	compose("up", "-d") // so Traefik finds all containers at once

	lab{t}.until("Traefik serves open.test", "", func() (string, bool) {
		return d.Must(t, "sh", "-c", "docker logs p_proxy_1 2>&1"), strings.Contains(visit(t, d, "open.test/"), "open")
	})

	hosts := testHost.FindAllString(contentOf(t, file), -1)
	slices.Sort(hosts)
	for _, host := range slices.Compact(hosts) {
		for _, path := range []string{"/", "/admin", "/admin/users", "/admin.php"} {
			lines += fmt.Sprintln(host, path, visit(t, d, host+path))
		}
	}
	return lines
}

// visit returns the answers to a stranger by HTTP and HTTPS. Each is the name of a service, a status, or 000 for none.
func visit(t *testing.T, d dockertest.Daemon, target string) string {
	var answers []string
	for _, scheme := range []string{"http://", "https://"} {
		const curl = `curl -skm 3 --connect-to "::$0:" -w '|%{http_code}' "$1" || true`
		body, answer, _ := strings.Cut(d.InNetwork(t, "sh", "-c", curl, publicAddress, scheme+target), "|")
		if answer == "200" {
			answer = body
		}
		answers = append(answers, answer)
	}
	return strings.Join(answers, " ")
}
