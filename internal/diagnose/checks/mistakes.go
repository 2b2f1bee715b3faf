package checks

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// maxMistakes bounds the findings about one container's variables, and those about its mounts.
const maxMistakes = 3

// Mistakes reports variables and mounts that are probably wrong. They don't change while a container runs,
// so it inspects each container once. It is not for concurrent use.
type Mistakes struct {
	known map[string][]finding.Finding // by the container's ID
}

// Check returns the findings of the containers, and forgets all others.
func (m *Mistakes) Check(containers []Container) (found []*apiv1.Finding) {
	known := map[string][]finding.Finding{}
	for _, c := range containers {
		list, inspected := m.known[c.ID]
		if !inspected {
			values, mounts := oddValues(c), hidingMounts(c)
			list = slices.Concat(values[:min(len(values), maxMistakes)], mounts[:min(len(mounts), maxMistakes)])
		}

		known[c.ID] = list
		for _, f := range list {
			found = append(found, c.report(f))
		}
	}
	m.known = known
	return found
}

// oddValues never quotes a value, which may be a secret.
func oddValues(c Container) (list []finding.Finding) {
	var hints []finding.Finding
	expanded := c.Values()
	for _, name := range c.variables() {
		v := c.Setup.Env[name]
		f := finding.Finding{Code: pod.ValueSuspect, Severity: finding.Notice, Figures: map[string]string{"variable": name}}

		oddity, from := "", ""
		if len(v.Sources) == 0 {
			oddity = oddLiteral(v.Text, c.Setup.Env)
			f.Remedy = c.edit("Unless that is intended, correct it in {}.env with %s.")
		} else if value, ok := expanded[name]; ok {
			oddity, from = oddReference(value, v), " from "+strings.Join(v.Sources, " and ")
			f.Remedy = finding.Advise("Unless that is intended, set the value again.")
			if strings.Contains(value, "\n") {
				f.Remedy.Text += " `echo` and editors add a newline; `printf %s` does not."
			}
		}

		if oddity != "" {
			f.Sentence = fmt.Sprintf("gets the variable %s%s, and it %s", name, from, oddity)
			list = append(list, f)
		}
		hints = append(hints, encodedValue(name, v, expanded[name])...)
	}
	return slices.Concat(list, proxyForAll(c), hints)
}

// strayBreak describes the line break at the end of a single line, or returns "". Text of several lines usually ends in one.
func strayBreak(value string) string {
	line := strings.TrimRight(value, "\r\n")
	switch {
	case line == value || strings.Contains(line, "\n"):
		return ""
	case strings.Contains(value[len(line):], "\r"):
		return "ends in a carriage return"
	}
	return "ends in a newline"
}

// otherVariable matches $(NAME), as Kubernetes expands it, and ${NAME}.
var otherVariable = regexp.MustCompile(`\$[({](\w+)[)}]`)

func oddLiteral(value string, env map[string]pod.Variable) string {
	if strings.Contains(strings.TrimSpace(value), "\n") { // a script or a template
		return ""
	}
	for _, m := range otherVariable.FindAllStringSubmatch(value, -1) {
		if _, defined := env[m[1]]; defined {
			return "contains " + m[0] + " as plain text, since variables are not expanded in others"
		}
	}
	if isQuoted(value) {
		return inQuotes
	}
	return strayBreak(value)
}

const inQuotes = "has quotes around it, which are a part of its value"

func oddReference(value string, v pod.Variable) string {
	switch {
	case value == "":
		return "is empty"
	case strings.Contains(v.Text, "\n"):
		return ""
	case strayBreak(value) != "":
		return strayBreak(value)
	case v.Text != "" && strings.Contains(value, "\n") && strings.Count(value, "\n") <= len(v.Sources):
		return "has a line break in the middle"
	case v.Text == "" && !strings.Contains(value, "\n") && strings.TrimSpace(value) != value:
		return "begins or ends with a space"
	case len(v.Sources) == 1 && isQuoted(inserted(value, v.Text)):
		return inQuotes
	case len(v.Sources) == 1 && lacksPassword().MatchString(v.Text) && strings.ContainsAny(inserted(value, v.Text), "/@#?"):
		return "is a URL whose password has characters that must be percent-encoded there"
	}
	return ""
}

// hidingMounts leaves out volumes, which get the image's files, and directories of the machine, whose disk may hang.
func hidingMounts(c Container) (list []finding.Finding) {
	if c.Inside == nil {
		return nil
	}

	for _, m := range c.Setup.Mounts {
		remedy := "If the program needs them, mount single files with " + m.Field + ".file, or choose another path, with %s."
		switch {
		case c.Setup.IsBelowShare(m.Path):
			continue
		case m.Type == pod.MountTmpfs && !slices.Contains(scratchDirs, path.Base(m.Path)):
			remedy = "If the program needs them, replace " + m.Field + " with a volume, which gets them, with %s."
		case m.Type != pod.MountValues:
			continue
		}

		names := slices.DeleteFunc(c.Inside.Hidden(m.Path), func(name string) bool { return name == ".keep" || name == ".gitkeep" })
		if len(names) == 0 {
			continue
		}
		what := fmt.Sprintf("%q", names[0])
		if len(names) > 1 {
			what += " and other files"
		}
		list = append(list, finding.Finding{
			Code: pod.MountHidesFiles, Severity: finding.Notice, Figures: map[string]string{"path": m.Path}, Remedy: c.edit(remedy),
			Sentence: fmt.Sprintf("has a mount at %q that hides files of its image: %s", m.Path, what),
		})
	}
	return list
}
