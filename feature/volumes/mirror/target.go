package mirror

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// Target is an existing directory that is made equal to one source, again and again. Nothing else may change it.
type Target struct {
	Dir string
	// Room limits the content of the files and of a journal, unless it is 0.
	Room int64
	// CheckSpace fails unless the disk can spare some more bytes: those for the files, and those that a journal takes for a while.
	// [Target.Receive] calls it before it takes them. Optional.
	CheckSpace func(lasting, journal int64) error
	// stamps holds the source's stamps of the files whose content is here.
	stamps map[string]Stamp
}

// update is one change of a target.
type update struct {
	dir     string
	files   []File
	old     map[string]File
	changed []int // indexes of the files whose content may differ
	// growth is checked while the update is received. Its zero value checks nothing.
	growth growth
}

func (u *update) at(f File) string { return filepath.Join(u.dir, f.Path) }

// special reports whether a file is of a type that is skipped.
func special(f File) bool {
	return !slices.Contains([]uint32{unix.S_IFDIR, unix.S_IFREG, unix.S_IFLNK, unix.S_IFIFO}, f.kind())
}

// check refuses a list that would lead out of the directory.
func check(files []File) error {
	if len(files) == 0 || files[0].Path != "." || files[0].kind() != unix.S_IFDIR || files[0].Link != "" || files[0].Fresh {
		return errors.New("the list of files has no root")
	}
	if len(files) > maxFiles() {
		return errTooMany
	}
	seen := map[string]File{".": files[0]}
	for _, f := range files[1:] {
		_, twice := seen[f.Path]
		badLink := f.Link != "" && f.kind() != unix.S_IFLNK && (f.kind() != unix.S_IFREG || !seen[f.Link].HasContent())
		if twice || badLink || f.Size < 0 || !filepath.IsLocal(f.Path) || path.Clean(f.Path) != f.Path || seen[path.Dir(f.Path)].kind() != unix.S_IFDIR {
			return fmt.Errorf("the list of files has an invalid entry, %q", f.Path)
		}
		seen[f.Path] = f
	}
	return nil
}

var errTooLarge = errors.New("the files don't fit into the copy, where even shared blocks take separate space; increase the volume's size")

// plan compares the target with a list of files, and changes nothing.
func (t *Target) plan(ctx context.Context, files []File) (*update, error) {
	old, err := Rescan(ctx, t.Dir, nil)
	if err = errors.Join(err, check(files)); err != nil {
		return nil, err
	}
	u, fresh := &update{dir: t.Dir, files: slices.Clone(files), old: map[string]File{}}, map[string]bool{}
	for _, f := range old {
		u.old[f.Path] = f
	}
	var used int64
	for i := range u.files {
		f := &u.files[i]
		if used += f.Used; t.Room > 0 && used > t.Room {
			return nil, errTooLarge
		} else if len(t.Dir)+1+len(f.Path) >= unix.PathMax {
			return nil, tooDeep(f.Path)
		}
		was := u.old[f.Path]
		f.Fresh = f.Fresh || was.kind() != f.kind() || was.Link != f.Link || fresh[path.Dir(f.Path)] || f.kind() == unix.S_IFREG && fresh[f.Link]
		fresh[f.Path] = f.Fresh
		if f.HasContent() && (f.Fresh || !f.Stamp.Is(t.stamps[f.Path])) {
			u.changed = append(u.changed, i)
		}
		if f.Fresh || !f.Base.Is(t.stamps[f.Path]) {
			f.Base, f.Changes = Stamp{}, nil
		}
	}
	return u, nil
}

// shape removes and creates files, and sets their sizes.
func (t *Target) shape(u *update) error {
	for _, i := range u.changed {
		delete(t.stamps, u.files[i].Path)
	}
	gone := maps.Clone(u.old)
	for _, f := range u.files {
		if !f.Fresh && !special(f) {
			delete(gone, f.Path)
		}
	}
	for _, f := range gone { // the order has no effect
		delete(t.stamps, f.Path)
		if err := os.RemoveAll(u.at(f)); err != nil {
			return err
		}
	}
	for _, f := range u.files {
		if err := u.create(f); err != nil {
			return fmt.Errorf("create %s: %w", f.Path, err)
		}
	}
	for _, i := range u.changed {
		if err := u.punch(u.files[i]); err != nil {
			return err
		}
	}
	return nil
}

