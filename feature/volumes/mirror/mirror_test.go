package mirror

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"starling.dev/starling/internal/syncs"
)

// cutAfter is a connection that breaks.
type cutAfter struct {
	io.Writer
	left, sent int
}

func (c *cutAfter) Write(b []byte) (int, error) {
	n, err := c.Writer.Write(b[:min(len(b), c.left)])
	if c.left, c.sent = c.left-n, c.sent+n; n < len(b) {
		return n, io.ErrShortWrite
	}
	return n, err
}

const whole = 1 << 40

// round sends a directory, and returns the number of bytes.
func round(from string, to *Target, journal string, limit int) (int, error) {
	files, err := Scan(from)
	if err != nil {
		return 0, err
	}
	return roundOf(files, from, to, journal, limit)
}

func roundOf(files []File, from string, to *Target, journal string, limit int) (sent int, err error) {
	down, sending := io.Pipe()
	up, answering := io.Pipe()
	conn, ended := &cutAfter{Writer: sending, left: limit}, make(chan error)
	go func() {
		err := to.Receive(down, answering, func() { down.Close() }, journal)
		answering.Close()
		ended <- err
	}()
	err = cmp.Or(err, Send(up, conn, Source{Dir: from, Files: files, Live: true, Progress: func(int64, int64) {}}), sending.Close(), up.Close())
	err = cmp.Or(<-ended, err)
	return conn.sent, err
}

func dump(dir string) (text string) {
	files, err := Scan(dir)
	for _, f := range files {
		var content []byte
		if f.Stamp, f.Used = (Stamp{}), 0; f.HasContent() {
			content, _ = os.ReadFile(filepath.Join(dir, f.Path))
		}
		text += fmt.Sprintf("%v %.4x %v\n", f, sha256.Sum256(content), err)
	}
	return text
}

func change(t *rapid.T, dir string) {
	names := rapid.SampledFrom([]string{"a", "b", "c", "a/a", "a/b", "b/\xff"})
	a, b := filepath.Join(dir, names.Draw(t, "a")), filepath.Join(dir, names.Draw(t, "b"))
	n := rapid.SampledFrom([]int64{0, 1, block, segment - 1, segment + block}).Draw(t, "n")
	write := func() error {
		f, _ := os.OpenFile(a, os.O_RDWR|os.O_CREATE, 0o644)
		defer f.Close()
		_, err := f.WriteAt([]byte(rand.Text()), n)
		return err
	}
	changes := []func() error{ // many of them fail
		write, write, func() error { return os.Mkdir(a, 0o750) }, func() error { return os.Link(a, b) }, func() error { return os.Rename(a, b) },
		func() error { return os.Rename(a, dir+rand.Text()) }, func() error { return os.Symlink(a, b) }, func() error { return os.Truncate(a, n) },
		func() error { return unix.Mkfifo(a, 0o600) }, func() error { return unix.Chmod(a, 0o6751) }, func() error { return os.Lchown(a, int(n), 7) },
		func() error { return unix.Setxattr(a, "user.x", []byte(b), 0) }, func() error { return unix.Removexattr(a, "user.x") },
	}
	_ = changes[rapid.IntRange(0, len(changes)-1).Draw(t, "change")]()
}

// Each way makes the target equal. With a journal, a broken connection changes nothing, and replaying twice is harmless.
func TestTargetBecomesEqual(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		dir, _ := os.MkdirTemp("/dev/shm", "mirror") // syncing a disk would take most of the time
		defer os.RemoveAll(dir)
		from, to, journal := dir+"/from", &Target{Dir: dir + "/to"}, dir+"/journal"
		err := cmp.Or(os.Mkdir(from, 0o755), os.Mkdir(to.Dir, 0o700))
		for range 5 {
			for range 8 {
				change(r, from)
			}
			want, before, limit := dump(from), dump(to.Dir), rapid.IntRange(0, 3*block).Draw(r, "limit")
			switch rapid.IntRange(0, 2).Draw(r, "way") {
			case 0:
				_, err = to.Clone(t.Context(), from)
			case 1:
				_, _ = round(from, to, "", limit)
				_, err = round(from, to, "", whole)
			case 2:
				if _, _ = round(from, to, journal, limit); dump(to.Dir) != before {
					r.Fatal("the target has changed before the replay")
				}
				_, err = round(from, to, journal, whole)
				err = cmp.Or(err, os.Link(journal, journal+"2"), to.Replay(journal), (&Target{Dir: to.Dir}).Replay(journal+"2"))
			}
			if got := dump(to.Dir); err != nil || got != want || dump(from) != want {
				r.Fatalf("%v\ngot\n%swant\n%s", err, got, want)
			}
		}
	})
}

// A round costs what has changed, even by a write to a mapped page that was dirty already.
func TestOnlyChangedBlocksAreSent(t *testing.T) {
	from, to := t.TempDir(), &Target{Dir: t.TempDir()}
	f, err := os.Create(from + "/db")
	err = cmp.Or(err, f.Truncate(16<<20))
	defer f.Close()
	pages, failed := unix.Mmap(int(f.Fd()), 0, 16<<20, unix.PROT_WRITE|unix.PROT_READ, unix.MAP_SHARED)
	if err = cmp.Or(err, failed); err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(pages)
	rand.Read(pages)
	for _, most := range []int{17 << 20, 11 * block} {
		for i := range 10 {
			pages[i*1_000_003]++
		}
		for files, _ := Scan(from); files[1].Stamp.Changed == 0 && syncs.After(t.Context(), settling/10); {
			files, _ = Scan(from)
		}
		if sent, err := round(from, to, "", whole); err != nil || sent > most || dump(from) != dump(to.Dir) {
			t.Fatalf("sent %d bytes, want at most %d: %v\n%s%s", sent, most, err, dump(from), dump(to.Dir))
		}
	}
}

func TestSenderStaysInTheDirectory(t *testing.T) {
	root, link := File{Path: ".", Mode: unix.S_IFDIR}, File{Path: "l", Mode: unix.S_IFLNK, Link: "/etc"}
	for _, f := range []File{{Path: "../x"}, {Path: "/x"}, {Path: "l/x"}, {Path: "l"}, {Path: "."}, {Path: "l/../x"}, {Path: "x", Link: "../y"}, {Path: "x", Link: "l"}} {
		if f.Mode = unix.S_IFREG; check([]File{root, link, f}) == nil {
			t.Errorf("accepted %+v", f)
		}
	}
}

// A file that is replaced during a round never arrives with content that it did not have.
func TestReplacedFile(t *testing.T) {
	for journal, want := range map[string]string{"": "", t.TempDir() + "/journal": "one"} {
		from, to := t.TempDir(), &Target{Dir: t.TempDir()}
		err := cmp.Or(os.WriteFile(to.Dir+"/a", []byte("one"), 0o600), os.WriteFile(from+"/a", []byte("second"), 0o600), os.WriteFile(from+"/b", nil, 0o600))
		files, _ := Scan(from)
		err = cmp.Or(err, os.Rename(from+"/b", from+"/a"))
		if _, failed := roundOf(files, from, to, journal, whole); failed == nil {
			err = cmp.Or(err, to.Replay(journal))
		}
		if got, _ := os.ReadFile(to.Dir + "/a"); err != nil || string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
