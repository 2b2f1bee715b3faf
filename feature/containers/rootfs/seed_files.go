package rootfs

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxRead is the size of the largest file that a config can unpack to.
const maxRead = 32 << 20

// entry is a file, a directory or a link.
type entry struct {
	content  []byte // of a link, its target
	mode     fs.FileMode
	uid, gid int
}

// digest identifies the content and the mode.
func (e entry) digest() string { return fmt.Sprintf("%x %o", sha256.Sum256(e.content), e.mode) }

// sameContent reports whether two digests differ at most in the mode and the owner.
func sameContent(a, b string) bool {
	sum, _, _ := strings.Cut(a, " ")
	return strings.HasPrefix(b, sum+" ")
}

// source is the directory with the files of a config.
type source struct {
	fs.FS
	exact    bool // the files keep their owners, instead of getting uid and gid
	uid, gid int
}

func (s source) read(name string) (entry, error) {
	info, err := fs.Lstat(s.FS, name)
	if err != nil {
		return entry{}, err
	}

	e := entry{mode: info.Mode(), uid: s.uid, gid: s.gid}
	if stat := info.Sys().(*syscall.Stat_t); s.exact {
		e.uid, e.gid = int(stat.Uid), int(stat.Gid)
	}

	switch info.Mode().Type() {
	case fs.ModeDir:
	case fs.ModeSymlink:
		var target string
		target, err = fs.ReadLink(s.FS, name)
		e.content = []byte(target)
	default:
		e.content, err = fs.ReadFile(s.FS, name)
	}
	return e, err
}

// record returns the ledger's text for an entry.
func (s source) record(e entry) string {
	if !s.exact {
		return e.digest()
	}
	return fmt.Sprintf("%s %d:%d", e.digest(), e.uid, e.gid)
}

// read returns a link, the beginning of a regular file, or the zero value.
func (v volume) read(name string) (e entry) {
	if target, err := v.Readlink(name); err == nil {
		return entry{content: []byte(target), mode: fs.ModeSymlink | fs.ModePerm}
	}

	f, err := v.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return e
	}
	defer f.Close()

	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		e.content, _ = io.ReadAll(io.LimitReader(f, maxRead))
		e.mode = info.Mode()
	}
	return e
}

// isReplaceable reports whether a file or link is missing, or has the content of one of the digests. Its mode doesn't count,
// since many images change it at each start.
func (v volume) isReplaceable(name string, digests ...string) bool {
	info, err := v.Lstat(name)
	if err != nil {
		return true // if it isn't missing, the write fails
	}
	if info.Mode().Type()&^fs.ModeSymlink != 0 || info.Size() > maxRead {
		return false
	}

	have := v.read(name).digest()
	return slices.ContainsFunc(digests, func(d string) bool { return sameContent(have, d) })
}

// copied returns the ledger. Without it, every file counts as written by a container.
func (v volume) copied() map[string]string {
	digests := map[string]string{}
	_ = json.Unmarshal(v.read(ledger).content, &digests)
	return digests
}

// copyFiles copies the files and links that differ from their last copy. It removes those that are gone. It neither replaces
// nor removes one that a container has written. A directory gets its mode and owner when it is created.
func (v volume) copyFiles(from source) error {
	before, now := v.copied(), map[string]string{}
	blocked := map[string]bool{} // the directories in whose place, or in whose parent's, a container has written

	err := fs.WalkDir(from.FS, ".", func(name string, _ fs.DirEntry, walked error) error {
		e, err := from.read(name)
		if err := cmp.Or(walked, err); err != nil {
			return err
		}

		aside := blocked[path.Dir(name)]
		if e.mode.IsDir() {
			blocked[name] = aside || v.blocksDirectory(name, before[name])
			if !blocked[name] {
				return v.makeDirectory(name, e, before[name])
			}
			if before[name] != "" {
				now[name] = before[name] // so that it blocks the next time, too
			}
			_ = v.Remove(path.Join(incoming, name)) // a file that was set aside
			return nil
		}

		now[name] = from.record(e)
		if now[name] == before[name] || e.digest() == before[name] { // an older copy keeps the container's user as its owner
			return nil
		}
		if !aside {
			if err := v.removeCopiedDirectory(name, before); err != nil {
				return err
			}
		}
		return v.update(name, e, before[name], aside)
	})
	if err != nil || maps.Equal(before, now) {
		return err
	}

	for name, copied := range before {
		if now[name] == "" && strings.HasPrefix(copied+" ", v.read(name).digest()+" ") {
			err = cmp.Or(err, v.Remove(name))
		}
	}
	text, _ := json.Marshal(now)
	return cmp.Or(err, v.write(ledger, bytes.NewReader(text), 0o600, from.uid, from.gid, true))
}

