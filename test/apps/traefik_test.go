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

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/test/dockertest"
)

var rewrite = flag.Bool("rewrite", false, "record the answers of the proxies")

// publicAddress is an address of the daemon's network that is not the loopback's.
const publicAddress = "192.0.2.1"

var testHost = regexp.MustCompile(`[\w-]+(\.lab)?\.test\b`)

// The tests of package compose compare the sites of the same projects with these records.
func TestTraefikAnswersAsRecorded(t *testing.T) {
	d := dockertest.Start(t)
	d.InNetwork(t, "ip", "address", "add", publicAddress, "dev", "lo")

	d.Must(t, "docker", "load", "-i", archiveOf(t, "traefik"))
	d.Must(t, "docker", "load", "-i", namedImage(t))

	checkRecords(t, "traefik", func(t *testing.T, file, shared string) string { return answersOfTraefik(t, d, file, shared) })
}

// checkRecords compares a proxy's answers for each project in a folder with its record. shared is the file with the proxy: that of the
// same name in the folder shared, or else the project's own.
func checkRecords(t *testing.T, folder string, answers func(t *testing.T, file, shared string) string) {
	projects, err := filepath.Glob("../../compose/testdata/" + folder + "/*.yaml")
	check(t, err)
	for _, file := range projects {
		t.Run(filepath.Base(file), func(t *testing.T) {
			shared := filepath.Join(filepath.Dir(file), "shared", filepath.Base(file))
			if _, err := os.Stat(shared); err != nil {
				shared = file
			}

			got, record := answers(t, file, shared), strings.TrimSuffix(file, "yaml")+"txt"
			if *rewrite {
				check(t, os.WriteFile(record, []byte(got), 0o644))
			}
			if got != contentOf(t, record) {
				t.Errorf("this differs from %s:\n%s", record, got)
			}
		})
	}
}

// recordOf returns a line for each host in a project's file and some paths, with the answers to a visit.
func recordOf(t *testing.T, file string, visit func(target string) string) (lines string) {
	hosts := testHost.FindAllString(strings.ReplaceAll(contentOf(t, file), "*.lab.test", ""), -1)
	slices.Sort(hosts)
	for _, host := range slices.Compact(hosts) {
		for _, path := range []string{"/", "/admin", "/admin/users", "/admin.php"} {
			lines += fmt.Sprintln(host, path, visit(host+path))
		}
	}
	return lines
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

// answersOfTraefik runs a project and that of its proxy, and returns their record with the answers by HTTP and HTTPS.
func answersOfTraefik(t *testing.T, d dockertest.Daemon, file, shared string) string {
	names := map[string]string{shared: "edge", file: "p"}
	compose := func(of string, args ...string) string {
		return d.Must(t, "docker-compose", append([]string{"-f", of, "-p", names[of]}, args...)...)
	}
	defer compose(shared, "down", "-t", "0")
	compose(shared, "up", "-d", "--scale", "proxy=0")
	if shared != file {
		defer compose(file, "down", "-t", "0")
		compose(file, "up", "-d")
	}
	compose(shared, "up", "-d") // so Traefik finds all containers at once

	lab{t}.until("Traefik serves open.test", "", func() (string, bool) {
		return d.Must(t, "sh", "-c", "docker logs "+names[shared]+"_proxy_1 2>&1"), strings.Contains(visit(t, d, "open.test/"), "open")
	})
	return recordOf(t, file, func(target string) string { return visit(t, d, target) })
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
