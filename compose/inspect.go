package compose

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/textfile"
)

// Limits of a project's files. Nodes and bytes count for all files together, and those of an alias each time.
const (
	maxFile     = 1 << 20
	maxDepth    = 32
	maxKeys     = 4096 // of one map; the loader compares each with all others
	maxNodes    = 100_000
	maxExpanded = 16 << 20
)

// inspection checks the files of a project against the limits, and notes values that YAML changes. It leaves errors of
// syntax and missing included files to the loader.
type inspection struct {
	*conversion
	seen         map[string]bool // the files that others refer to
	nodes, bytes int
}

// file inspects a file and those that it refers to, and returns its content as YAML in UTF-8. Its paths are relative to dir.
func (c *inspection) file(path, dir string, variables types.Mapping) ([]byte, error) {
	f, err := c.computer.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	name := c.shown(path)
	data, err := textfile.Read(name, f, maxFile)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Decode(name, data)
	if err != nil {
		return nil, err
	}

	for root, err := range textfile.Documents(text) {
		if err != nil {
			return []byte(text), syntaxError(name, text, err)
		}

		if err := c.walk(name, "", root, 1); err != nil {
			return nil, err
		}
		if err := c.references(root, dir, variables); err != nil {
			return nil, err
		}
		if textfile.IsJSON(text) {
			return asYAML(name, root)
		}
	}
	return []byte(text), nil
}

// asYAML returns the tree of a file in JSON for the loader, which reads only YAML.
func asYAML(name string, root *yaml.Node) ([]byte, error) {
	err := root.Decode(new(any)) // the loader would name other lines for a duplicate key
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return yaml.Dump(root, yaml.WithLineWidth(-1))
}

// syntaxError returns advice for an error of the parser that wrong blanks have caused, or whose text would quote a value.
// It returns nil for other errors.
func syntaxError(name, text string, err error) error {
	var failed *yaml.LoadError
	if !errors.As(err, &failed) {
		return nil
	}

	if failed.Stage == yaml.ComposerStage {
		return fmt.Errorf("%s:%d: the file has no such anchor; text that begins with * needs quotes around it", name, failed.Mark.Line)
	}
	if advice := textfile.BlankAdvice(text, failed.Mark.Line); advice != "" {
		return fmt.Errorf("%s:%d: %s", name, failed.Mark.Line, advice)
	}
	return nil
}

