//go:build system

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/sim/lab"
)

// sees returns the content of a file in /proc of a pod's container, or the error.
func (s seen) sees(file string) string {
	content, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", s.number("containers.app.pid"), file))
	if err != nil {
		return err.Error()
	}
	return string(content)
}

// created returns a text with the names of the files that appear in a directory during a call.
func created(t *testing.T, dir string, call func()) string {
	events, _ := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	defer unix.Close(events)
	if _, err := unix.InotifyAddWatch(events, dir, unix.IN_CREATE); err != nil {
		t.Fatal(err)
	}
	call()
	buf := make([]byte, 1<<20)
	n, _ := unix.Read(events, buf)
	return string(buf[:max(n, 0)])
}

const withSecret = `kind: Secret
name: db
spec: {generate: {password: 32}, values: {user: alice}}
---
kind: Pod
name: app
spec:
  onLoss: wait
  require: {node.hostname: m3}
  containers:
    app:
      image: localhost/hello:1
      user: "1000"
      env: {URL: "db://${secret/db:user}:${secret/db:password}@db/$${secret/x:y}"}
      mounts: {all: {secret: db, path: /run/db}, one: {secret: db, file: user, path: /etc/user}}
`

// deleteSecretAndBringItBack deletes secret/db with its pod at one machine, and restores its password at another.
func (c *cluster) deleteSecretAndBringItBack(t *testing.T, password string) {
	t.Helper()
	refuses(t, c.ask(t, 1, "", "delete", "pod/app", "secret/db"), "secret/db will be deleted", "--yes")
	c.must(t, 1, "delete", "pod/app", "secret/db", "--yes")
	refuses(t, c.ask(t, 1, "", "secret", "check", "db"), "kept until")
	c.must(t, 3, "rollback", "secret/db")
	says(t, c.must(t, 3, "secret", "reveal", "db", "password"), password)
}

// A value reaches its container, also after a power cut. It is on no disk, in no answer and in no arguments. A deletion
// keeps it for a rollback, and --now erases it, also on a machine that was away.
func TestSecretReachesItsContainerOnly(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/app", "secret/db")
	c.whole(t)
	says(t, c.apply(t, 1, "alice", withSecret).String(), "secret/db created", "held by")
	reveal := func() string { return strings.TrimSpace(c.must(t, 2, "secret", "reveal", "db", "password")) }
	gets := func(password string) (s seen) {
		t.Helper()
		until(t, "app runs with the password", func() bool { // a pod may be ready before runc has executed its program
			s = c.current(t, 1, "app")
			return s.ready() && strings.Contains(s.sees("environ"), "URL=db://alice:"+password+"@db/${secret/x:y}\x00") &&
				s.sees("root/run/db/password") == password && s.sees("root/etc/user") == "alice"
		})
		return s
	}
	first := reveal()
	refuses(t, c.ask(t, 2, "", "secret", "reveal", "bd", "password"), "secret/bd does not exist")
	gets(first)
	says(t, c.apply(t, 2, "bob", withSecret).out, "secret/db unchanged")
	says(t, created(t, datadir.Memory(), func() { c.must(t, 1, "exec", "app", "--", "/bin/hello", "--get", "http://[::1]:8080/") }), "runc-process")
	if c.hides(t, first); len(first) != 32 || strings.Contains(c.must(t, 3, "status", "app", "-o", "json"), first) {
		t.Errorf("the status shows the value %q", first)
	}
	forms := []string{first} // and as each machine has encrypted it
	files, _ := filepath.Glob(filepath.Join(lab.DataDir, labName, "*/data/secrets/default_db_*"))
	for _, file := range files {
		forms = append(forms, string(readFile(t, file)))
	}
	says(t, fmt.Sprint(c.find(forms...)), "1/data/secrets", "2/data/secrets", "3/data/secrets")

	c.laboratory(t, "kill", "3")
	says(t, c.ask(t, 1, "", "secret", "rotate", "db", "password").String(), "not yet changed on m3")
	c.laboratory(t, "start", "3")
	if gets(reveal()); reveal() == first {
		t.Error("the value was not rotated")
	}
	c.must(t, 1, "rollback", "secret/db")
	before := gets(first).number("containers.app.pid")
	c.laboratory(t, "kill", "3")
	c.laboratory(t, "start", "3")
	pid, memory := gets(first).number("containers.app.pid"), string(datadir.Of(c.lab.Namespace(3)))
	if pid == before || findInFiles(memory, forms) == nil {
		t.Fatal("the pod did not get its value again on m3")
	}

	refuses(t, c.ask(t, 1, "half a certificate", "secret", "set", "db", "pem"), "a certificate and its key")
	c.must(t, 1, "secret", "unset", "db", "user")
	c.await(t, 1, "app", "blocked", func(s seen) bool { return s.GetObject().GetVerdict() == "blocked" })
	if says(t, c.must(t, 1, "why", "app"), `secret/db, which has no value "user"`); !alive(pid) {
		t.Error("the container has ended")
	}
	refuses(t, c.ask(t, 1, "", "delete", "secret/db"), "used by pod/app")
	c.laboratory(t, "kill", "2")
	c.deleteSecretAndBringItBack(t, first)
	says(t, c.ask(t, 3, "", "delete", "secret/db", "--yes", "--now").String(), "not yet erased on m2;")
	refuses(t, c.ask(t, 1, "", "secret", "check", "db"), "erased on m2")
	c.laboratory(t, "start", "2")
	until(t, "all have erased it", func() bool { return c.ask(t, 1, "", "secret", "check", "db").code == 0 })
	c.awaitGone(t, 3, "app")
	if err := errors.Join(c.find(forms...), findInFiles(memory, forms)); err != nil {
		t.Error(err)
	}
	if left, _ := filepath.Glob(filepath.Join(lab.DataDir, labName, "*/data/secrets/default_db_*")); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
	says(t, c.ask(t, 1, "", "rollback", "secret/db").String(), "password was erased")
}

