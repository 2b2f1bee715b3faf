package systemd

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon"
	"starling.dev/starling/netstack/linux"
)

//go:embed starling.service
var unit string

const (
	service         = "starling.service"
	packagedUnit    = "/lib/systemd/system/" + service
	packagedProgram = "/usr/bin/peer"
	localUnit       = "/etc/systemd/system/" + service
	localProgram    = "/usr/local/bin/peer"
	dropIn          = localUnit + ".d/install.conf"
	containerdConf  = "/etc/systemd/system/containerd.service.d/starling.conf"
	sandboxMark     = "\n# Sandbox." // begins the last part of the unit
)

// Install makes `peer up` with a data directory and flags a service, and waits until the peer answers.
func Install(ctx context.Context, out io.Writer, data string, flags []string) error {
	if os.Geteuid() != 0 {
		return api.Errorf(api.NoRoot, "installing a service needs root; run `sudo peer install`")
	}
	if _, err := exec.LookPath("systemctl"); err != nil {
		return fmt.Errorf("this machine has no systemd; add `peer up` to its own service manager: %w", err)
	}
	if data != daemon.DefaultData {
		flags = append(flags, "--data="+data)
	}
	program, err := installProgram()
	if err != nil {
		return fmt.Errorf("install the program: %w", err)
	}
	if err := errors.Join(installUnit(ctx, out, program, data), write(dropIn, command(program, data, flags), 0o644)); err != nil {
		return fmt.Errorf("write the unit: %w", err)
	}
	if err := setUpNetworkd(out, "/"); err != nil {
		return err
	}
	if err := systemctl(ctx, "reenable", service); err != nil { // also reloads the units
		return err
	}
	if systemctl(ctx, "restart", service) != nil {
		log, _ := exec.Command("journalctl", "--unit=starling", "--lines=5", "--output=cat").Output()
		return fmt.Errorf("the service starling does not start. Its log (`journalctl -u starling`) ends with:\n%s", log)
	}
	fmt.Fprintln(out, "The service starling is running, and will start at boot. See `systemctl status starling`.")
	fmt.Fprintln(out, "Run `peer doctor` to check this machine's firewall and kernel settings.")
	return nil
}

// setUpNetworkd keeps systemd-networkd from removing the peer's routes. It doesn't restart it, because that would drop
// addresses that a person has added by hand.
func setUpNetworkd(out io.Writer, root string) error {
	pending, err := linux.SetUpNetworkd(root)
	if pending {
		fmt.Fprintln(out, "systemd-networkd keeps the peer's routes from its next start. Until then the peer restores any that it removes.")
	}
	return err
}

// installProgram copies the running program, unless it is installed already. It returns the installed path.
func installProgram() (string, error) {
	self, err := os.Executable()
	if err != nil || self == packagedProgram || self == localProgram {
		return self, err
	}
	raw, err := os.ReadFile(self)
	if err != nil {
		return "", err
	}
	return localProgram, write(localProgram, raw, 0o755)
}

// installUnit writes the unit, unless that of the package fits. A containerd that the peer starts would inherit
// the sandbox and could run no container, so such a peer gets none.
func installUnit(ctx context.Context, out io.Writer, program, data string) error {
	if exists(filepath.Join(data, "containerd")) || systemctl(ctx, "start", "containerd.service") != nil {
		fmt.Fprintln(out, "The service has no sandbox, because the peer does not use containerd.service.")
		text, _, _ := strings.Cut(unit, sandboxMark)
		return write(localUnit, []byte(text), 0o644)
	}

	if err := setUpContainerd(out, "/"); err != nil {
		return err
	}
	if program == packagedProgram && exists(packagedUnit) {
		return os.RemoveAll(localUnit)
	}
	return write(localUnit, []byte(unitFor(program)), 0o644)
}

// unitFor returns the unit with its sandbox, for a program at any path.
func unitFor(program string) string {
	return strings.ReplaceAll(unit, packagedProgram+" ", program+" ")
}

// setUpContainerd makes containerd's shims keep the file of each exec in memory. In /tmp it would put the container's variables
// on the disk, and make exec and its probes fail when that is full. It doesn't restart containerd, which others may use.
func setUpContainerd(out io.Writer, root string) error {
	name := filepath.Join(root, containerdConf)
	if exists(name) {
		return nil
	}
	fmt.Fprintln(out, "From its next start, containerd keeps the temporary files of `peer exec` in /run instead of /tmp.")
	return write(name, []byte("# Written by `peer install`.\n[Service]\nEnvironment=XDG_RUNTIME_DIR=/run\n"), 0o644)
}

// command returns the content of the drop-in file.
func command(program, data string, flags []string) []byte {
	text := "# Written by `peer install`.\n"
	if data != daemon.DefaultData {
		text += "[Unit]\nRequiresMountsFor=" + strings.ReplaceAll(quote(data), "$$", "$") + "\n" // only commands have variables
	}
	text += "[Service]\nExecStart=\nExecStart=" + program + " up"
	for _, f := range flags {
		text += " " + quote(f)
	}
	text += "\n"

	// The sandbox lets the peer write only the cgroups of the default scope. The package's postinst adds the same line.
	if slices.ContainsFunc(flags, isScope) {
		text += "ProtectControlGroups=no\n"
	}
	return []byte(text)
}

func isScope(flag string) bool { return flag == "--scope" || strings.HasPrefix(flag, "--scope=") }

// Uninstall stops and removes the service, if it runs the peer whose data directory is data. The program stays.
func Uninstall(ctx context.Context, data string) error {
	text, err := os.ReadFile(dropIn)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !runsOn(string(text), data) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the service: %w", err)
	}
	if err := systemctl(ctx, "disable", "--now", service); err != nil {
		return err
	}
	if err := errors.Join(os.Remove(dropIn), os.RemoveAll(localUnit), os.RemoveAll(containerdConf)); err != nil {
		return fmt.Errorf("remove the service: %w", err)
	}
	for _, name := range []string{dropIn, containerdConf} {
		_ = os.Remove(filepath.Dir(name)) // stays if it has other files
	}
	return errors.Join(systemctl(ctx, "daemon-reload"), linux.ResetNetworkd("/"))
}

// runsOn reports whether a drop-in file runs a peer with a data directory.
func runsOn(text, data string) bool {
	if !strings.Contains(text, `"--data=`) {
		return data == daemon.DefaultData
	}
	return strings.Contains(text, quote("--data="+data))
}

// quote quotes a word for ExecStart (systemd.service(5), "Command lines").
func quote(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%", "$", "$$").Replace(s) + `"`
}

func systemctl(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// write replaces a file, even a running program. A power cut leaves the old or the new content.
func write(name string, content []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(name+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_SYNC, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
