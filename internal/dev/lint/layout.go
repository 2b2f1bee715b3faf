package lint

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// subjects lists the folders of internal. Each may import only those before it,
// and the two pure packages that define findings and problems.
var subjects = [10]string{"base", "spec", "machine", "auth", "logs", "telemetry", "data", "diagnose", "compat", "dev"}

// subjectOf returns the folder of internal that holds a package, or "".
func subjectOf(pkg string) string {
	rest, ok := strings.CutPrefix(pkg, "internal/")
	if !ok {
		return ""
	}
	subject, _, _ := strings.Cut(rest, "/")
	return subject
}

// CheckSubjects reports unknown folders of internal, and imports that no rule of a single package may allow.
func (t *Tree) CheckSubjects() (problems []string) {
	for _, f := range t.Files {
		if s := subjectOf(f.Package()); s != "" && !slices.Contains(subjects[:], s) {
			problems = append(problems, t.at(f.Syntax.Package, "%s is no subject; move it below one, or below its owner", s))
			continue
		}

		for _, spec := range f.Syntax.Imports {
			name, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
			own, isOwn := strings.CutPrefix(name, Module+"/")
			if why := againstLayout(f.Package(), own); isOwn && why != "" && !f.Test() {
				problems = append(problems, t.at(spec.Pos(), "%s may not import %s: %s", f.Package(), own, why))
			}
		}
	}
	return problems
}

// againstLayout returns why a package of the module may not import another, or "".
func againstLayout(importer, imported string) string {
	from, to := subjectOf(importer), subjectOf(imported)
	switch {
	case from == to, from == "dev":
		return ""
	case to == "dev":
		return "only tests use the project's tools"
	case from == "base":
		return "the base imports nothing else of ours"
	case from == "", imported == "internal/diagnose/finding", imported == "internal/diagnose/explain":
		return ""
	case fits("server/...", imported), fits("daemon/...", imported):
		return "pass the subject the few things that it needs"
	case slices.Index(subjects[:], to) > slices.Index(subjects[:], from):
		return "the order of subjects is " + strings.Join(subjects[:], ", ")
	}
	return ""
}

const mapFile = "docs/architecture.md"

// A row of the map has a folder in its first cell. Its second cell may name, in bold, folders below that.
var (
	mapRow   = regexp.MustCompile("(?m)^\\| `([^`]+)` \\| (.*)$")
	mapBelow = regexp.MustCompile(`\*\*([^*]+)\*\*`)
)

// CheckMap reports packages and top folders that the map lacks, and folders on the map that don't exist.
func (t *Tree) CheckMap() (problems []string) {
	mapped, wanted := map[string]bool{}, map[string]bool{}
	for _, text := range t.Texts {
		if text.Path == mapFile {
			mapped = foldersOn(text.Body)
		}
		if top, _, ok := strings.Cut(text.Path, "/"); ok && !strings.HasPrefix(top, ".") {
			wanted[top] = true
		}
	}
	for _, f := range t.Files {
		if !fits("examples/...", f.Package()) {
			wanted[f.Package()] = true
		}
	}

	for _, folder := range slices.Sorted(maps.Keys(mapped)) {
		if !t.names[folder] {
			problems = append(problems, fmt.Sprintf("%s: the folder %s does not exist", mapFile, folder))
		}
		top, _, _ := strings.Cut(folder, "/")
		delete(wanted, top)
		delete(wanted, folder)
	}
	for _, folder := range slices.Sorted(maps.Keys(wanted)) {
		problems = append(problems, fmt.Sprintf("%s: the map lacks the folder %s; say what it holds", mapFile, folder))
	}
	return problems
}

func foldersOn(text string) map[string]bool {
	found := map[string]bool{}
	for _, row := range mapRow.FindAllStringSubmatch(text, -1) {
		found[row[1]] = true
		for _, below := range mapBelow.FindAllStringSubmatch(row[2], -1) {
			found[path.Join(row[1], below[1])] = true
		}
	}
	return found
}
