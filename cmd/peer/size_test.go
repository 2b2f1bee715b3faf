//go:build system

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// One lookup of a method by reflection, as in text/template, makes the linker keep all exported methods. Those take 8 MB.
func TestLinkerCanDropUnusedMethods(t *testing.T) {
	program := filepath.Join(t.TempDir(), "peer")
	// Go caches the linker's output with the compiled package main. Without a flag of its own, later builds would print it again.
	build := exec.CommandContext(t.Context(), "go", "build", "-tags=grpcnotrace", "-gcflags=-dwarflocationlists=false",
		"-ldflags=-s -w -dumpdep", "-o", program, ".")
	out, err := build.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "main.main -> ") {
		t.Fatalf("list the references of the program: %v\n%.2000s", err, out)
	}

	for reference := range strings.Lines(string(out)) {
		if strings.HasSuffix(reference, "<ReflectMethod>\n") {
			t.Fatalf("`go build -ldflags=-dumpdep` shows what leads to %s", reference)
		}
	}
}
