//go:build system

package history

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zeebo/xxh3"
	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/feature/volumes/mirror"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// subject is a directory with a history, on a file system of its own.
type subject struct {
	*History
	t          *testing.T
	root, data string
}

func newSubject(t *testing.T) *subject {
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	memory := t.TempDir()
	must(t, unix.Mount("tmpfs", memory, "tmpfs", 0, "size=600m"))
	t.Cleanup(func() { must(t, unix.Unmount(memory, unix.MNT_DETACH)) })

	root := memory + "/fs"
	script := `mkfs.xfs -q -d file,name=image,size=500m && mkdir fs && mount -o loop image fs && mkdir fs/data`
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir = memory
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return &subject{History: &History{Dir: root + "/history"}, t: t, root: root, data: root + "/data"}
}

// take takes a snapshot in two passes, and calls between for each further one.
func (s *subject) take(between ...func()) *Reader {
	s.t.Helper()
	d, err := s.Begin(s.data)
	must(s.t, err)
	defer d.Close()
	must(s.t, d.Update(s.t.Context()))
	for _, change := range between {
		change()
		must(s.t, d.Update(s.t.Context()))
	}
	r, err := d.Commit(time.Now(), Reason{})
	must(s.t, err)
	return r
}

// restored returns the dump of a snapshot, as a copy on the same file system has it.
func (s *subject) restored(id int64) string {
	s.t.Helper()
	r, err := s.Open(id)
	must(s.t, err)
	defer r.Close()
	dir := s.root + "/restored"
	must(s.t, cmp.Or(os.RemoveAll(dir), os.Mkdir(dir, 0o700), (&mirror.Target{Dir: dir}).Fill(s.t.Context(), r.Source())))
	return dump(s.t, dir)
}

func (s *subject) objects() int {
	entries, _ := os.ReadDir(s.objectDir())
	return len(entries)
}

// dump describes all files of a directory, with a hash of their content.
func dump(t *testing.T, dir string) string {
	files, err := mirror.Scan(dir)
	must(t, err)
	var text strings.Builder
	for _, f := range files {
		var sum uint64
		if f.HasContent() {
			sum = hashOf(t, filepath.Join(dir, f.Path))
		}
		fmt.Fprintf(&text, "%q %o %d %d %d %q %v %x\n", f.Path, f.Mode, f.UID, f.Size, f.Modified, f.Link, f.Attrs, sum)
	}
	return text.String()
}

// hashOf hashes the pages of a file that are not all zeros, with their offsets.
func hashOf(t *testing.T, name string) (sum uint64) {
	f, err := os.Open(name)
	must(t, err)
	defer f.Close()
	page, zeros := make([]byte, 4096), make([]byte, 4096)
	for at, err := f.Seek(0, unix.SEEK_DATA); err == nil; at, err = f.Seek(at+4096, unix.SEEK_DATA) {
		clear(page)
		if n, _ := f.ReadAt(page, at); n > 0 && !bytes.Equal(page, zeros) {
			sum += xxh3.HashSeed(page, uint64(at))
		}
	}
	return sum
}

