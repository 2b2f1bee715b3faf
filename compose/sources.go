package compose

import (
	"path"
	"path/filepath"
	"strings"

	loaderpaths "github.com/compose-spec/compose-go/v2/paths"
	"github.com/compose-spec/compose-go/v2/types"
)

// This file tells the sources of bind mounts apart: files of the project, on a computer of any system, and paths of a machine.
// It decides by the form of a path, and never by the system that it runs on, so that a project means the same everywhere.

// slashed returns the shortest form of an absolute path of any system, with forward slashes. Windows accepts these, too.
func slashed(name string) string {
	if !isWindowsPath(name) {
		return path.Clean(name)
	}

	name = strings.ReplaceAll(name, `\`, "/")
	if name[0] == '/' { // two slashes precede the name of a server
		return "/" + path.Clean(name)
	}
	return name[:2] + path.Clean(name[2:])
}

func isWindowsPath(name string) bool { return !path.IsAbs(name) && loaderpaths.IsWindowsAbs(name) }

// isAbsolute reports whether a path is absolute on some system, or begins at the home directory.
func isAbsolute(name string) bool {
	return path.IsAbs(name) || isWindowsPath(name) || strings.HasPrefix(name, "~")
}

// absoluteSource returns the slashed source of a text such as /srv:/data:ro, or "" unless that is absolute.
func absoluteSource(text, home string) string {
	drive := ""
	if isWindowsPath(text) {
		drive, text = text[:2], text[2:]
	}
	source, _, _ := strings.Cut(text, ":")
	source = drive + source
	if !isAbsolute(source) {
		return ""
	}

	if rest, ok := strings.CutPrefix(source, "~"); ok {
		source = home + rest
	}
	return slashed(source)
}

// absoluteMark is the extension by which the loader's model says that the source of a mount was written as an absolute path.
const absoluteMark = "x-starling-absolute"

// markSources marks the mounts of the loader's model, before all their paths become absolute. It also turns .\conf into ./conf.
func markSources(services map[string]any) {
	for _, service := range services {
		settings, _ := service.(map[string]any)
		volumes, _ := settings["volumes"].([]any)
		for _, v := range volumes {
			mount, ok := v.(map[string]any)
			if !ok {
				continue
			}

			source, _ := mount["source"].(string)
			mount[absoluteMark] = isAbsolute(source)
			if strings.HasPrefix(source, `.\`) || strings.HasPrefix(source, `..\`) {
				mount["source"] = strings.ReplaceAll(source, `\`, "/")
			}
		}
	}
}

// onMachine reports whether a bind mount means a path of the machine. One that only $PWD or an include makes absolute doesn't.
func (p *conversion) onMachine(v types.ServiceVolumeConfig) bool {
	source := slashed(v.Source)
	return v.Extensions[absoluteMark] == true && p.vars.absolute[source] && source != slashed(p.source.WorkingDir)
}

// relativeTo returns a path as seen from a directory, with forward slashes. It returns "" for one on another drive.
func relativeTo(dir, name string) string {
	relative, _ := filepath.Rel(slashed(dir), slashed(name))
	return filepath.ToSlash(relative)
}
