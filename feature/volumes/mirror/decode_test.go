package mirror

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"
)

// Released peers write and read with package gob. This also fails if a message gets a field that the decoder lacks.
func TestDecoderReadsWhatGobWrites(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		files := rapid.SliceOfN(rapid.Make[File](), 1, 5).Draw(r, "files")
		for i := range files {
			f := &files[i]
			f.Path += "x"
			f.Mode |= unix.S_IFREG
			f.Holes, f.Changes = validHoles(f.Holes), validHoles(f.Changes)
			if len(f.Attrs) == 0 {
				f.Attrs = nil
			}
		}
		want, p := rapid.Make[wanted]().Draw(r, "wanted"), rapid.Make[patch]().Draw(r, "patch")
		want.Files = append(want.Files, 1)
		want.Patchable = append(want.Patchable, 1)
		p.Data = append(p.Data, 1)
		sums := hashes(make([]byte, segment), want.Seed)

		in := newDecoder(bytes.NewReader(streamOf(t, files, want, sums, p)))
		expect := func(sent any) func(any, error) {
			return func(got any, err error) {
				if err != nil || !reflect.DeepEqual(got, sent) {
					r.Fatalf("got %+v, %v; want %+v", got, err, sent)
				}
			}
		}
		expect(files)(in.files(len(files)))
		expect(want)(in.wanted(len(want.Files) + len(want.Patchable)))
		expect(sums)(in.hashes())
		expect(p)(in.patch())
		if _, err := in.patch(); err != io.EOF {
			r.Fatalf("at the end: %v", err)
		}
	})
}

func validHoles(drawn []Hole) (holes []Hole) {
	for _, h := range drawn {
		from := h.From & (1<<62 - 1)
		holes = append(holes, Hole{from, from + segment})
	}
	return holes
}

func TestLimitsOfAList(t *testing.T) {
	long := File{Path: "f", Mode: unix.S_IFREG, Attrs: map[string]string{"user.x": strings.Repeat("x", maxText)}}
	for _, c := range []struct {
		file        File
		count, most int
		want        error
	}{
		{rootDir, 1000, 1000, nil},
		{rootDir, 1001, 1000, errTooMany},
		{long, textPerList / maxText, 1000, nil},
		{long, textPerList/maxText + 20, 1000, errListTooLarge},
	} {
		files := make([]File, c.count)
		for i := range files {
			files[i] = c.file
		}
		if _, err := newDecoder(bytes.NewReader(streamOf(t, files))).files(c.most); !errors.Is(err, c.want) {
			t.Errorf("%d files like %q: got %v, want %v", c.count, c.file.Path, err, c.want)
		}
	}
}

func TestStreamThatIsCutOffIsRefused(t *testing.T) {
	stream := streamOf(t, []File{rootDir}, patch{Data: []byte("data")}, patch{End: true})
	for n := range len(stream) {
		in := newDecoder(bytes.NewReader(stream[:n]))
		_, list := in.files(1)
		_, first := in.patch()
		_, last := in.patch()
		if cmp.Or(list, first, last) == nil {
			t.Errorf("accepted %d of %d bytes", n, len(stream))
		}
	}
}

func FuzzDecoder(f *testing.F) {
	file := File{Path: "f", Mode: unix.S_IFREG, Size: 2 * segment, Holes: []Hole{{0, segment}}, Attrs: map[string]string{"user.x": "y"}}
	f.Add(streamOf(f, []File{rootDir, file}, patch{File: 1, At: segment, Data: []byte("data")}, patch{End: true}))
	f.Add(streamOf(f, wanted{Files: []int{1}, Seed: 7}, make([]byte, hashSize)))
	f.Fuzz(func(t *testing.T, stream []byte) {
		took := allocated(func() {
			in := newDecoder(bytes.NewReader(stream))
			files, err := in.files(1 << 20)
			if err == nil {
				_ = check(files)
			}
			for err == nil {
				_, err = in.patch()
			}

			in = newDecoder(bytes.NewReader(stream))
			_, err = in.wanted(1 << 20)
			for err == nil {
				_, err = in.hashes()
			}
		})
		if took > buffers+256*uint64(len(stream)) {
			t.Errorf("%d bytes made the decoder allocate %d", len(stream), took)
		}
	})
}
