package deploy

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/klauspost/compress/zstd"

	"starling.dev/starling/internal/textfile"
)

// image is an image in a file of this computer. The caller closes it.
type image struct {
	file      *os.File
	rawConfig []byte
	config    *v1.ConfigFile
	// layers has a part of the file for each of the config's diff IDs, or nil if the file omits that layer.
	layers []*io.SectionReader
}

// openArchive reads the output of `docker save`. With containerd's image store, that has each layer as Docker has got it: with any
// compression, or not at all.
func openArchive(name string) (*image, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}

	i := &image{file: file}
	if err := i.read(); err != nil {
		file.Close()
		return nil, fmt.Errorf("read the saved image: %w", err)
	}
	return i, nil
}

func (i *image) read() error {
	entries, err := entriesOf(i.file)
	if err != nil {
		return err
	}

	var listed []struct {
		Config string
		Layers []string
	}
	if _, err := decode(entries, "manifest.json", &listed); err != nil {
		return err
	}
	if len(listed) != 1 {
		return fmt.Errorf("the archive has %d images instead of one", len(listed))
	}

	i.config = &v1.ConfigFile{}
	if i.rawConfig, err = decode(entries, listed[0].Config, i.config); err != nil {
		return err
	}
	for _, name := range listed[0].Layers {
		i.layers = append(i.layers, entries[path.Clean(name)])
	}
	if want := len(i.config.RootFS.DiffIDs); len(i.layers) != want {
		return fmt.Errorf("the archive lists %d layers, and the image has %d", len(i.layers), want)
	}
	return nil
}

// entriesOf returns the files of a tar archive by name. A layer that occurs twice may be a link to its twin.
func entriesOf(file *os.File) (map[string]*io.SectionReader, error) {
	entries, links := map[string]*io.SectionReader{}, map[string]string{}
	for archive := tar.NewReader(file); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}

		switch name := path.Clean(header.Name); header.Typeflag {
		case tar.TypeSymlink:
			links[name] = path.Join(path.Dir(name), header.Linkname)
		case tar.TypeLink:
			links[name] = path.Clean(header.Linkname)
		case tar.TypeReg:
			offset, err := file.Seek(0, io.SeekCurrent) // a tar.Reader never reads ahead
			if err != nil {
				return nil, err
			}
			entries[name] = io.NewSectionReader(file, offset, header.Size)
		}
	}

	for name, target := range links {
		entries[name] = entries[target]
	}
	return entries, nil
}

// maxJSON is the size of the largest manifest or configuration in an archive, in bytes.
const maxJSON = 20 << 20

// decode decodes an entry with JSON, and returns its text.
func decode(entries map[string]*io.SectionReader, name string, into any) ([]byte, error) {
	entry := entries[path.Clean(name)]
	if entry == nil {
		return nil, fmt.Errorf("the archive lacks %s", name)
	}

	raw, err := textfile.Read(name, io.NewSectionReader(entry, 0, entry.Size()), maxJSON)
	if err != nil {
		return nil, err
	}
	return raw, json.Unmarshal(raw, into)
}

// uncompressed returns the tar archive in a layer.
func uncompressed(layer *io.SectionReader) (io.ReadCloser, error) {
	magic := make([]byte, 4)
	_, _ = layer.ReadAt(magic, 0) // a shorter layer is not compressed
	content := io.NewSectionReader(layer, 0, layer.Size())

	switch {
	case bytes.HasPrefix(magic, []byte("\x1f\x8b")):
		return gzip.NewReader(content)
	case bytes.Equal(magic, []byte("\x28\xb5\x2f\xfd")):
		decoder, err := zstd.NewReader(content)
		if err != nil {
			return nil, err
		}
		return decoder.IOReadCloser(), nil
	}
	return io.NopCloser(content), nil
}

// flattened returns an image with the same settings, whose only layer is the tar archive in a file.
func (i *image) flattened(file *os.File) (*image, error) {
	id, size, err := v1.SHA256(file)
	if err != nil {
		return nil, err
	}

	flat := &image{file: file, config: i.config.DeepCopy(), layers: []*io.SectionReader{io.NewSectionReader(file, 0, size)}}
	flat.config.RootFS.DiffIDs, flat.config.History = []v1.Hash{id}, nil
	flat.rawConfig, err = json.Marshal(flat.config)
	return flat, err
}
