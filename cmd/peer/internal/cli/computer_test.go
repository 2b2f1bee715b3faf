package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/local"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/feature/upgrade/release"
	"starling.dev/starling/feature/upgrade/releasetest"
)

// onWorkstation runs a command line as on macOS or Windows, without a peer.
func onWorkstation(t *testing.T, line string) outcome {
	t.Helper()
	var out, errs buffer
	env := map[string]string{"HOME": t.TempDir(), "PEER_SOCKET": filepath.Join(t.TempDir(), "none.sock")}
	term := &terminal.Terminal{In: strings.NewReader(""), Out: &out, Errs: &errs}
	c := command.NewParts(command.Build{}, term, func(name string) string { return env[name] }, local.Workstation{})
	code := runLine(t.Context(), c, strings.Fields(line))
	return outcome{code, out.String(), errs.String()}
}

func TestAWorkstationNamesTheCommandsThatNeedLinux(t *testing.T) {
	root := &cobra.Command{}
	local.ThisComputer().AddCommands(quiet(os.Getenv), root)
	for _, cmd := range root.Commands() {
		onWorkstation(t, cmd.Name()+" up --data /x").wantErr(t, exit.Error, "`peer "+cmd.Name()+"` runs on Linux machines only")
	}
	standIns := &cobra.Command{}
	local.Workstation{}.AddCommands(nil, standIns)
	if len(root.Commands()) != len(standIns.Commands()) {
		t.Errorf("Linux has %d commands of its own, but a workstation knows %d", len(root.Commands()), len(standIns.Commands()))
	}

	onWorkstation(t, "restore shop.backup").wantErr(t, exit.Error, "Linux machines only; name them")
	onWorkstation(t, "doctor").wantErr(t, exit.Error, "no peer is running at")
	if help := onWorkstation(t, "--help").out; strings.Contains(help, "Local commands") || strings.Contains(help, "  lab ") {
		t.Errorf("the help offers what needs Linux:\n%s", help)
	}
}

func TestHelpShowsEveryCommandInAGroup(t *testing.T) {
	for _, on := range []command.Computer{local.ThisComputer(), local.Workstation{}} {
		c := quiet(os.Getenv)
		c.Computer = on
		root := rootCommand(c)
		root.InitDefaultHelpCmd()
		root.InitDefaultCompletionCmd()

		for _, cmd := range root.Commands() {
			if (cmd.IsAvailableCommand() || cmd.Name() == "help") && !root.ContainsGroup(cmd.GroupID) {
				t.Errorf("%T: `%s` is in no group", on, cmd.CommandPath())
			}
		}
		for _, g := range root.Groups() {
			if !slices.ContainsFunc(root.Commands(), func(cmd *cobra.Command) bool { return cmd.GroupID == g.ID && !cmd.Hidden }) {
				t.Errorf("%T: the group %s is empty", on, g.ID)
			}
		}
	}
	(&fake{}).run(t, "--help").wantOut(t, "peer [command]\n\nEveryday commands:\n  apply ")
}

func TestOnlySignedReleasesAreInstalled(t *testing.T) {
	public, private := releasetest.Keys(t)
	archive := func(arch, program, signed string) string {
		signature := release.Sign(private, release.ID{Version: "1", Arch: arch}, []byte(signed))
		return write(t, "release.tar.gz", string(releasetest.Archive(t, []byte(program), signature)))
	}
	amd, arm := archive("amd64", "amd", "amd"), archive("arm64", "arm", "arm")
	text, _ := public.MarshalText()
	keyFile := write(t, "minisign.pub", string(text))

	// Each of these fails before a host is contacted.
	for flags, want := range map[string]string{
		amd:                           "unknown key",
		amd + " --release-key " + arm: "--release-key " + arm,
		amd + " --release " + amd + " --release-key " + keyFile:        "another file is for amd64 too",
		archive("amd64", "other", "amd") + " --release-key " + keyFile: "does not match its signature",
		keyFile:       "not a complete release archive",
		amd + ".none": "no such file",
	} {
		onWorkstation(t, "machine add root@127.0.0.1:1 --release "+flags).wantErr(t, exit.Error, want)
	}
}
