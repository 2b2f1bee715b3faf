package mirror

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/zeebo/xxh3"

	"starling.dev/starling/internal/fsync"
)

// The sender lists its files. The receiver answers with the files that may differ, and with the hashes of its own
// blocks of them. The sender answers these with the blocks that differ. All messages have the format of gob.

const (
	block    = 8 << 10 // the page size of most databases
	segment  = 1 << 20 // is read at once
	hashSize = 16
)

// wanted is the first answer. The hashes of each segment follow.
type wanted struct {
	Files []int
	Seed  uint64
	// Patchable lists those of the files whose base the receiver has. Only their changes are compared.
	Patchable []int
}

// patch is new content for a file. The last one has End set.
type patch struct {
	File     int
	At       int64
	Data     []byte
	Vanished bool
	End      bool
}

func hashes(data []byte, seed uint64) (list []byte) {
	for b := range slices.Chunk(data, block) {
		sum := xxh3.Hash128Seed(b, seed).Bytes()
		list = append(list, sum[:]...)
	}
	return list
}

type sender struct {
	Source
	in          *decoder
	out         *gob.Encoder
	seed        uint64
	done, total int64
	buf         []byte
}

// Send sends the differences to a [Target.Receive]. Only the receiver knows whether they were stored.
func Send(r io.Reader, w io.Writer, from Source) error {
	buffered := bufio.NewWriterSize(w, segment)
	s := &sender{Source: from, in: newDecoder(r), out: gob.NewEncoder(buffered), buf: make([]byte, segment)}
	for i, f := range s.Files {
		s.Files[i].Holes = s.holesOf(f)
	}
	if err := cmp.Or(s.out.Encode(s.Files), buffered.Flush()); err != nil {
		return err
	}
	want, err := s.in.wanted(len(s.Files))
	if err != nil {
		return err
	}
	previous := -1
	for _, i := range want.Files {
		if i <= previous || i >= len(s.Files) || !s.Files[i].HasContent() {
			return errors.New("the receiver asks for an unknown file, or out of order")
		}
		previous = i
		if _, hasBase := slices.BinarySearch(want.Patchable, i); !hasBase {
			s.Files[i].Base = Stamp{}
		}
		s.total += s.Files[i].compared()
	}
	s.seed = want.Seed
	for _, i := range want.Files {
		if err := s.file(i); err != nil {
			return err
		}
	}
	return cmp.Or(s.out.Encode(patch{End: true}), buffered.Flush())
}

func (s *sender) file(i int) error {
	f := s.Files[i]
	in, err := s.content(f)
	if s.Live && Vanished(err) {
		err = s.out.Encode(patch{File: i, Vanished: true})
	}
	if in != nil {
		defer in.Close()
	}
	for at, n := range f.segments() {
		if err != nil {
			break
		}
		var theirs []byte
		data := s.buf[:n]
		theirs, err = s.in.hashes()
		if err == nil && in != nil {
			if err = readAt(in, data, at); err == nil {
				err = s.differences(patch{File: i, At: at, Data: data}, theirs)
			}
		}
		s.done += int64(len(data))
		s.Progress(s.done, s.total)
	}
	return err
}

// differences sends each run of blocks of a segment whose hashes differ.
func (s *sender) differences(p patch, theirs []byte) error {
	ours := hashes(p.Data, s.seed)
	if len(ours) != len(theirs) {
		return errors.New("the receiver sent a wrong number of hashes")
	}
	for from, to, n := 0, 0, len(ours)/hashSize; to <= n; to++ {
		if to < n && !bytes.Equal(ours[to*hashSize:][:hashSize], theirs[to*hashSize:][:hashSize]) {
			continue
		}
		if from < to {
			if err := s.out.Encode(patch{File: p.File, At: p.At + int64(from*block), Data: p.Data[from*block : min(to*block, len(p.Data))]}); err != nil {
				return err
			}
		}
		from = to + 1
	}
	return nil
}

// Receive makes the target equal to the source of a [Send], durably. With a journal, it only writes the changes to
// that file, and [Target.Replay] applies them. It calls abort, which must end the reading, when it fails.
func (t *Target) Receive(r io.Reader, w io.Writer, abort func(), journal string) error {
	in := newDecoder(r)
	u, err := t.read(in)
	if err == nil {
		u.growth = growth{update: u, check: t.CheckSpace, journaled: journal != "", taken: map[int]int64{}}
		err = u.growth.addList()
	}
	if err == nil && journal == "" {
		err = t.shape(u)
	}
	if err != nil {
		return err
	}
	reading := make(chan error)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	asked := *u
	asked.files = slices.Clone(u.files)
	go func() {
		store := func() error { return u.save(in, journal, cmp.Or(t.Room, math.MaxInt64)) }
		if journal == "" {
			store = func() error { return t.apply(u, in) }
		}
		err := store()
		if err != nil {
			stop()
			_, _ = io.Copy(io.Discard, r) // or the sender would never read what ask is writing
		}
		reading <- err
	}()
	if err = asked.ask(ctx, w); err != nil && ctx.Err() == nil {
		abort()
		<-reading
		return err
	}
	defer context.AfterFunc(ctx, abort)()
	return <-reading
}