func (u *update) create(f File) (err error) {
	switch {
	case !f.Fresh || special(f):
	case f.kind() == unix.S_IFDIR:
		return os.Mkdir(u.at(f), 0o700)
	case f.kind() == unix.S_IFLNK:
		return os.Symlink(f.Link, u.at(f))
	case f.Link != "":
		return os.Link(filepath.Join(u.dir, f.Link), u.at(f))
	default:
		err = unix.Mknod(u.at(f), f.kind()|0o600, 0)
	}
	if err == nil && f.HasContent() && (f.Fresh || u.old[f.Path].Size != f.Size) {
		err = os.Truncate(u.at(f), f.Size)
	}
	return err
}

// finish sets the attributes, and remembers the stamps.
func (t *Target) finish(u *update) error {
	stamps := map[string]Stamp{}
	for i, f := range u.files {
		was := u.old[f.Path]
		_, written := slices.BinarySearch(u.changed, i)
		same := was.Mode == f.Mode && was.UID == f.UID && was.GID == f.GID && was.Modified == f.Modified && maps.Equal(was.Attrs, f.Attrs)
		stamps[f.Path] = f.Stamp
		if special(f) || same && !written && !f.Fresh && f.kind() != unix.S_IFDIR {
			continue
		}
		if err := setAttributes(u.at(f), f); err != nil {
			return fmt.Errorf("set the attributes of %s: %w", f.Path, err)
		}
	}
	t.stamps = stamps
	return nil
}

func setAttributes(at string, f File) error {
	errs := []error{os.Lchown(at, int(f.UID), int(f.GID))}
	old, err := attributes(at)
	errs = append(errs, err)
	for name := range old {
		errs = append(errs, unix.Lremovexattr(at, name))
	}
	for name, value := range f.Attrs {
		if portable(name) {
			errs = append(errs, unix.Lsetxattr(at, name, []byte(value), 0))
		}
	}
	if f.kind() != unix.S_IFLNK {
		errs = append(errs, unix.Chmod(at, f.Mode&0o7777))
	}
	times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, unix.NsecToTimespec(f.Modified)}
	return errors.Join(append(errs, unix.UtimesNanoAt(unix.AT_FDCWD, at, times, unix.AT_SYMLINK_NOFOLLOW))...)
}

// Clone makes the target equal to a directory of this machine, and returns the list of its files. They share their
// blocks if the file system can do that. Nothing is synced.
func (t *Target) Clone(ctx context.Context, dir string) ([]File, error) {
	files, err := Rescan(ctx, dir, nil)
	if err != nil {
		return nil, err
	}
	return files, t.Fill(ctx, Source{Dir: dir, Files: files, Live: true})
}

// Fill is like [Target.Clone], for any source. It clears the stamps of the source's files that have vanished.
func (t *Target) Fill(ctx context.Context, from Source) error {
	u, err := t.plan(ctx, from.Files)
	if err == nil {
		err = t.shape(u)
	}
	if err != nil {
		return err
	}
	buf := make([]byte, 2*segment)
	for _, i := range u.changed {
		if err := u.clone(ctx, from, u.files[i], buf); from.Live && Vanished(err) {
			u.files[i].Stamp, from.Files[i].Stamp = Stamp{}, Stamp{}
		} else if err != nil {
			return err
		}
	}
	return t.finish(u)
}

func (u *update) clone(ctx context.Context, from Source, f File, buf []byte) error {
	in, err := from.content(f)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(u.at(f), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer out.Close()
	if in.ShareWith(out) == nil {
		return ctx.Err()
	}

	f.Holes, f.Base = from.holesOf(f), Stamp{}
	err = cmp.Or(out.Truncate(f.Size), u.punch(f))
	for at, n := range f.segments() {
		if err != nil {
			break
		}
		is, was := buf[:n], buf[segment:][:n]
		if err = errors.Join(ctx.Err(), readAt(in, is, at), readAt(out, was, at)); err == nil && !bytes.Equal(is, was) {
			_, err = out.WriteAt(is, at)
		}
	}
	return err
}

// Sync makes all changes of a directory's file system durable.
func Sync(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(d.Fd())), d.Close())
}