// change makes one random change, which may fail.
func change(random *rand.Rand, dir string) {
	names := []string{"a", "b", "c", "d", "a/a", "a/b", "b/\xff"}
	offsets := []int64{0, 1, 4096, 70_000, partSize - 4096, partSize - 1, partSize, 2*partSize + 5000}
	a, b := filepath.Join(dir, names[random.IntN(len(names))]), filepath.Join(dir, names[random.IntN(len(names))])
	at := offsets[random.IntN(len(offsets))]
	data := bytes.Repeat([]byte{byte(1 + random.IntN(255))}, 1+random.IntN(20_000))

	withFile := func(do func(*os.File)) func() {
		return func() {
			if f, err := os.OpenFile(a, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o644); err == nil {
				do(f)
				f.Close()
			}
		}
	}
	write := withFile(func(f *os.File) { f.WriteAt(data, at) })
	changes := []func(){
		write, write, write, write,
		withFile(func(f *os.File) { f.Truncate(at) }),
		withFile(func(f *os.File) { unix.Fallocate(int(f.Fd()), 0, at, int64(len(data))) }),
		withFile(func(f *os.File) {
			unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, at, int64(len(data)))
		}),
		withFile(func(f *os.File) {
			f.WriteAt(data, 0)
			if mapped, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_WRITE, unix.MAP_SHARED); err == nil {
				mapped[0]++
				unix.Munmap(mapped)
			}
		}),
		withFile(func(f *os.File) { unix.Fsetxattr(int(f.Fd()), "user.x", data[:1], 0) }),
		func() { os.Mkdir(a, 0o750) },
		func() { os.Link(a, b) },
		func() { os.Rename(a, b) },
		func() { os.RemoveAll(a) },
		func() { os.Symlink("nowhere", a) },
		func() { os.Lchown(a, int(at), 7) },
	}
	changes[random.IntN(len(changes))]()
}

// send makes a target equal to a source through a journal, and returns the bytes that were compared.
func send(t *testing.T, from mirror.Source, to *mirror.Target) (compared int64) {
	down, sending := io.Pipe()
	up, answering := io.Pipe()
	journal, ended := to.Dir+".journal", make(chan error)
	go func() {
		err := to.Receive(down, answering, func() { down.Close() }, journal)
		answering.Close()
		ended <- err
	}()
	from.Progress = func(done, _ int64) { compared = done }
	err := cmp.Or(mirror.Send(up, sending, from), sending.Close(), up.Close())
	must(t, cmp.Or(<-ended, err, to.Replay(journal)))
	return compared
}

func TestSnapshotsAndPatchedCopiesEqualTheirSource(t *testing.T) {
	s, random := newSubject(t), rand.New(rand.NewPCG(98, 1))
	replica := &mirror.Target{Dir: filepath.Dir(s.root) + "/copy"}
	must(t, os.Mkdir(replica.Dir, 0o700))
	changes := func() {
		for range random.IntN(5) {
			change(random, s.data)
		}
	}

	base := s.take()
	send(t, base.Source(), replica)
	states := map[int64]string{base.ID: dump(t, s.data)}
	for round := range 1000 {
		changes()
		next := s.take(changes, changes)
		want := dump(t, s.data)
		states[next.ID] = want

		source, err := next.Since(base)
		must(t, err)
		send(t, source, replica)
		if got := dump(t, replica.Dir); got != want {
			t.Fatalf("after round %d, the copy has\n%swant\n%s", round, got, want)
		}
		base.Close()
		base = next

		list, err := s.List()
		must(t, err)
		id := list[random.IntN(len(list))].ID
		if got := s.restored(id); got != states[id] {
			t.Fatalf("after round %d, a snapshot has\n%swant\n%s", round, got, states[id])
		}
		if len(list) > 5 {
			must(t, s.Drop(list[random.IntN(len(list)-1)].ID))
		}
	}

	base.Close()
	list, _ := s.List()
	for _, snapshot := range list {
		must(t, s.Drop(snapshot.ID))
	}
	if s.objects() > 0 {
		t.Errorf("%d objects are left without any snapshot", s.objects())
	}
}

func (s *subject) write(name string, at int64, length int) {
	s.t.Helper()
	f, err := os.OpenFile(filepath.Join(s.data, name), os.O_WRONLY|os.O_CREATE, 0o600)
	must(s.t, err)
	defer f.Close()
	_, err = io.CopyN(io.NewOffsetWriter(f, at), rand.NewChaCha8([32]byte{byte(rand.Int())}), int64(length))
	must(s.t, err)
}