// walk inspects the node at a path, such as ".services.web".
func (c *inspection) walk(file, path string, n *yaml.Node, depth int) error {
	c.nodes++
	c.bytes += len(path) + len(n.Value)

	switch {
	case depth > maxDepth:
		return fmt.Errorf("%s:%d: this is nested too deeply; the limit is %d levels", file, n.Line, maxDepth)
	case c.nodes > maxNodes || c.bytes > maxExpanded:
		return fmt.Errorf("%s:%d: with its aliases expanded, the project has more than %d values or %d MiB; split it",
			file, n.Line, maxNodes, maxExpanded>>20)
	case n.Kind == yaml.MappingNode && len(n.Content) > 2*maxKeys:
		return fmt.Errorf("%s:%d: this map has more than %d keys; mount the values as a file", file, n.Line, maxKeys)
	case n.Kind == yaml.AliasNode:
		return c.walk(file, path, n.Alias, depth+1)
	case n.Kind == yaml.ScalarNode && n.Style&yaml.TaggedStyle != 0 && n.Decode(new(any)) != nil: // the loader would quote the value
		return fmt.Errorf("%s:%d: the value doesn't fit its tag; text that begins with ! needs quotes around it", file, n.Line)
	case n.Kind == yaml.ScalarNode:
		c.checkNotation(file, path, n)
		c.scalars = append(c.scalars, scalar{path, n.Value})
	}

	for i, child := range n.Content {
		below := path
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			below = "" // a key
		} else if n.Kind == yaml.MappingNode && n.Content[i-1].Value != "<<" {
			below += "." + n.Content[i-1].Value
			c.lines.add(below, file, n.Content[i-1].Line)
		}

		if err := c.walk(file, below, child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// textSetting matches the paths whose values become text. Its group is the name of the value.
var textSetting = lazy.Regexp(`^\.services\..*?\.(?:environment|labels|args|annotations|sysctls|options)\.(.+)$`)

// checkNotation notes a value that reaches the container in another form than it was written, as 0755 and 1.10 do.
func (c *inspection) checkNotation(file, path string, n *yaml.Node) {
	if n.Style != 0 || n.ShortTag() == "!!str" || n.ShortTag() == "!!null" {
		return
	}

	var read any
	match := textSetting().FindStringSubmatch(path)
	if match == nil || n.Decode(&read) != nil || fmt.Sprint(read) == n.Value {
		return
	}

	change := fmt.Sprintf("%s: %s becomes %v", match[1], n.Value, read)
	if confidential(match[1]) {
		change = "the value of " + match[1] + " changes"
	}
	c.note("%s:%d: %s, as in Docker, because YAML doesn't read it as text; put it in quotes to keep it", file, n.Line, change)
}

// extending is a service or job, which may extend another.
type extending struct{ Extends any }

func (e extending) file() any {
	extends, _ := e.Extends.(map[string]any)
	return extends["file"]
}

// checkExtends refuses the values at which the loader would panic.
func checkExtends(section string, entries map[string]extending) error {
	for name, e := range entries {
		if _, isText := e.file().(string); !isText && e.file() != nil {
			return fmt.Errorf("%s.%s.extends.file must be a path", section, name)
		}
	}
	return nil
}

// references inspects the files that a document includes or extends, and the variables of the included ones.
func (c *inspection) references(doc *yaml.Node, dir string, variables types.Mapping) error {
	var top struct {
		Include        []any
		Services, Jobs map[string]extending
	}
	_ = doc.Decode(&top) // the loader reports settings of the wrong type

	if err := cmp.Or(checkExtends("services", top.Services), checkExtends("jobs", top.Jobs)); err != nil {
		return err
	}
	for _, service := range top.Services {
		for _, path := range c.paths(service.file(), dir, variables) {
			if err := c.referenced(path, filepath.Dir(path), variables); err != nil {
				return err
			}
		}
	}

	for _, entry := range top.Include {
		settings, long := entry.(map[string]any)
		if !long {
			settings = map[string]any{"path": entry}
		}
		if err := c.include(settings, dir, variables); err != nil {
			return err
		}
	}
	return nil
}

func (c *inspection) include(settings map[string]any, dir string, variables types.Mapping) error {
	files := c.paths(settings["path"], dir, variables)
	if len(files) == 0 {
		return nil
	}

	home := append(c.paths(settings["project_directory"], dir, variables), filepath.Dir(files[0]))[0]
	envFiles := c.paths(settings["env_file"], dir, variables)
	if len(envFiles) == 0 {
		envFiles = defaultEnvFile(c.computer, home)
	}
	r, err := c.readVariables(variables, envFiles)
	if err != nil {
		return err
	}
	c.markRead(envFiles)
	c.addLines(r, envFiles, variables)
	variables = variables.Clone().Merge(r.Values)

	for _, path := range files {
		if err := c.referenced(path, home, variables); err != nil {
			return err
		}
	}
	return nil
}

// referenced inspects a file once.
func (c *inspection) referenced(path, dir string, variables types.Mapping) error {
	if c.seen[path] {
		return nil
	}
	c.seen[path] = true

	_, err := c.file(path, dir, variables)
	return err
}

// paths returns the existing files in a setting that is a path or a list of paths.
func (c *inspection) paths(setting any, dir string, known types.Mapping) (found []string) {
	list, ok := setting.([]any)
	if !ok {
		list = []any{setting}
	}

	for _, item := range list {
		text, _ := item.(string)
		path, err := substitute(text, known.Resolve)
		if err != nil || path == "" {
			continue
		}

		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		if _, err := c.computer.Stat(path); err == nil {
			found = append(found, path)
		}
	}
	return found
}
