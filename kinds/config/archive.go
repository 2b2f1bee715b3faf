package config

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"starling.dev/starling/api"
)

// Limits of the unpacked files of a mount, which are kept in memory.
const (
	MaxUnpacked = 32 << 20
	MaxFiles    = 10_000 // with their directories
	maxDepth    = 40
)

// Pack returns files as a zip archive in base64. The bytes may differ between versions of Go, so compare by [Holds].
func Pack(files map[string]string, executable []string) string {
	var packed bytes.Buffer
	w := zip.NewWriter(&packed)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		header := &zip.FileHeader{Name: name, Method: zip.Deflate}
		header.SetMode(0o644)
		if slices.Contains(executable, name) {
			header.SetMode(0o755)
		}
		f, _ := w.CreateHeader(header) // no path is too long, and a buffer never fails
		_, _ = io.WriteString(f, files[name])
	}
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(packed.Bytes())
}

// Holds reports whether an archive has exactly these files, of which exactly these are executable.
func Holds(archive string, files map[string]string, executable []string) bool {
	got, gotExecutable, err := Unpack(map[string]string{"archive": archive})
	slices.Sort(gotExecutable)
	return err == nil && maps.Equal(got, files) && slices.Equal(gotExecutable, slices.Sorted(slices.Values(executable)))
}

// Unpack returns the files of archives such as those of [Pack].
func Unpack(archives map[string]string) (files map[string]string, executable []string, err error) {
	files, paths, room := map[string]string{}, map[string]bool{}, uint64(MaxUnpacked)
	for _, name := range slices.Sorted(maps.Keys(archives)) {
		var r *zip.Reader
		raw, err := base64.StdEncoding.DecodeString(archives[name])
		if err == nil {
			r, err = zip.NewReader(bytes.NewReader(raw), int64(len(raw)))
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%s is not a zip archive in base64: %w", name, err)
		}
		for _, f := range r.File {
			switch {
			case f.Mode().IsDir():
				continue
			case !f.Mode().IsRegular() || !fs.ValidPath(f.Name):
				return nil, nil, fmt.Errorf("%q in %s is not a regular file inside the archive", f.Name, name)
			case strings.Count(f.Name, "/") > maxDepth:
				return nil, nil, fmt.Errorf("%s has more than %d levels of directories", name, maxDepth)
			case f.UncompressedSize64 > room || len(paths) >= MaxFiles: // the reader enforces the size
				return nil, nil, fmt.Errorf("%s has more than %s or %d files", name, api.FormatBytes(MaxUnpacked), MaxFiles)
			}
			for at := f.Name; at != "."; at = path.Dir(at) {
				paths[at] = true
			}
			content, err := fs.ReadFile(r, f.Name)
			if err != nil {
				return nil, nil, fmt.Errorf("unpack %s: %w", name, err)
			}
			files[f.Name], room = string(content), room-f.UncompressedSize64
			if f.Mode()&0o100 != 0 {
				executable = append(executable, f.Name)
			}
		}
	}
	return files, executable, nil
}