func TestOneChangedPageCostsOnePartAndOnePage(t *testing.T) {
	const page = 8 << 10
	s := newSubject(t)
	replica := &mirror.Target{Dir: filepath.Dir(s.root) + "/copy"}
	must(t, os.Mkdir(replica.Dir, 0o700))
	s.write("table", 0, 4*partSize)
	first := s.take()
	send(t, first.Source(), replica)

	s.write("table", 2*partSize+page, page)
	source, err := s.take().Since(first)
	must(t, err)

	if compared := send(t, source, replica); compared != page || dump(t, replica.Dir) != dump(t, s.data) {
		t.Errorf("the copy has compared %d bytes, want %d", compared, page)
	}
	if list, _ := s.List(); s.objects() != 5 || list[0].Own != page {
		t.Errorf("there are %d objects, and the snapshots %+v; want 5, and one page of the first's own", s.objects(), list)
	}
}

func TestOpenSnapshotIsNotDropped(t *testing.T) {
	s := newSubject(t)
	r := s.take()

	refused := s.Drop(r.ID)
	r.Close()
	must(t, s.Drop(r.ID))

	if _, err := s.Open(r.ID); !errors.Is(refused, ErrInUse) || !errors.Is(err, ErrGone) {
		t.Errorf("dropping it while open: %v; opening it afterwards: %v", refused, err)
	}
}

func TestSnapshotIsDroppedOnAFullDisk(t *testing.T) {
	s := newSubject(t)
	s.write("table", 0, 8<<20)
	first := s.take()
	first.Close()
	s.write("table", 0, 8<<20)
	second := s.take()
	want := dump(t, s.data)
	_ = exec.Command("dd", "if=/dev/zero", "bs=64k", "of="+s.root+"/filler").Run() // it fails once the disk is full

	must(t, s.Drop(first.ID))

	s.write("more", 0, 4<<20)
	if list, _ := s.List(); len(list) != 1 || s.restored(second.ID) != want {
		t.Errorf("the snapshots are %+v", list)
	}
}

func TestSweepRemovesWhatACrashOrDamageHasLeft(t *testing.T) {
	s := newSubject(t)
	s.write("table", 0, 100)
	kept, want := s.take(), dump(t, s.data)
	s.write("table", 0, 200)
	must(t, os.WriteFile(s.listFile(s.take().ID), []byte("damaged"), 0o600))
	must(t, s.Sweep())
	unfinished, err := s.Begin(s.data)
	must(t, cmp.Or(err, unfinished.Update(t.Context())))

	s.History = &History{Dir: s.Dir}
	must(t, s.Sweep())

	if list, _ := s.List(); len(list) != 1 || s.objects() != 1 || s.restored(kept.ID) != want {
		t.Errorf("%d objects and the snapshots %+v are left, want only the first", s.objects(), list)
	}
}

func TestFinishedFilesOfAWriteAheadLogShareNoBlocks(t *testing.T) {
	s := newSubject(t)
	must(t, os.Mkdir(s.data+"/pg_wal", 0o700))
	for _, name := range []string{"table", "pg_wal/1", "pg_wal/2"} {
		s.write(name, 0, 1<<20)
	}
	must(t, os.Chtimes(s.data+"/pg_wal/1", time.Time{}, time.Now().Add(-time.Minute)))
	r := s.take()

	r.ReleaseLogs(t.Context(), func() bool { return true })

	for name, want := range map[string]bool{"table": true, "pg_wal/1": false, "pg_wal/2": true} {
		f, err := os.Open(filepath.Join(s.data, name))
		must(t, err)
		defer f.Close()
		live, err := extents.Of(f, r.Parts[name][0].Range)
		kept, failed := s.mapOf(r.Parts[name][0])
		must(t, cmp.Or(err, failed))
		if shares := len(live.Differences(kept)) == 0; shares != want {
			t.Errorf("%s shares its blocks: %v", name, shares)
		}
	}
	if s.restored(r.ID) != dump(t, s.data) {
		t.Error("the snapshot differs from the directory")
	}
}
