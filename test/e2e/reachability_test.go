//go:build system

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// prober prints those of its arguments, such as tcp/db/80, at which the mirror program answers.
const prober = `
import socket, sys
for target in sys.argv[1:]:
    protocol, host, port = target.split("/")
    try:
        s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM if protocol == "udp" else socket.SOCK_STREAM)
        s.settimeout(1)
        if protocol == "udp":
            s.sendto(b"who?", (host, int(port)))  # Docker's proxy may answer from another address
        else:
            s.connect((host, int(port)))
        if s.recv(64):
            print(target)
    except OSError:
        pass
`

// reachability is a lab whose first machine runs the projects home and blog, in Docker or itself.
type reachability struct {
	homeServer
	stranger stranger
}

// table returns who reaches which port of the service db, sorted. address is that of its container. inside runs a command in a
// service of a project.
func (r reachability) table(t *testing.T, address string, inside func(project, service string, command ...string) string) (rows []string) {
	machine := r.lab.Address(1).String()
	command := []string{"/usr/bin/python3", "-Sc", prober}
	for _, protocol := range []string{"tcp", "udp"} {
		for _, at := range []string{"db/80", address + "/80", machine + "/80", machine + "/7001", machine + "/7002", machine + "/7003"} {
			command = append(command, protocol+"/"+at)
		}
		command = append(command, protocol+"/127.0.0.1/7001", protocol+"/127.0.0.1/7003")
	}

	var outside []byte
	check(t, r.stranger.within(func() (err error) { outside, err = exec.Command(command[0], command[1:]...).Output(); return err }))
	for client, reached := range map[string]string{
		"its project": inside("home", "web", command...), "another project": inside("blog", "web", command...),
		"the machine": r.docker.InNetwork(t, command...), "a stranger": string(outside),
	} {
		for _, target := range strings.Fields(strings.NewReplacer(address+"/", "container/", machine+"/", "machine/").Replace(reached)) {
			rows = append(rows, client+": "+target)
		}
	}
	slices.Sort(rows)
	return rows
}

// With the same two projects, Starling admits no connection that Docker refuses.
func TestNothingIsMoreReachableThanInDocker(t *testing.T) {
	web := "\n  web: " + mirrorService(homeImage, "")
	h := newHomeServer(t, 1, web+"\n  db: "+mirrorService(homeImage, `ports: ["7001:80", "127.0.0.1:7003:81"]`)+
		"\n  game: "+mirrorService(homeImage, `ports: ["7002:80/udp"]`))
	r := reachability{h, stranger{h.lan(t)}}
	check(t, r.stranger.Up(t.Context()))
	blog := filepath.Join(t.TempDir(), "blog", "compose.yaml")
	check(t, os.Mkdir(filepath.Dir(blog), 0o755))
	check(t, os.WriteFile(blog, []byte("services:"+web), 0o644))
	h.shell(t, "docker-compose -f "+blog+" up -d")

	needed := []string{
		"a stranger: tcp/machine/7001", "a stranger: udp/machine/7002", "another project: tcp/machine/7001",
		"its project: tcp/db/80", "its project: udp/container/80", "the machine: tcp/127.0.0.1/7003",
	}
	await := func(table func() []string) (rows []string) {
		until(t, fmt.Sprint("these work: ", needed), func() bool {
			rows = table()
			return !slices.ContainsFunc(needed, func(row string) bool { return !slices.Contains(rows, row) })
		})
		return table() // the first may have begun before a program did
	}

	address := strings.TrimSpace(h.shell(t, "docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' home_db_1"))
	theirs := await(func() []string {
		return r.table(t, address, func(project, service string, command ...string) string {
			return h.docker.Must(t, "docker", append([]string{"exec", project + "_" + service + "_1"}, command...)...)
		})
	})

	h.shell(t, "docker save -o image.tar "+homeImage+"; docker-compose down; docker-compose -f "+blog+" down")
	h.must(t, 1, "image", "load", "-f", h.project+"/image.tar")
	for _, file := range []string{h.project + "/compose.yaml", blog} {
		h.must(t, 1, "apply", "-f", file, "--wait")
	}
	inPod := func(project, service string, command ...string) string {
		return h.must(t, 1, append([]string{"exec", project + "/" + service, "--"}, command...)...)
	}
	address = strings.TrimSpace(inPod("home", "web", "/usr/bin/python3", "-Sc", "import socket; print(socket.gethostbyname('db'))"))
	ours := await(func() []string { return r.table(t, address, inPod) })

	t.Logf("Docker:\n%s\nStarling:\n%s", strings.Join(theirs, "\n"), strings.Join(ours, "\n"))
	for _, row := range ours {
		if !slices.Contains(theirs, row) {
			t.Errorf("only Starling admits %s", row)
		}
	}
}
