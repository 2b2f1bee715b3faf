//go:build system

package e2e

import (
	"os"
	"strings"
	"testing"

	"starling.dev/starling/test/sshtest"
)

// Commands and their streams work over SSH. A context skips a machine whose peer is down.
func TestCommandsOverSSH(t *testing.T) {
	c := need(t)
	config := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", config)
	host := func(n int) string {
		return sshtest.Serve(t, "PATH="+c.dir+":"+os.Getenv("PATH"), "PEER_SOCKET="+c.lab.Socket(n))
	}
	m2, m3 := host(2), host(3)
	works := func(input, line string, parts ...string) {
		t.Helper()
		says(t, c.program(t, input, strings.Fields(line)...).String(), append([]string{"exit code 0"}, parts...)...)
	}
	c.remove(t, "pod/far")
	c.whole(t)
	works(podSpec{name: "far", args: serve}.String(), "--on ssh://"+m2+" apply -f -", "pod/far created")
	works("", "context add all "+m2, "all *", m2, c.lab.Address(1).String(), c.lab.Address(3).String())
	works("", "context add shop "+m3+" "+m2, "shop *")
	works("", "wait far")
	works("", "exec far -- /bin/hello --get http://[::1]:8080/", "hello from far")
	works("", "image load -f "+c.archive(helloImage), helloImage, "m3")
	works("", "metrics", "starling_objects")
	works("", "machine add "+m2, "is in the cluster already, as m2")
	works("", "context use all -n staging")
	works("", "machine add "+m3)
	works("", "context use shop", "staging")
	refuses(t, c.program(t, "", "--on", "shpo", "status"), `no context "shpo"`)
	refuses(t, c.program(t, "", "--on", "ssh://-oProxyCommand=x", "status"), "not a destination")
	refuses(t, c.program(t, "", "--on", "shop", "leave"), "acts on the machine that it runs on")

	c.laboratory(t, "kill", "3", "--peer")
	works("", "get far", "far", m3, "using "+m2)
	file := config + "/starling/contexts.json"
	writeFile(t, file, []byte(strings.ReplaceAll(string(readFile(t, file)), `"cluster": "`, `"cluster": "other`)))
	refuses(t, c.program(t, "", "delete", "pod/far"), "no longer a member")
}
