package oci

import (
	"bytes"
	"cmp"
	"context"
	"debug/elf"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"

	containerd "github.com/containerd/containerd/v2/client"
	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// The kernel says "no such file or directory" or "exec format error" about a program that it can't execute, whatever the reason.
// This file finds the reason while the container's files can be read: after its creation, and before its start.

const (
	// headBytes is how much of a program is read. Linkers put the name of the loader at the beginning.
	headBytes = 4096
	// failedExecLines is the most that a container writes if its program is not executed.
	failedExecLines = 2
)

// listOfWords is the advice for a program that does not exist, and whose name has a space.
const listOfWords = "`command` is a list of words, and no shell splits them: write [program, argument], or [sh, -c, 'the whole line']"

// unsplitCommand matches the error of runc about such a program.
var unsplitCommand = regexp.MustCompile(`exec: "(?:[^"\\]|\\.)* (?:[^"\\]|\\.)*": (?s:.*)(?:no such file or directory|file not found)`)

// notExecutable matches the error of runc about a program whose mode forbids its execution.
var notExecutable = regexp.MustCompile(`exec: "(?:[^"\\]|\\.)*": permission denied`)

// withAdvice completes the runtime's reason why a container can't start, if its command is a whole line or is not executable.
func withAdvice(reason string) string {
	switch {
	case unsplitCommand.MatchString(reason):
		return reason + "; " + listOfWords
	case notExecutable.MatchString(reason):
		return reason + "; the container's user may not execute that file, so it may need `chmod +x`"
	}
	return reason
}

// noteFlaw records why the program of a created container will probably not run. That is no reason to refuse the container, since
// binfmt_misc or an init container may yet make it work.
func noteFlaw(ctx context.Context, rec *record, container containerd.Container) error {
	info, err := container.Info(ctx, containerd.WithoutRefreshedMetadata)
	if err != nil {
		return err
	}
	var spec specs.Spec
	if err := json.Unmarshal(info.Spec.GetValue(), &spec); err != nil {
		return err
	}

	rec.Flaw = programFlaw(procRoot(int(rec.PID)), spec.Process)
	if rec.Flaw != "" {
		_, err = container.SetLabels(ctx, map[string]string{labelFlaw: rec.Flaw})
	}
	return err
}

// withFlaw adds the flaw of a container's program to its last lines, if it has failed without doing anything else.
func withFlaw(lines []string, rec record) []string {
	if rec.Flaw == "" || rec.Exit.Code == 0 || rec.Exit.Lost || len(lines) > failedExecLines {
		return lines
	}
	return append(lines, "["+rec.Flaw+"]")
}

// programFlaw says why the kernel can't execute the program of a process with a root directory, or returns "".
func programFlaw(root string, p *specs.Process) string {
	missing := func(file string) bool {
		if !path.IsAbs(file) {
			file = path.Join(p.Cwd, file)
		}
		f, err := openBelow(root, file)
		if err == nil {
			f.Close()
		}
		return errors.Is(err, fs.ErrNotExist)
	}

	paths := programPaths(p)
	for _, file := range paths {
		if head, ok := readHead(root, file); ok {
			if flaw := flawOf(head, missing); flaw != "" {
				return fmt.Sprintf("%.200q exists, but %s", file, flaw)
			}
			return ""
		}
	}

	// With a reaper, the runtime does not look for the program.
	exists := slices.ContainsFunc(paths, func(file string) bool { return !missing(file) })
	if !exists && len(paths) > 0 && strings.Contains(paths[0], " ") {
		return listOfWords
	}
	return ""
}

// programPaths returns the paths at which the program of a process is searched, in order.
func programPaths(p *specs.Process) (paths []string) {
	args := p.Args
	if len(args) > reaperArgs && args[0] == reaperPath {
		args = args[reaperArgs:]
	}

	switch {
	case len(args) == 0:
		return nil
	case path.IsAbs(args[0]):
		return args[:1]
	case strings.Contains(args[0], "/"):
		return []string{path.Join(p.Cwd, args[0])}
	}
	for _, variable := range p.Env {
		if dirs, ok := strings.CutPrefix(variable, "PATH="); ok {
			for dir := range strings.SplitSeq(dirs, ":") {
				paths = append(paths, path.Join(dir, args[0]))
			}
		}
	}
	return paths
}

// readHead returns the beginning of an executable regular file.
func readHead(root, file string) (head []byte, ok bool) {
	found, err := openBelow(root, file)
	if err != nil {
		return nil, false
	}
	defer found.Close()
	if info, err := found.Stat(); err != nil || !info.Mode().IsRegular() || info.Mode()&0o111 == 0 {
		return nil, false
	}

	f, err := reopen(found)
	if err != nil {
		return nil, false
	}
	defer f.Close()
	head, err = io.ReadAll(io.LimitReader(f, headBytes))
	return head, err == nil
}

// flawOf returns a clause about the beginning of a program, or "".
func flawOf(head []byte, missing func(file string) bool) string {
	line, _, _ := strings.Cut(string(head), "\n")
	command, isScript := strings.CutPrefix(line, "#!")
	interpreter := strings.Fields(command)

	switch {
	case strings.HasPrefix(line, elf.ELFMAG):
		return elfFlaw(head, missing)
	case len(head) == 0:
		return "it is empty"
	case strings.HasPrefix(line, "\ufeff#!"):
		return "a byte order mark precedes its #! line; save it as UTF-8 without one"
	case !isScript || len(interpreter) == 0:
		return "it is no Linux program and has no #! line; begin a script with one, such as #!/bin/sh"
	case strings.HasSuffix(line, "\r"):
		return "its #! line ends in a carriage return; convert its Windows line ends (CRLF) to LF"
	case missing(interpreter[0]):
		return fmt.Sprintf("the image lacks %.200q, which its #! line names; name another interpreter, or use another image", interpreter[0])
	}
	return ""
}

func elfFlaw(head []byte, missing func(file string) bool) string {
	var h elf.Header64
	if _, err := binary.Decode(head, binary.LittleEndian, &h); err != nil || elf.Class(h.Ident[elf.EI_CLASS]) != elf.ELFCLASS64 {
		return ""
	}

	names := map[elf.Machine]string{elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64", elf.EM_RISCV: "riscv64"}
	if name := names[elf.Machine(h.Machine)]; name != runtime.GOARCH {
		return fmt.Sprintf("it is built for %s, and the machine is %s; build it for that", cmp.Or(name, "another processor"), runtime.GOARCH)
	}
	if loader := loaderOf(head, h); loader != "" && missing(loader) {
		return fmt.Sprintf("the image lacks its loader %.200q; link it statically, or use an image with its C library", loader)
	}
	return ""
}

// loaderOf returns the dynamic loader that the beginning of a program names, or "".
func loaderOf(head []byte, h elf.Header64) string {
	from := func(offset uint64) []byte { return head[min(offset, uint64(len(head))):] }
	for i := range uint64(h.Phnum) {
		var p elf.Prog64
		if _, err := binary.Decode(from(h.Phoff+i*uint64(h.Phentsize)), binary.LittleEndian, &p); err != nil {
			break
		}
		if name, _, whole := bytes.Cut(from(p.Off), []byte{0}); whole && elf.ProgType(p.Type) == elf.PT_INTERP {
			return string(name)
		}
	}
	return ""
}
