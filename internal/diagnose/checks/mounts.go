package checks

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// mount is a container's writable mount of a volume.
type mount struct {
	pod.VolumeMount
	of Container
}

func mountsByVolume(containers []Container) map[api.Key][]mount {
	all := map[api.Key][]mount{}
	for _, c := range containers {
		for _, m := range c.Mounts {
			all[m.Volume] = append(all[m.Volume], mount{m, c})
		}
	}
	return all
}

// topEntries bounds the entries that are read at the top of a volume.
const topEntries = 64

// file is the directory of a volume, or an entry of it.
type file struct {
	name     string // "" for the directory
	mode     fs.FileMode
	uid, gid uint32
	hasACL   bool
	modified time.Time
}

// inspectMounts returns the findings about a volume's mounts, and updates its known contents.
func inspectMounts(dir string, mounts []mount, known *contents, now time.Time) (list []mountFinding) {
	if len(mounts) == 0 {
		return nil
	}
	top, entries, err := readTop(dir)
	if err != nil {
		return nil // the volume's steps report that
	}

	known.update(dir, top, entries, mounts[0].of, now)
	list = known.emptied(mounts[0], now)
	neverFilled := len(entries) == 0 && known.lost.IsZero()

	for _, f := range outOfInodes(mounts[0], inodesOf(dir)) {
		list = append(list, mountFinding{f, mounts[0].of})
	}
	list = append(list, sharedDatabase(dir, entries, mounts)...)
	for _, m := range mounts {
		p, err := m.of.Program()
		if err != nil {
			continue
		}

		found := notWritable(m, p, top, entries)
		if len(found) == 0 && neverFilled {
			found = unused(m)
		}
		if len(found) == 0 && neverFilled {
			found = stillEmpty(m)
		}
		found = append(found, overridden(m)...)
		for _, f := range found {
			if len(mounts) > 1 { // this container may only read what another one writes
				f.Severity = finding.Notice
			}
			list = append(list, mountFinding{f, m.of})
		}
	}
	return list
}

// readTop returns a volume's directory and some of its entries, sorted, without the peer's own files.
func readTop(dir string) (top file, entries []file, err error) {
	d, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return file{}, nil, err
	}
	defer d.Close()

	own, err := d.Stat()
	if err != nil {
		return file{}, nil, err
	}
	infos, err := d.Readdir(topEntries)
	if err != nil && !errors.Is(err, io.EOF) {
		return file{}, nil, err
	}

	for _, info := range infos {
		if name := info.Name(); !strings.HasPrefix(name, ".starling-") && name != "lost+found" {
			entries = append(entries, describeFile(dir, name, info))
		}
	}
	slices.SortFunc(entries, func(a, b file) int { return strings.Compare(a.name, b.name) })
	return describeFile(dir, "", own), entries, nil
}

func describeFile(dir, name string, info fs.FileInfo) file {
	stat := info.Sys().(*syscall.Stat_t)
	size, _ := unix.Lgetxattr(path.Join(dir, name), "system.posix_acl_access", nil) // most have none
	return file{name: name, mode: info.Mode(), uid: stat.Uid, gid: stat.Gid, hasACL: size > 0, modified: info.ModTime()}
}

// denies reports whether a file certainly keeps a program from writing to it.
func (f file) denies(p Program) bool {
	const write, search = 2, 1
	need, granted := fs.FileMode(write), f.mode.Perm()
	if f.mode.IsDir() {
		need |= search
	}

	switch {
	case p.OverridesModes || f.hasACL:
		return false
	case p.UID == f.uid:
		granted >>= 6
	case slices.Contains(p.Groups, f.gid):
		granted >>= 3
	}
	return granted&need != need
}

// notWritable reports a volume whose directory a program can't write to, or at least half of the entries of that.
func notWritable(m mount, p Program, top file, entries []file) []finding.Finding {
	var denied []file
	allowed := 0
	for _, e := range entries {
		switch {
		case !e.mode.IsRegular() && !e.mode.IsDir():
		case !e.denies(p):
			allowed++
		case e.uid != p.UID: // a program may protect its own files
			denied = append(denied, e)
		}
	}

	culprit, severity := top, finding.Warning
	closed := top.denies(p) && (allowed == 0 || top.mode&0o011 == 0) // or else it may work in a directory below
	if !closed {
		if len(denied) == 0 || len(denied) < allowed {
			return nil
		}
		culprit = denied[0]
		if allowed > 0 {
			severity = finding.Notice
		}
	}

	where := path.Join(m.Path, culprit.name)
	return []finding.Finding{{
		Code: pod.VolumeNotWritable, Severity: severity,
		Figures: map[string]string{"volume": m.Volume.String(), "path": strings.ToValidUTF8(where, "?"), "user": fmt.Sprint(p.UID)},
		Sentence: fmt.Sprintf("runs as user %d and can't write to %q in %s, which has the owner %d:%d and the mode %04o",
			p.UID, where, m.Volume, culprit.uid, culprit.gid, culprit.mode.Perm()),
		Remedy: m.of.edit(fmt.Sprintf("Run `chown -R %d` on the volume's files as root, or change %s with %%s. "+
			"If it only reads, set %s.readonly.", p.UID, m.of.field("user"), m.Field)),
	}}
}

// unused reports an empty volume if its container has written to its own layer: much, or where programs keep their data.
func unused(m mount) []finding.Finding {
	dir, bytes := busiestDir(m.of.LayerDir())
	amount := "more than " + api.FormatBytes(muchWritten)
	if bytes <= muchWritten {
		amount = "some files"
		if bytes == 0 || !holdsData(dir) {
			return nil
		}
	}

	return []finding.Finding{{
		Code: pod.VolumeUnused, Severity: finding.Notice,
		Figures:  map[string]string{"volume": m.Volume.String(), "directory": strings.ToValidUTF8(dir, "?"), "bytes": fmt.Sprint(bytes)},
		Sentence: fmt.Sprintf("has written nothing to %s at %q, but %s to %q, which a restart loses", m.Volume, m.Path, amount, dir),
		Remedy:   m.of.edit("If that is its data, save it with `peer cp`, and then correct " + m.Field + ".path with %s."),
	}}
}