// blocksDirectory reports whether a container has written a file where a directory belongs, or has changed the link that was
// copied there. A link that a container has put in the place of a directory is followed only to a directory of the volume.
func (v volume) blocksDirectory(name, copied string) bool {
	info, err := v.Lstat(name)
	if err != nil || info.IsDir() {
		return false
	}
	if info.Mode().Type() == fs.ModeSymlink && copied == "" {
		target, err := v.Stat(name)
		return err != nil || !target.IsDir()
	}
	return !v.isReplaceable(name, copied)
}

// makeDirectory creates a directory that is missing. It replaces a file or link whose last copy has a digest.
func (v volume) makeDirectory(name string, e entry, copied string) error {
	if info, err := v.Lstat(name); err == nil {
		if info.IsDir() || copied == "" {
			return nil
		}
		if err := v.Remove(name); err != nil {
			return err
		}
	}
	return cmp.Or(v.Mkdir(name, 0o700), v.Lchown(name, e.uid, e.gid), v.Chmod(name, e.mode))
}

// removeCopiedDirectory makes room for a file or link: it removes a directory in which no container has written a file. The
// copies in it leave the ledger, since their names could otherwise lead through the new link.
func (v volume) removeCopiedDirectory(name string, copied map[string]string) error {
	if info, err := v.Lstat(name); err != nil || !info.IsDir() {
		return nil
	}

	written := false
	err := fs.WalkDir(v.FS(), name, func(inside string, d fs.DirEntry, err error) error {
		if written = err == nil && !d.IsDir() && !v.isReplaceable(inside, copied[inside]); written {
			return fs.SkipAll
		}
		return err
	})
	if err != nil || written {
		return err
	}

	maps.DeleteFunc(copied, func(inside, _ string) bool { return strings.HasPrefix(inside, name+"/") })
	return v.RemoveAll(name)
}

// update replaces a file or link whose last copy has a digest. With aside, or if a container has written it, the new one is
// set aside.
func (v volume) update(name string, e entry, copied string, aside bool) error {
	target := path.Join(incoming, name)
	switch {
	case !aside && v.isReplaceable(name, copied, e.digest()):
		_ = v.Remove(target) // an earlier conflict is over
		target = name
	case sameContent(e.digest(), copied):
		return nil
	default:
		if err := v.forceDirectory(path.Dir(target)); err != nil {
			return err
		}
		if err := v.RemoveAll(target); err != nil { // its path has no links any more
			return err
		}
	}

	if e.mode.IsRegular() {
		return v.write(target, bytes.NewReader(e.content), e.mode, e.uid, e.gid, true)
	}

	_ = v.Remove(temporary)
	if err := cmp.Or(v.Symlink(string(e.content), temporary), v.Lchown(temporary, e.uid, e.gid)); err != nil {
		return err
	}
	return v.Rename(temporary, target)
}

// forceDirectory creates a directory of ours with its parents. It removes the files and links in their places.
func (v volume) forceDirectory(name string) error {
	if name == "." {
		return nil
	}
	if err := v.forceDirectory(path.Dir(name)); err != nil {
		return err
	}

	if info, err := v.Lstat(name); err == nil && info.IsDir() {
		return nil
	}
	return cmp.Or(v.RemoveAll(name), v.Mkdir(name, 0o755))
}
