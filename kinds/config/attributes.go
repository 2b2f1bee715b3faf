package config

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/host"
)

// AttributesFile is the file of an archive that lists the attributes of the others, as a JSON list of the lines of
// [FormatAttributes]. It is not mounted.
const AttributesFile = ".starling-attributes"

// LinkArrow separates the name of a link from its target. No name with attributes contains it.
const LinkArrow = " -> "

const stickyBit, setgidBit = 0o1000, 0o2000

var attributesLine = lazy.Regexp(`(?s)^([0-3]?[0-7]{3}) (\d{1,9}|[123]\d{9}):(\d{1,9}|[123]\d{9}) (.+)$`)

// FormatAttributes returns a line for each name, in their order: "0600 1000:1000 key" for a file, "0755 0:0 spool/" for a
// directory, and "0777 0:0 current -> v2" for a link. The name of the top directory is ".".
func FormatAttributes(all map[string]host.Attributes) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		a := all[name]
		mode := uint32(a.Mode.Perm())
		if a.Mode&fs.ModeSticky != 0 {
			mode |= stickyBit
		}
		if a.Mode&fs.ModeSetgid != 0 {
			mode |= setgidBit
		}

		switch a.Mode.Type() {
		case fs.ModeDir:
			name += "/"
		case fs.ModeSymlink:
			name += LinkArrow + a.Link
		}
		lines = append(lines, fmt.Sprintf("%04o %d:%d %s", mode, a.UID, a.GID, name))
	}
	return lines
}

// ParseAttributes undoes [FormatAttributes].
func ParseAttributes(lines []string) (map[string]host.Attributes, error) {
	if len(lines) > MaxFiles {
		return nil, fmt.Errorf("more than %d files have attributes", MaxFiles)
	}

	all := map[string]host.Attributes{}
	for _, line := range lines {
		name, a, ok := parseAttributes(line)
		if !ok {
			return nil, fmt.Errorf(`%q is not a mode, an owner and a relative name; write as in "0600 1000:1000 key" or "0755 0:0 spool/"`,
				line)
		}
		all[name] = a
	}
	return all, nil
}

func parseAttributes(line string) (name string, a host.Attributes, ok bool) {
	m := attributesLine().FindStringSubmatch(line)
	if m == nil {
		return "", a, false
	}

	mode, _ := strconv.ParseUint(m[1], 8, 32)
	a.Mode = fs.FileMode(mode).Perm()
	if mode&stickyBit != 0 {
		a.Mode |= fs.ModeSticky
	}
	if mode&setgidBit != 0 {
		a.Mode |= fs.ModeSetgid
	}
	a.UID, _ = strconv.Atoi(m[2])
	a.GID, _ = strconv.Atoi(m[3])

	name, target, isLink := strings.Cut(m[4], LinkArrow)
	if isLink {
		a.Mode, a.Link = a.Mode|fs.ModeSymlink, target
	} else if dir, isDir := strings.CutSuffix(name, "/"); isDir {
		name, a.Mode = dir, a.Mode|fs.ModeDir
	}

	valid := fs.ValidPath(name) && strings.Count(name, "/") <= maxDepth && (name != "." || a.Mode.IsDir())
	grantsGroup := a.Mode&fs.ModeSetgid != 0 && !a.Mode.IsDir()
	return name, a, valid && !grantsGroup && isLink == (target != "")
}

// TakeAttributes removes [AttributesFile] from the files of an archive, and returns its lines.
func TakeAttributes(files map[string]string) (lines []string, err error) {
	text, ok := files[AttributesFile]
	if !ok {
		return nil, nil
	}

	delete(files, AttributesFile)
	if err := json.Unmarshal([]byte(text), &lines); err != nil {
		return nil, fmt.Errorf("read %s: %w", AttributesFile, err)
	}
	return lines, nil
}
