package drbd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"

	"starling.dev/starling/internal/claims"
)

const (
	// helperFile names the program that the module runs at each event, for all resources of the machine.
	helperFile = "/sys/module/drbd/parameters/usermode_helper"
	// helper leaves I/O frozen until the voters have decided.
	helper = "/bin/true"
	// firstNamespaceFile exists only in the kernel's first network namespace, where DRBD opens its sockets.
	firstNamespaceFile = "/proc/sys/net/core/netdev_max_backlog"

	loadRemedy = "restart the service starling, whose unit must be new enough to run `peer load-drbd`, and read its log"
)

// Check fails, with the remedy, if this machine can't run DRBD for Starling. It only reads a few small files.
func Check() error { return thisMachine().check() }

// Load loads the module and sets its helper. It changes nothing without the tools, or if others use DRBD on this machine.
// The service's sandbox forbids both changes, so it runs outside.
func Load() error { return thisMachine().load() }

// machine is the part of the system that Check and Load use.
type machine struct {
	root     string // precedes each path
	lookPath func(program string) (string, error)
	run      func(program string, args ...string) (string, error)
	entries  func() []entry
}

func thisMachine() machine { return machine{lookPath: exec.LookPath, run: output, entries: entries} }

func (m machine) check() error {
	if err := cmp.Or(m.checkNamespace(), m.checkTools()); err != nil {
		return err
	}
	if err := cmp.Or(m.checkUnused(), m.checkModule()); err != nil {
		return err
	}
	if have := m.read(helperFile); have != helper {
		return fmt.Errorf("the module drbd has usermode_helper=%s instead of %s: %s", have, helper, loadRemedy)
	}
	return nil
}

func (m machine) load() error {
	if m.checkTools() != nil {
		return nil
	}
	if err := cmp.Or(m.checkNamespace(), m.checkUnused()); err != nil {
		return err
	}

	if m.read(procFile) == "" {
		if _, err := m.run("modprobe", "drbd"); err != nil {
			return fmt.Errorf("%w; install a kernel that has the module drbd, or on Ubuntu the package %s", err, claims.UbuntuModules)
		}
	}
	if err := m.checkModule(); err != nil {
		return err
	}
	return os.WriteFile(m.root+helperFile, []byte(helper), 0o600) // a newline would become part of the name
}

func (m machine) checkNamespace() error {
	if _, err := os.Stat(m.root + firstNamespaceFile); errors.Is(err, fs.ErrNotExist) {
		return errors.New("DRBD can't run in a lab or a container: use a real or a virtual machine")
	}
	return nil
}

func (m machine) checkTools() error {
	for _, program := range []string{"drbdsetup", "drbdmeta"} {
		if _, err := m.lookPath(program); err != nil {
			return errors.New("DRBD's tools are missing: run `apt install --no-install-recommends drbd-utils`, and restart the service starling")
		}
	}
	return nil
}

func (m machine) checkModule() error {
	words := strings.Fields(m.read(procFile)) // "version: 8.4.11 (api:1/proto:86-101)"
	switch {
	case len(words) < 2:
		return errors.New("the module drbd 8.4 is not loaded: " + loadRemedy)
	case !strings.HasPrefix(words[1], "8.4."):
		return fmt.Errorf("the module drbd has version %s, and only the kernel's own 8.4 is supported: remove drbd-dkms, and reboot", words[1])
	}
	return nil
}

// checkUnused fails if others have or configure a resource. Our helper would turn off its fencing.
func (m machine) checkUnused() error {
	const remedy = "and Starling can't share DRBD: remove it and restart the service starling, or use another machine"
	files, _ := fs.Glob(os.DirFS(m.root+"/"), "etc/drbd.d/*") // the pattern is valid
	for _, file := range append(files, "etc/drbd.conf") {
		if (strings.HasSuffix(file, ".res") || strings.HasSuffix(file, ".conf")) && hasResource(m.read("/"+file)) {
			return fmt.Errorf("/%s configures a resource, %s", file, remedy)
		}
	}

	own := m.entries()
	devices := parseDevices(m.read(procFile))
	for _, e := range append(own, m.entries()...) { // one of ours may have come or gone meanwhile
		delete(devices, e.Minor)
	}
	if foreign := slices.Sorted(maps.Keys(devices)); len(foreign) > 0 {
		return fmt.Errorf("another program has created /dev/drbd%d, %s", foreign[0], remedy)
	}
	return nil
}

// hasResource reports whether a configuration file defines a resource, or includes files from elsewhere, as LINSTOR's does.
func hasResource(config string) bool {
	for line := range strings.Lines(config) {
		words := strings.Fields(line)
		if len(words) > 1 && (words[0] == "resource" || (words[0] == "include" && !strings.Contains(words[1], "drbd.d/"))) {
			return true
		}
	}
	return false
}

// read returns the text of a file, or "" if it can't be read.
func (m machine) read(file string) string {
	raw, _ := os.ReadFile(m.root + file)
	return strings.TrimSuffix(string(raw), "\n")
}