func (t *Target) read(in *decoder) (*update, error) {
	files, err := in.files(maxFiles())
	if err != nil {
		return nil, err
	}
	return t.plan(context.Background(), files)
}

// ask sends the hashes of the files that may differ.
func (u *update) ask(ctx context.Context, w io.Writer) error {
	buffered := bufio.NewWriterSize(w, 16<<10)
	out, seed, buf := gob.NewEncoder(buffered), rand.Uint64(), make([]byte, segment)
	want := wanted{Files: u.changed, Seed: seed}
	for _, i := range u.changed {
		if u.files[i].Base != (Stamp{}) {
			want.Patchable = append(want.Patchable, i)
		}
	}
	err := out.Encode(want)
	for _, i := range u.changed {
		f, name := u.files[i], os.DevNull
		if !f.Fresh {
			name = u.at(f)
		}
		in, failed := os.Open(name)
		err = cmp.Or(err, failed)
		for at, n := range f.segments() {
			if err = cmp.Or(err, ctx.Err(), readAt(in, buf[:n], at)); err != nil {
				break
			}
			err = out.Encode(hashes(buf[:n], seed))
		}
		in.Close()
		if err != nil {
			return err
		}
	}
	return buffered.Flush()
}

// patches calls each for the patches of a stream, except the last one.
func (u *update) patches(in *decoder, each func(patch) error) error {
	var file int   // that of the last patch
	var next int64 // the offset from which that file may still be patched
	for {
		p, err := in.patch()
		if err != nil || p.End {
			return err
		}
		if _, asked := slices.BinarySearch(u.changed, p.File); !asked || p.At < 0 || p.At > u.files[p.File].Size-int64(len(p.Data)) {
			return errors.New("the sender sent a block that was not asked for")
		}
		if p.File < file || (p.File == file && p.At < next) || p.Vanished == (len(p.Data) > 0) {
			return errors.New("the sender sent a block that is empty or out of order")
		}
		file, next = p.File, p.At+int64(len(p.Data))
		if p.Vanished {
			file, next = p.File+1, 0
		}

		if err := u.growth.addPatch(p); err != nil {
			return err
		}
		if err := each(p); err != nil {
			return err
		}
	}
}

// apply writes the patches of a stream to a target that has its shape.
func (t *Target) apply(u *update, in *decoder) error {
	var out *os.File
	var vanished []string
	defer func() { out.Close() }()
	err := u.patches(in, func(p patch) (err error) {
		if p.Vanished {
			vanished = append(vanished, u.at(u.files[p.File]))
			u.files[p.File].Stamp = Stamp{}
		}
		if name := u.at(u.files[p.File]); out == nil || out.Name() != name {
			out.Close()
			if out, err = os.OpenFile(name, os.O_WRONLY, 0); err != nil {
				return err
			}
		}
		_, err = out.WriteAt(p.Data, p.At)
		return err
	})
	if err == nil {
		err = t.finish(u)
	}
	for _, name := range vanished {
		err = cmp.Or(err, os.RemoveAll(name))
	}
	if err = cmp.Or(err, Sync(t.Dir)); err != nil {
		t.stamps = nil
	}
	return err
}

// save writes a stream to a journal, durably.
func (u *update) save(in *decoder, journal string, room int64) error {
	f, err := os.OpenFile(journal, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(f, segment)
	out := gob.NewEncoder(buffered)
	write := func(p patch) error {
		if f := u.files[p.File]; p.Vanished && !f.Fresh {
			return fmt.Errorf("%q was replaced or removed during the round", f.Path)
		}
		if room -= int64(len(p.Data)) + patchOverhead; room < 0 {
			return errTooLarge
		}
		return out.Encode(p)
	}
	return cmp.Or(out.Encode(u.files), u.patches(in, write), out.Encode(patch{End: true}), buffered.Flush(), f.Sync(), f.Close())
}

// Replay applies a journal and removes it, if it exists. After a failure or a crash, it must be called again before
// the target is used.
func (t *Target) Replay(journal string) error {
	f, err := os.Open(journal)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	in := newDecoder(f)
	u, err := t.read(in)
	if err == nil {
		err = t.shape(u)
	}
	if err == nil {
		err = t.apply(u, in)
	}
	if err != nil {
		return fmt.Errorf("apply %s: %w", journal, err)
	}
	return cmp.Or(os.Remove(journal), fsync.Dir(filepath.Dir(journal)))
}
