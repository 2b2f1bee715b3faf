package wide

import (
	"archive/tar"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"starling.dev/starling/feature/containers/testimage"
)

// image has the program of package app.
const image = "localhost/app:1"

// inputs makes up files in a directory. Equal seeds give equal files.
type inputs struct {
	*rand.Rand
	noise io.Reader
	dir   string
	err   error // the first failure
}

func newInputs(dir string, seed uint64) *inputs {
	var key [32]byte
	copy(key[:], fmt.Sprint(seed))
	source := rand.NewChaCha8(key)
	return &inputs{Rand: rand.New(source), noise: source, dir: dir}
}

func (in *inputs) write(file, content string) {
	file = filepath.Join(in.dir, file)
	in.err = cmp.Or(in.err, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(content), 0o644))
}

// writeJSON writes a request of the dashboard's page.
func (in *inputs) writeJSON(file string, request map[string]any) {
	text, err := json.Marshal(request)
	in.err = cmp.Or(in.err, err)
	in.write(file, string(text))
}

func (in *inputs) pick(choices ...string) string { return choices[in.IntN(len(choices))] }

// word returns two to five syllables.
func (in *inputs) word() string {
	return repeat(2+in.IntN(4), func(int) string { return in.pick("ba", "ko", "ri", "mu", "sel", "tan", "vi", "dor", "pe", "lux") })
}

func (in *inputs) sentence() string {
	return in.word() + repeat(in.IntN(8), func(int) string { return " " + in.word() })
}

// repeat joins the parts from 0 to n-1.
func repeat(n int, part func(i int) string) string {
	var all strings.Builder
	for i := range n {
		all.WriteString(part(i))
	}
	return all.String()
}

// variables returns n entries in a format that takes a name and a value.
func (in *inputs) variables(n int, format string) string {
	return repeat(n, func(i int) string {
		return fmt.Sprintf(format, fmt.Sprint(strings.ToUpper(in.word()), "_", i), in.word())
	})
}

// data returns bytes of which about half can be compressed.
func (in *inputs) data(size int) string {
	data := make([]byte, size)
	_, _ = in.noise.Read(data[:size/2]) // it never fails
	phrase := in.sentence()
	copy(data[size/2:], strings.Repeat(phrase, size/2/len(phrase)+1))
	return string(data)
}

// tree writes n files of up to 16 kB, most of them small, into nested directories.
func (in *inputs) tree(dir string, n int) {
	for i := range n {
		in.write(fmt.Sprintf("%s/%d/%d/%s-%d", dir, in.IntN(1+n/200), in.IntN(10), in.word(), i), in.data(16<<in.IntN(11)))
	}
}

// log writes lines as programs print them. One in a hundred has the word ERROR.
func (in *inputs) log(file string, lines int) {
	in.write(file, repeat(lines, func(i int) string {
		if in.IntN(100) == 0 {
			return fmt.Sprintf("ERROR %s: %q\n", in.sentence(), in.sentence())
		}
		format := in.pick(`{"n":%d,"msg":%q,"ms":%d}`, "INFO request=%d %s took=%dms", `10.0.0.1 - %d "GET /%s" 200 %d`)
		return fmt.Sprintf(format+"\n", i, in.sentence(), in.IntN(900))
	}))
}

// image writes the archive of the image localhost/FILE:1, with further layers, each with a file of some bytes.
func (in *inputs) image(file string, layers, size int) {
	in.err = cmp.Or(in.err, in.writeImage(file, layers, size))
}

func (in *inputs) writeImage(file string, layers, size int) error {
	img, err := testimage.Image(testimage.Options{Binary: filepath.Join(in.dir, "app")})
	if err != nil {
		return err
	}

	var further []v1.Layer
	for i := range layers {
		var layer bytes.Buffer
		w := tar.NewWriter(&layer)
		header := w.WriteHeader(&tar.Header{Name: fmt.Sprint("layer-", i), Mode: 0o644, Size: int64(size)})
		_, content := io.WriteString(w, in.data(size))
		if err := cmp.Or(header, content, w.Close()); err != nil {
			return err
		}
		further = append(further, static.NewLayer(layer.Bytes(), types.DockerUncompressedLayer))
	}
	img, err = mutate.AppendLayers(img, further...)
	if err != nil {
		return err
	}

	tag, err := name.NewTag("localhost/" + file + ":1")
	if err != nil {
		return err
	}
	return tarball.WriteToFile(filepath.Join(in.dir, file), tag, img)
}
