package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// containerd stores a container's spec on disk. So the spec has only a placeholder for the variables with secrets.
// containerd's shim starts the container's logger, and waits for it before it calls the OCI
// runtime. The logger replaces the bundle's spec with a link to a complete one in memory.

// placeholder begins the entry that stands for a file's variables. The entry has no equals sign, so runc refuses to
// start a container whose variables are missing.
const placeholder = "variables from "

// Placeholder returns the entry for a container's environment that stands for the variables in an env file.
func Placeholder(file string) string { return placeholder + file }

// Expand replaces the placeholder for an env file with the file's variables.
func Expand(env []string, file string) ([]string, error) {
	if file == "" {
		return env, nil
	}
	var more map[string]string
	raw, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(raw, &more)
	}
	if err != nil {
		return nil, fmt.Errorf("read the container's variables: %w", err)
	}
	env = slices.DeleteFunc(slices.Clone(env), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		_, replaced := more[name]
		return replaced || entry == Placeholder(file)
	})
	for _, name := range slices.Sorted(maps.Keys(more)) {
		env = append(env, name+"="+more[name])
	}
	return env, nil
}

// wordsFile returns the file beside an env file that has the container's words with references, and their texts with the values.
func wordsFile(envFile string) string { return envFile + ".words" }

// ExpandWords replaces the references in the arguments and variables of a process. file is the env file of its container.
func ExpandWords(p *specs.Process, file string) error {
	if file == "" {
		return nil
	}

	var words map[string]string
	raw, err := os.ReadFile(wordsFile(file))
	if err == nil {
		err = json.Unmarshal(raw, &words)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the values of the container's commands: %w", err)
	}

	p.Args, p.Env = withValues(p.Args, words), withValues(p.Env, words)
	return nil
}

func withValues(list []string, words map[string]string) []string {
	list = slices.Clone(list)
	for i, word := range list {
		if text, refers := words[word]; refers {
			list[i] = text
		}
	}
	return list
}

// CompleteBundleAt adds the variables of an env file, and the values of the command, to the bundle in a directory.
func CompleteBundleAt(dir, file string) error {
	name := dir + "/config.json" // filepath.Join would drop a ".." after a link
	var spec specs.Spec
	raw, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(raw, &spec)
	}
	if err == nil {
		err = ExpandWords(spec.Process, file)
	}
	if err == nil {
		spec.Process.Env, err = Expand(spec.Process.Env, file)
	}
	if err == nil {
		raw, err = json.Marshal(spec)
	}
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(file+".json", raw, 0o600), os.Remove(name), os.Symlink(file+".json", name))
}
