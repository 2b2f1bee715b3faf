package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// programs is the directory of the eBPF programs, relative to the module's root.
const programs = "netstack/fastpath"

// compile compiles the eBPF object. A version of clang produces the same bytes on any machine: the object
// contains no local paths, and only our own headers are used.
func compile(root, out string) error {
	out, err := filepath.Abs(out)
	if err != nil {
		return fmt.Errorf("find %s: %w", out, err)
	}
	dir, err := filepath.Abs(filepath.Join(root, programs, "ebpf"))
	if err != nil {
		return fmt.Errorf("find %s: %w", programs, err)
	}
	whole := out + ".debug"
	defer os.Remove(whole)
	_, err = output(dir, "clang", "-target", "bpfel", "-mcpu=v3", "-O2", "-g", "-Wall", "-Werror", "-nostdinc",
		"-fdebug-compilation-dir=.", "-ffile-prefix-map="+dir+"=.", "-c", "nat64.c", "-o", whole)
	if err != nil {
		return fmt.Errorf("compile the eBPF programs (Debian: clang): %w", err)
	}
	if _, err = output(dir, "llvm-strip", "-g", whole, "-o", out); err != nil { // keeps BTF
		return fmt.Errorf("strip the eBPF programs (Debian: llvm): %w", err)
	}
	return nil
}
