package drbd

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const loadedModule = "version: 8.4.11 (api:1/proto:86-101)\n"

func putFile(m machine, file, text string) error {
	return cmp.Or(os.MkdirAll(filepath.Dir(m.root+file), 0o700), os.WriteFile(m.root+file, []byte(text), 0o600))
}

// installedMachine has the tools and Debian's configuration. Its device 0 is ours.
func installedMachine(t *testing.T) machine {
	m := machine{root: t.TempDir(), lookPath: filepath.Abs, entries: func() []entry { return []entry{{Minor: 0}} }}
	m.run = func(string, ...string) (string, error) { return "", putFile(m, procFile, loadedModule) }
	err := cmp.Or(putFile(m, firstNamespaceFile, "1000\n"), putFile(m, helperFile, "/sbin/drbdadm\n"),
		putFile(m, "/etc/drbd.conf", "# resource r0 {\ninclude \"drbd.d/*.res\";\n"))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestCheckNamesTheLackAndLoadLeavesOthersAlone(t *testing.T) {
	with := func(file, text string) func(*machine) error {
		return func(m *machine) error { return putFile(*m, file, text) }
	}
	withoutTools := func(m *machine) error {
		m.lookPath = func(string) (string, error) { return "", exec.ErrNotFound }
		return nil
	}
	for _, c := range []struct {
		change func(*machine) error
		lack   string
		loads  bool
	}{
		{with("/etc/drbd.d/r0.res.old", "resource r0 {\n"), "not loaded", true},
		{with(procFile, loadedModule+" 0: cs:Unconfigured\n"), "usermode_helper=/sbin/drbdadm", true},
		{with(procFile, loadedModule+" 7: cs:Unconfigured\n"), "/dev/drbd7", false},
		{with(procFile, "version: 9.2.8 (api:2/proto:86-122)\n"), "version 9.2.8", false},
		{with("/etc/drbd.d/r0.res", "resource r0 {\n"), "/etc/drbd.d/r0.res", false},
		{with("/etc/drbd.conf", `include "/srv/*.res";`), "/etc/drbd.conf", false},
		{func(m *machine) error { return os.Remove(m.root + firstNamespaceFile) }, "a lab", false},
		{withoutTools, "drbd-utils", false},
	} {
		m := installedMachine(t)
		if err := c.change(&m); err != nil {
			t.Fatal(err)
		}
		if err := m.check(); !strings.Contains(fmt.Sprint(err), c.lack) {
			t.Errorf("got %v, want %q", err, c.lack)
		}

		before := m.read(procFile) + m.read(helperFile)
		err := cmp.Or(m.load(), m.check())
		if changed := m.read(procFile)+m.read(helperFile) != before; changed != c.loads || (err == nil) != c.loads {
			t.Errorf("%s: the module has changed: %v; then: %v", c.lack, changed, err)
		}
	}
}
