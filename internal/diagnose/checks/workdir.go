package checks

import (
	"path"
	"slices"
	"strings"

	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

var (
	// missingFile has a group for the path in each of the usual errors about a file that does not exist.
	missingFile = lazy.Regexp(`(?i)no such file or directory(?::|, \w+) ['"]([^'"]+)|cannot find module '(/[^']*)` +
		`|(?:['"]([^'"\s]+)['"]|(?:^|[:"]\s*|\b(?:open|l?stat|exec|mkdir|chdir) )([\w@+-]*[./][\w.@+/-]*)): (?:\[Errno 2\] )?no such file` +
		`|(\S*/\S+): not found$` +
		`|(?:could not open input file:|unable to access jarfile) (\S+)|cannot open (\S+): no such file`)
	// missingModule has a group for the top package of a module that Python does not find.
	missingModule = lazy.Regexp(`(?:No module named|Could not import module) ['"]?(\w+)`)
)

// missingInWorkDir returns a remedy if a line misses a file whose path depends on the workdir in the spec.
func missingInWorkDir(c Container, line string) (finding.Remedy, bool) {
	if c.WorkDir == "" || !dependsOnWorkDir(c, line) {
		return finding.Remedy{}, false
	}

	r := c.edit("If the file is elsewhere, correct that field or the path with %s.")
	r.Text = "Relative paths start at " + c.WorkDir + ", because of " + c.field("workdir") + ". " + r.Text
	return r, true
}

func dependsOnWorkDir(c Container, line string) bool {
	words := strings.Fields(c.Setup.CommandLine)
	if m := missingModule().FindStringSubmatch(line); m != nil { // one that the command doesn't name is rather a library
		return slices.ContainsFunc(words, func(w string) bool {
			return w == m[1] || strings.HasPrefix(w, m[1]+":") || strings.HasPrefix(w, m[1]+".")
		})
	}

	m := missingFile().FindStringSubmatch(line)
	if m == nil {
		return false
	}
	file := strings.Join(m[1:], "") // only one has matched
	if !path.IsAbs(file) {
		return strings.ContainsAny(file, "./") // a bare word may be a program that is not in PATH
	}

	// An interpreter reports its script by the whole path.
	return slices.ContainsFunc(words, func(w string) bool { return !path.IsAbs(w) && path.Join(c.WorkDir, w) == file })
}

// missingInTmpfs returns a remedy if a line misses a file in a tmpfs, and another container has its own tmpfs at the same path.
func missingInTmpfs(c Container, line string) (finding.Remedy, bool) {
	if len(c.Setup.OtherTmpfs) == 0 || !strings.Contains(strings.ToLower(line), "no such file") {
		return finding.Remedy{}, false
	}

	line = requestContext().ReplaceAllString(line, "")
	m, mounted := c.Setup.MountOf(finding.FileIn(strings.NewReplacer("unix://", " ", "unix:", " ").Replace(line)))
	other := c.Setup.OtherTmpfs[m.Path]
	if !mounted || m.Type != pod.MountTmpfs || other == "" {
		return finding.Remedy{}, false
	}

	r := c.edit("If they should share the file, mount one volume in both instead, with %s.")
	r.Text = "The containers " + c.Name + " and " + other + " each have their own tmpfs at " + m.Path + ". " + r.Text
	return r, true
}
