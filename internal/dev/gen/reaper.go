package main

import (
	"fmt"
	"path/filepath"
)

// reaperDir is the directory of the reaper, relative to the module's root.
const reaperDir = "oci/reaper"

// reapers maps the files of the reaper to clang's names for their processors.
var reapers = map[string]string{"reaper-amd64": "x86_64-linux-gnu", "reaper-arm64": "aarch64-linux-gnu"}

// compileReaper compiles the reaper with the name of the file out. Like an eBPF object, it uses no file of this machine.
func compileReaper(root, out string) error {
	out, err := filepath.Abs(out)
	if err != nil {
		return fmt.Errorf("find %s: %w", out, err)
	}

	_, err = output(filepath.Join(root, reaperDir, "c"), "clang", "-target", reapers[filepath.Base(out)], "-Os", "-Wall", "-Wextra", "-Werror",
		"-nostdinc", "-ffreestanding", "-fno-builtin", "-fno-stack-protector", "-fno-asynchronous-unwind-tables", "-fno-ident",
		"-nostdlib", "-static", "-fuse-ld=lld", "-Wl,--strip-all,--build-id=none,-z,noexecstack", "reaper.c", "-o", out)
	if err == nil {
		_, err = output(root, "llvm-strip", "--strip-sections", out) // these name the linker's version
	}
	if err != nil {
		return fmt.Errorf("compile the reaper (Debian: clang, lld, llvm): %w", err)
	}
	return nil
}
