package checks

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/netstack/service"
)

func TestAProgramThatDiedBehindItsScript(t *testing.T) {
	for programs, dead := range map[string]bool{"sh tail": true, "python3 sh tail": false} {
		k := newTalker(time.Hour)
		k.Inside = fakeInside{programs: strings.Fields(programs)}
		reads(t, k.says(1, "Traceback (most recent call last):", "ValueError: bad message"))

		k.pass(time.Minute)
		found := k.says(0)
		if got := len(found) == 1 && strings.Contains(found[0].GetRule(), `bad message"; it has written nothing since`); got != dead {
			t.Errorf("with %s: %v", programs, found)
		}
	}
}

func TestAnErrorWithTheAddressOfAPodThatIsGone(t *testing.T) {
	directory, cluster := service.NewDirectory(), netip.MustParsePrefix("fd00::/48")
	directory.Update(service.Change{Synced: true})

	for address, want := range map[string]int{"fd00::1:2:3": 1, "2001:db8::1:2:3": 0} {
		k := newTalker(time.Hour)
		k.says(3, "error: connect to ["+address+"]:80: connection refused")
		if found := k.check.KeptAddresses([]Container{k.Container}, directory, cluster); len(found) != want {
			t.Errorf("%s: %v", address, found)
		}
	}
}

func TestFilesThatAreNotOpened(t *testing.T) {
	b := newBox(time.Minute)
	b.Setup.Mounts = []pod.Mount{
		{Type: pod.MountValues, Path: "/conf"}, {Type: pod.MountValues, Path: "/etc/one", File: "a"},
		{Type: pod.MountValues, Path: "/etc/read", File: "b"}, {Type: pod.MountVolume, Path: "/data"},
	}
	unopened := func(Container, pod.Mount) []string { return []string{"a"} }

	found := Unopened([]Container{b.Container}, unopened, b.now)
	if len(found) != 1 || !strings.Contains(found[0].GetRule(), "has not opened /conf/a and /etc/one since") {
		t.Errorf("got %v", found)
	}
	reads(t, Unopened([]Container{b.Container}, unopened, b.Started))

	b.Setup.Signal = "SIGUSR1"
	if got := Unopened([]Container{b.Container}, unopened, b.now)[0].GetRemedy(); !strings.Contains(got, "only sends SIGUSR1") {
		t.Errorf("the remedy is %q", got)
	}
}

func TestScriptsBesideTheProgramNeedNotBeOpened(t *testing.T) {
	b := newBox(time.Minute)
	b.Setup.Mounts = []pod.Mount{{Type: pod.MountValues, Path: "/app"}}
	unopened := func(Container, pod.Mount) []string { return []string{"migrate.py"} }

	for command, want := range map[string]int{
		"gunicorn --chdir /app": 0, "python3 /app/main.py": 0, "python3 /apps/main.py": 1, "python3 /app/migrate.py": 1,
	} {
		b.Setup.CommandLine = command
		if found := Unopened([]Container{b.Container}, unopened, b.now); len(found) != want {
			t.Errorf("%s: got %v", command, found)
		}
	}
}

func TestTheRemedyForACrash(t *testing.T) {
	c := Container{Pod: newBox(0).Pod, Owner: "deployment/web", Name: "app"}
	c.Setup.Others, c.Setup.Env = []string{"metrics"}, map[string]pod.Variable{"DB": {Text: "localhost:5432"}, "DB_USR": {}}

	for line, want := range map[string]string{
		"bind: address already in use":     "it shares its ports with metrics",
		"[Errno 111] Connection refused":   "the variable DB names localhost",
		"dial db:5432: connection refused": "check that the server is ready",
		"Connection in use: ('::', 80)":    "it shares its ports with metrics",
		"KeyError: 'API_KEY'":              "spec.containers.app.env has no API_KEY",
		"error: DB_USER is not set":        "spec.containers.app.env has DB_USR, but no DB_USER",
		"[ERR_BAD_ARG]: got undefined":     "",
		"DB_USR is required to be short":   "",
		"INFO retry: connection refused":   "",
		"the sky has fallen, so I give up": "",
	} {
		found := Crash(c, []string{line, "exiting"})
		if (len(found) == 0) != (want == "") || (want != "" && !strings.HasPrefix(found[0].GetRemedy(), want)) {
			t.Errorf("%s: got %v, want %q", line, found, want)
		}
	}
}
