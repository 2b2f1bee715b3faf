package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// protoDir is the directory of the wire API, relative to the module's root.
const protoDir = "api/v1"

func main() {
	root := flag.String("root", ".", "the module's root `directory`")
	onlyGo := flag.Bool("go", false, "only generate the Go code that needs no other compiler")
	flag.Parse()

	err := writeGo(*root)
	if !*onlyGo {
		err = errors.Join(err, compileAll(*root))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "gen:", err)
		os.Exit(1)
	}
}

// listGo returns the files that are generated from Go source, by path.
func listGo(root string) (map[string][]byte, error) {
	files, err := listRules(root)
	if err != nil {
		return nil, err
	}
	accessors, err := listAccessors(root)
	maps.Copy(files, accessors)
	return files, err
}

// writeGo writes the files that [listGo] returns.
func writeGo(root string) error {
	files, err := listGo(root)
	if err != nil {
		return err
	}
	for file, text := range files {
		if err := os.WriteFile(file, text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// compileAll compiles the wire API and the programs in C.
func compileAll(root string) error {
	err := generate(root, filepath.Join(root, protoDir))
	for _, object := range objects {
		err = errors.Join(err, compile(root, filepath.Join(root, programs, object)))
	}
	for _, p := range staticPrograms {
		for file := range p.targets() {
			err = errors.Join(err, p.compile(root, filepath.Join(root, p.dir, file)))
		}
	}
	return err
}

// generate writes the wire API's code below out.
func generate(root, out string) error {
	out, err := filepath.Abs(out) // protoc runs in another directory
	if err != nil {
		return fmt.Errorf("find %s: %w", out, err)
	}
	protoc, err := exec.LookPath("protoc")
	if err != nil {
		return fmt.Errorf("find the protobuf compiler (Debian: protobuf-compiler): %w", err)
	}
	plugins, err := os.MkdirTemp("", "starling-protoc-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(plugins)
	if _, err := output(root, "go", "build", "-o", plugins,
		"google.golang.org/protobuf/cmd/protoc-gen-go", "connectrpc.com/connect/cmd/protoc-gen-connect-go"); err != nil {
		return fmt.Errorf("build the plugins of protoc: %w", err)
	}

	messages, services := filepath.Join(plugins, "protoc-gen-go"), filepath.Join(plugins, "protoc-gen-connect-go")
	_, err = output(filepath.Join(root, protoDir), protoc, "-I.",
		"--plugin="+messages, "--go_out="+out, "--go_opt=paths=source_relative",
		"--plugin="+services, "--connect-go_out="+out, "--connect-go_opt=paths=source_relative,simple",
		"starling.proto")
	return err
}

func output(dir, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", program, err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}
