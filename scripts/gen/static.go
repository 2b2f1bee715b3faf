package main

import (
	"fmt"
	"path/filepath"
)

// staticProgram is a program in C that needs no library. Its source is DIR/c/NAME.c, relative to the module's root.
type staticProgram struct{ dir, name string }

var staticPrograms = []staticProgram{{"feature/containers/reaper", "reaper"}, {"feature/containers/keeper", "launcher"}}

// targets maps the program's files to clang's names for their processors.
func (p staticProgram) targets() map[string]string {
	return map[string]string{p.name + "-amd64": "x86_64-linux-gnu", p.name + "-arm64": "aarch64-linux-gnu"}
}

// compile compiles the program for the processor in the name of the file out. Like an eBPF object, it uses no file of this machine.
func (p staticProgram) compile(root, out string) error {
	out, err := filepath.Abs(out)
	if err != nil {
		return fmt.Errorf("find %s: %w", out, err)
	}

	_, err = output(filepath.Join(root, p.dir, "c"), "clang", "-target", p.targets()[filepath.Base(out)],
		"-Os", "-Wall", "-Wextra", "-Werror",
		"-nostdinc", "-ffreestanding", "-fno-builtin", "-fno-stack-protector", "-fno-asynchronous-unwind-tables", "-fno-ident",
		"-nostdlib", "-static", "-fuse-ld=lld", "-Wl,--strip-all,--build-id=none,-z,noexecstack", p.name+".c", "-o", out)
	if err == nil {
		_, err = output(root, "llvm-strip", "--strip-sections", out) // these name the linker's version
	}
	if err != nil {
		return fmt.Errorf("compile the %s (Debian: clang, lld, llvm): %w", p.name, err)
	}
	return nil
}
