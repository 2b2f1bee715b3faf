package oci

import (
	"debug/elf"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// rootWith returns a directory with executable files.
func rootWith(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, content := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, name), []byte(content), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// elfFor returns the beginning of a dynamically linked program.
func elfFor(machine elf.Machine, loader string) string {
	h := elf.Header64{Machine: uint16(machine), Phoff: 64, Phentsize: 56, Phnum: 1}
	copy(h.Ident[:], elf.ELFMAG+"\x02\x01")
	head, _ := binary.Append(nil, binary.LittleEndian, h)
	head, _ = binary.Append(head, binary.LittleEndian, elf.Prog64{Type: uint32(elf.PT_INTERP), Off: 120})
	return string(head) + loader + "\x00"
}

func TestReasonWhyAProgramCannotBeExecuted(t *testing.T) {
	native := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64, "riscv64": elf.EM_RISCV}[runtime.GOARCH]
	for content, want := range map[string]string{
		"#!/bin/sh\r\ntrue\r\n":           "carriage return",
		"#! /bin/bash -e\n":               `lacks "/bin/bash"`,
		"\ufeff#!/bin/sh\n":               "byte order mark",
		"true\n":                          "no #! line",
		"":                                "empty",
		elfFor(native, "/lib/ld-musl.so"): `lacks its loader "/lib/ld-musl.so"`,
		elfFor(elf.EM_S390, "/lib/ld.so"): "another processor",
		elfFor(native, "/lib/ld.so"):      "",
		elfFor(native, "/lib/ld.so")[:70]: "",
		"#!/bin/sh -e\n":                  "",
	} {
		root := rootWith(t, map[string]string{"app/run": content, "bin/sh": "", "lib/ld.so": ""})
		for _, args := range [][]string{{"/app/run"}, {"./run"}, {reaperPath, "reaper", "", "run"}} {
			got := programFlaw(root, &specs.Process{Args: args, Cwd: "/app", Env: []string{"PATH=/bin:/app"}})
			if (got == "") != (want == "") || !strings.Contains(got, want) {
				t.Errorf("%q as %q: got %q, want %q in it", content, args, got, want)
			}
		}
	}
}

func TestFlawIsNotBlamedIfTheProgramRan(t *testing.T) {
	rec := record{Flaw: "flaw", Exit: &exitLabel{Code: 1}}
	if got := withFlaw([]string{"exec failed"}, rec); len(got) != 2 {
		t.Errorf("got %q", got)
	}
	if got := withFlaw([]string{"it", "has", "run"}, rec); len(got) != 3 {
		t.Errorf("got %q", got)
	}
}

func TestAProgramThatIsNotExecutable(t *testing.T) {
	if got := startFailure(record{}, errors.New(`exec: "/opt/start.sh": permission denied`)); !strings.Contains(got.Error(), "chmod +x") {
		t.Errorf("got %q", got)
	}
}

func TestCommandWrittenAsOneString(t *testing.T) {
	for reason, want := range map[string]bool{
		`exec: "httpd -h /www": stat httpd -h /www: no such file or directory`: true,
		`exec: "echo \"a\"": executable file not found in $PATH`:               true,
		`exec: "httpd": executable file not found in $PATH`:                    false,
		`exec: "/my app/run": permission denied`:                               false,
	} {
		if got := startFailure(record{}, errors.New(reason)).Error(); strings.Contains(got, listOfWords) != want {
			t.Errorf("%s: got %q", reason, got)
		}
	}

	root := rootWith(t, map[string]string{"my app/run": "#!/bin/sh\n", "bin/sh": ""})
	for program, want := range map[string]string{"sleep 5": listOfWords, "httpd -h /www": listOfWords, "/my app/run": "", "sleep": ""} {
		p := &specs.Process{Args: []string{reaperPath, "reaper", "", program}, Cwd: "/", Env: []string{"PATH=/bin"}}
		if got := programFlaw(root, p); got != want {
			t.Errorf("%q with a reaper: got %q", program, got)
		}
	}
}
