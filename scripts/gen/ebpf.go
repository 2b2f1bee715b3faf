package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// programs is the directory of the eBPF programs, relative to the module's root.
const programs = "netstack/ipv4/fastpath"

// objects lists the eBPF objects, each with a source of its name.
var objects = []string{"nat64.o", "alias.o"}

// compile compiles the eBPF object with the name of the file out. A version of clang produces the same bytes on any machine:
// the object contains no local paths, and only our own headers are used.
func compile(root, out string) error {
	out, err := filepath.Abs(out)
	if err != nil {
		return fmt.Errorf("find %s: %w", out, err)
	}
	dir, err := filepath.Abs(filepath.Join(root, programs, "ebpf"))
	if err != nil {
		return fmt.Errorf("find %s: %w", programs, err)
	}
	whole, source := out+".debug", strings.TrimSuffix(filepath.Base(out), ".o")+".c"
	defer os.Remove(whole)
	_, err = output(dir, "clang", "-target", "bpfel", "-mcpu=v3", "-O2", "-g", "-Wall", "-Werror", "-nostdinc",
		"-fdebug-compilation-dir=.", "-ffile-prefix-map="+dir+"=.", "-c", source, "-o", whole)
	if err != nil {
		return fmt.Errorf("compile the eBPF programs (Debian: clang): %w", err)
	}
	if _, err = output(dir, "llvm-strip", "-g", whole, "-o", out); err != nil { // keeps BTF
		return fmt.Errorf("strip the eBPF programs (Debian: llvm): %w", err)
	}
	return nil
}
