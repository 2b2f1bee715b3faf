//go:build system

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// compiler matches the line with protoc's version, which may differ.
var compiler = regexp.MustCompile(`(?m)^// \tprotoc +v.*$`)

func TestGeneratedCodeIsCurrent(t *testing.T) {
	if _, err := exec.LookPath("protoc"); err != nil {
		t.Skip("protoc is not installed (Debian: protobuf-compiler)")
	}
	const root = "../.."
	out := t.TempDir()
	if err := generate(root, out); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"starling.pb.go", "apiv1connect/starling.connect.go"} {
		want, got := read(t, filepath.Join(out, name)), read(t, filepath.Join(root, protoDir, name))
		if got != want {
			t.Errorf("%s/%s is not what starling.proto says; run `make generate` and commit the result", protoDir, name)
		}
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return compiler.ReplaceAllString(string(raw), "")
}

// The eBPF object matches its source. If another version of clang is installed, the test only compiles the source.
func TestEBPFIsCurrent(t *testing.T) {
	if _, err := exec.LookPath("clang"); err != nil {
		t.Skip("clang is not installed (Debian: clang llvm)")
	}
	for _, object := range objects {
		checkObject(t, programs, object, compile)
	}
}

func TestStaticProgramsAreCurrent(t *testing.T) {
	if _, err := exec.LookPath("ld.lld"); err != nil {
		t.Skip("clang's linker is not installed (Debian: clang lld llvm)")
	}
	for _, p := range staticPrograms {
		for file := range p.targets() {
			checkObject(t, p.dir, file, p.compile)
		}
	}
}

func checkObject(t *testing.T, dir, object string, compile func(root, out string) error) {
	const root = "../.."
	out := filepath.Join(t.TempDir(), object)
	if err := compile(root, out); err != nil {
		t.Fatal(err)
	}
	version, err := clang(root)
	if err != nil {
		t.Fatal(err)
	}
	if version != madeWith {
		t.Logf("the object is clang %s's, and this is %s: bytes are not compared", madeWith, version)
		return
	}
	if read(t, out) != read(t, filepath.Join(root, dir, object)) {
		t.Errorf("%s/%s does not match its source; run `make generate` and commit the result", dir, object)
	}
}
