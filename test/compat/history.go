package compat

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Latest is the commit of the latest frozen release.
const Latest = "e797e36"

// Checkout writes the files of a commit of the repository at root into the existing directory dir.
func Checkout(ctx context.Context, root, commit, dir string) error {
	archive := filepath.Join(dir, commit+".tar")
	defer os.Remove(archive)

	if err := run(ctx, root, "git", "archive", "--output", archive, commit); err != nil {
		return fmt.Errorf("read release %s from the history, which a shallow clone lacks: %w", commit, err)
	}
	return run(ctx, dir, "tar", "-xf", archive)
}

// Build compiles the program of a commit into the file at the absolute path program. Its version is the commit.
func Build(ctx context.Context, root, commit, program string) error {
	dir, err := os.MkdirTemp("", "starling-"+commit+"-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	if err := Checkout(ctx, root, commit, dir); err != nil {
		return err
	}
	// With -trimpath, the build cache serves every temporary directory.
	return run(ctx, dir, "go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w -X main.version="+commit, "-o", program, "./cmd/peer")
}

func run(ctx context.Context, dir, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")

	if printed, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("run %s %s: %w\n%s", program, args[0], err, printed)
	}
	return nil
}
