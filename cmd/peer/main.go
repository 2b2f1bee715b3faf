// Command peer is the whole of Starling: the daemon that runs on every machine of a cluster, and the commands
// that people type. Package cmd/peer/internal/cli holds the commands. Built for macOS or Windows, the program has only
// those that control a cluster from outside.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"

	"starling.dev/starling/cmd/peer/internal/cli"
	"starling.dev/starling/cmd/peer/internal/command"
	_ "starling.dev/starling/cmd/peer/internal/early"
)

// The build sets these (-ldflags "-X main.version=…"). releaseKey is the public key that signs releases.
var version, releaseKey = unknownVersion, ""

const unknownVersion = "dev"

func main() { os.Exit(run(os.Args[1:])) }

// run runs one command until it ends or a signal interrupts it. It returns the exit code.
func run(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	ctx, stop = signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends the program at once

	info, _ := debug.ReadBuildInfo() // nil if there is none
	return cli.Run(ctx, command.Build{Version: versionOf(version, info), ReleaseKey: releaseKey}, args)
}

// versionOf returns the version that the build has set, or else that of the module, which `go install` records. Like
// the version of a release, the latter has no leading v.
func versionOf(set string, info *debug.BuildInfo) string {
	if set != unknownVersion || info == nil {
		return set
	}
	if module, ok := strings.CutPrefix(info.Main.Version, "v"); ok { // otherwise it is "(devel)"
		return module
	}
	return set
}
