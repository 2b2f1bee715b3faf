package checks

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

var (
	// databaseNames and databaseEndings mark the files of PostgreSQL, MySQL, MongoDB, Redis, SQLite and others.
	databaseNames   = []string{"PG_VERSION", "ibdata1", "WiredTiger"}
	databaseEndings = append([]string{".aof", ".aof.manifest", ".rdb"}, sqliteEndings...)
	sqliteEndings   = []string{".sqlite", ".sqlite3", ".db"}
	// cacheDirs may have databases that nobody expects to last.
	cacheDirs = []string{"run", "cache", ".cache", ".npm", ".pki", "node_modules", "etc", "usr"}
)

// Databases reports the containers that keep a database outside of their mounts, where a restart loses it.
func Databases(containers []Container) (found []*apiv1.Finding) {
	for _, c := range containers {
		file := ""
		if !c.Batch {
			file = databaseIn(c.LayerDir())
		}
		if file == "" {
			continue
		}

		f := finding.Finding{
			Code: pod.DatabaseWithoutVolume, Severity: finding.Notice, Figures: map[string]string{"path": strings.ToValidUTF8(file, "?")},
			Sentence: fmt.Sprintf("writes the database %q outside of any volume, so it is lost when the container is replaced", file),
			Remedy:   c.edit("If the data should last, save it with `peer cp`, and mount a volume there with %s."),
		}
		if len(c.Mounts) > 0 {
			f.Sentence += fmt.Sprintf("; %s is at %q", c.Mounts[0].Volume, c.Mounts[0].Path)
			f.Remedy = c.edit("If the data should last, save it with `peer cp`. Then point the program at the volume, or correct " +
				c.Mounts[0].Field + ".path, with %s.")
		}
		found = append(found, c.report(f))
	}
	return found
}

// databaseIn returns the path of a database's file in a container's layer, as the container names it, or "".
func databaseIn(layer string) string {
	root, err := os.OpenRoot(layer)
	if err != nil {
		return "" // the container has ended
	}
	defer root.Close()

	for name := range filesIn(root, cacheDirs) {
		if isDatabase(path.Base(name)) {
			return "/" + name
		}
	}
	return ""
}

func isDatabase(name string) bool {
	hasEnding := slices.ContainsFunc(databaseEndings, func(ending string) bool { return strings.HasSuffix(name, ending) })
	return hasEnding || slices.Contains(databaseNames, name)
}

// sharedDatabase reports replicas that run on one database's files. PostgreSQL's lock does not work between containers, so both start.
func sharedDatabase(dir string, entries []file, mounts []mount) []mountFinding {
	i := slices.IndexFunc(mounts, func(m mount) bool {
		return !m.of.Batch && slices.ContainsFunc(mounts, func(other mount) bool {
			return other.of.Owner == m.of.Owner && other.of.Name == m.of.Name && other.of.Pod != m.of.Pod
		})
	})
	if i < 0 || len(databaseMarkers(dir, entries)) != 1 { // several may be one for each pod
		return nil
	}

	m := mounts[i]
	return []mountFinding{{finding.Finding{
		Code: pod.DatabaseShared, Severity: finding.Warning, Figures: map[string]string{"volume": m.Volume.String()},
		Sentence: fmt.Sprintf("shares the database in %s with another pod of %s; two servers on the same files corrupt them",
			m.Volume, m.of.Owner),
		Remedy: finding.Run("If they are its servers, run %s at once, and check the data. If they only read, set readonly in the mount.",
			"peer scale "+m.of.Owner+" 1"),
	}, m.of}}
}

// databaseMarkers returns the relative path of one file for each data directory of a database server: a volume's own directory, or
// else those at its top.
func databaseMarkers(dir string, entries []file) (markers []string) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil
	}
	defer root.Close()

	markerOf := func(dir string) []string {
		for _, name := range databaseNames {
			if _, err := root.Lstat(path.Join(dir, name)); err == nil {
				return []string{path.Join(dir, name)}
			}
		}
		return nil
	}
	if own := markerOf("."); own != nil {
		return own
	}
	for _, e := range entries {
		if e.mode.IsDir() {
			markers = append(markers, markerOf(e.name)...)
		}
	}
	return markers
}