// A changed variable restarts a deployment's pods without a failed request. A changed file reaches them with a signal.
func TestChangedConfigRollsOut(t *testing.T) {
	takeCores(t)
	c := need(t)
	c.remove(t, "site/shop", "deployment/web", "config/web", "config/pages")
	config := func(greeting, page string) string {
		return join("kind: Config\nname: web\nspec: {values: {greeting: "+greeting+"}}\n", "kind: Config\nname: pages\nspec: {files: {index.html: "+page+"}}\n")
	}
	uses := "      env: {GREETING: \"${config/web:greeting}\"}\n      mounts: {pages: {config: pages, path: /www}}\n      onChange: SIGHUP\n"
	spec := strings.NewReplacer("replicas: 5", "replicas: 2", "      ports:", uses+"      ports:").Replace(shop)
	inClear := strings.Replace(spec, "env: {", "env: {DB_PASSWORD: oops, ", 1)
	refuses(t, c.ask(t, 1, inClear, "apply", "-f", "-"), "peer secret set default/web DB_PASSWORD")
	c.apply(t, 1, "alice", spec)
	until(t, "the deployment says what it lacks", func() bool {
		return strings.Contains(c.must(t, 1, "why", "deployment/web"), "config/web, which does not exist")
	})
	rollOut := func(greeting, page string) (pids map[string]int64) {
		t.Helper()
		c.apply(t, 1, "alice", config(greeting, page))
		web := c.awaitReady(t, 1, "deployment/web")
		for _, slot := range []string{"slots.0.pod", "slots.1.pod"} {
			if pod := c.current(t, 1, web.status(slot)); !strings.Contains(pod.sees("environ"), "GREETING="+greeting) || pod.sees("root/www/index.html") != page {
				t.Errorf("%s has %q and %q", web.status(slot), pod.sees("environ"), pod.sees("root/www/index.html"))
			}
		}
		return c.processes(t)
	}
	rollOut("hello", "one")
	site := clientAt(func(f func() error) error { return c.lab.Within(2, f) }, netip.AddrPortFrom(c.lab.Address(1), 80))
	until(t, "the site answers", func() bool { _, err := get(site, "http://shop.example.com/"); return err == nil })
	defer startTraffic("site", site, "http://shop.example.com/").end(t)
	says(t, c.ask(t, 1, config("salut", "two"), "plan", "-f", "-").out, "deployment/web: container app restarts", "deployment/web: container app gets the new files and SIGHUP")
	if before, after := rollOut("salut", "two"), rollOut("salut", "three"); !maps.Equal(before, after) {
		t.Errorf("the containers were %v, and are %v", before, after)
	}
	until(t, "the program has got the signal", func() bool { return strings.Contains(c.must(t, 1, "logs", "deployment/web"), "asked to reload") })
}

// The value of user is too short to be masked.
func TestOutputOfPodWithShortPasswordStaysOutOfItsStatus(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/app", "secret/db")
	failing := strings.NewReplacer("  require: {node.hostname: m3}\n", "", `user: "1000"`, "args: [--nonsense]")
	withShort := strings.Replace(withSecret, "generate: {password: 32}, values: {", "values: {password: short, ", 1)
	c.apply(t, 1, "alice", failing.Replace(withShort))
	var why string
	until(t, "the container has failed", func() bool {
		why = c.must(t, 1, "why", "app")
		return strings.Contains(why, "exited with code")
	})
	if says(t, why, "peer logs pod/app --previous"); strings.Contains(why, "its last lines:") {
		t.Error(why)
	}
}

func TestStatusAndLogsMaskCredentials(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/masked", "secret/masked")
	// The program prints its usage, which contains the value.
	c.apply(t, 1, "alice", `kind: Secret
name: masked
spec: {values: {password: "to fill at the start"}}
---
kind: Pod
name: masked
spec:
  containers:
    app: {image: localhost/hello:1, args: [--nonsense], env: {PASSWORD: "${secret/masked:password}"}}
`)
	var why string
	until(t, "the container has failed", func() bool {
		why = c.must(t, 1, "why", "pod/masked", "--details")
		return strings.Contains(why, "exited with code")
	})
	says(t, why, "bytes of memory ***")

	for n := 1; n <= 3; n++ {
		says(t, c.must(t, n, "logs", "pod/masked", "--grep", "bytes of memory"), "bytes of memory ***")
		says(t, c.must(t, n, "logs", "pod/masked", "--raw"), "to fill at the start")
	}

	c.must(t, 1, "delete", "pod/masked")
	until(t, "the pod is gone", func() bool { return c.ask(t, 1, "", "get", "pod/masked").code != 0 })
	c.must(t, 1, "delete", "secret/masked", "--now", "--yes")
	until(t, "all have erased the value", func() bool { return c.ask(t, 1, "", "secret", "check", "masked").code == 0 })
	c.apply(t, 1, "alice", `{kind: Secret, name: masked, spec: {values: {password: another}}}`)
	says(t, c.must(t, 2, "logs", "pod/masked", "--all"), "bytes of memory ***")
	says(t, c.must(t, 2, "logs", "pod/masked", "--all", "--raw"), "to fill at the start")
}

func TestCheckFindsDamagedValue(t *testing.T) {
	c := need(t)
	c.remove(t, "secret/frail")
	c.must(t, 1, "secret", "generate", "frail", "password")
	until(t, "all have it", func() bool { return c.ask(t, 1, "", "secret", "check", "frail").code == 0 })
	files, _ := filepath.Glob(filepath.Join(lab.DataDir, labName, "3/data/secrets/default_frail_*"))
	if len(files) != 1 || os.Truncate(files[0], 1) != nil {
		t.Fatalf("can't damage %v", files)
	}
	refuses(t, c.ask(t, 1, "", "secret", "check", "frail"), "up to date on m3")
}

// Both sides of a partition generate a password under the same name. Neither one is lost.
func TestSecretThatWasCreatedTwice(t *testing.T) {
	c := need(t)
	c.remove(t, "secret/twice")
	c.whole(t)
	const spec = "kind: Secret\nname: twice\nspec: {generate: {password: 32}}\n"
	reveal := func(n int, name string) string { return c.must(t, n, "secret", "reveal", "twice", name) }
	c.laboratory(t, "partition", "1/2,3")
	c.apply(t, 1, "alice", spec)
	c.apply(t, 2, "bob", spec)
	want := map[string]bool{reveal(1, "password"): true, reveal(2, "password"): true}
	c.laboratory(t, "heal")
	c.await(t, 1, "secret/twice", "in conflict", func(s seen) bool { return len(s.GetObject().GetConflicts()) > 0 })
	says(t, c.apply(t, 1, "alice", spec).err, "kept as password.other")
	until(t, "all have both values", func() bool { return c.ask(t, 1, "", "secret", "check", "twice").code == 0 })
	if got := map[string]bool{reveal(1, "password"): true, reveal(1, "password.other"): true}; len(got) != 2 || !maps.Equal(got, want) {
		t.Errorf("the passwords were %v, and are %v", want, got)
	}
}

// A database outlives the file that made it, and still needs its password.
func TestGeneratedPasswordOutlivesItsFile(t *testing.T) {
	c := need(t)
	c.remove(t, "secret/lasting")
	const spec = "{kind: Secret, name: lasting, spec: {generate: {password: 32}}}\n---\n{kind: Config, name: lasting, spec: {values: {a: b}}}"
	changeSet := regexp.MustCompile(`change set (\w+)`)
	set := changeSet.FindStringSubmatch(c.apply(t, 1, "alice", spec).String())[1]
	password := c.must(t, 1, "secret", "reveal", "lasting", "password")
	says(t, c.ask(t, 1, "", "rollback", set).String(), "config/lasting deleted", "secret/lasting was kept")
	set = changeSet.FindStringSubmatch(c.apply(t, 1, "alice", strings.Replace(spec, "32", "32, second: 32", 1)).String())[1]
	c.must(t, 1, "rollback", set)
	c.must(t, 1, "secret", "reveal", "lasting", "second")
	c.apply(t, 1, "alice", spec)
	says(t, c.ask(t, 1, spec, "delete", "-f", "-").String(), "config/lasting deleted", "the data stays, in secret/lasting")
	says(t, c.must(t, 1, "secret", "reveal", "lasting", "password"), password)
}

func TestDeletionErasesValuesOfAnInterruptedWrite(t *testing.T) {
	c := need(t)
	c.must(t, 1, "secret", "generate", "torn", "password")
	unwritten := filepath.Join(lab.DataDir, labName, "1/data/secrets/default_torn_sealed-"+strings.Repeat("0", 32))
	writeFile(t, unwritten, []byte("stored just before a crash"))
	c.must(t, 1, "delete", "secret/torn", "--yes", "--now")
	until(t, "the value is erased", func() bool { _, err := os.Stat(unwritten); return err != nil })
}
