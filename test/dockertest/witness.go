package dockertest

import (
	"archive/tar"
	"bytes"
	"io"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"starling.dev/starling/feature/containers/testimage"
)

// WitnessImage is the name of the image of [Witness].
const WitnessImage = "localhost/witness:1"

var accounts = map[string]string{
	"etc/passwd": "root:x:0:0::/root:\nnobody:x:65534:65534::/:\nwww-data:x:33:33::/www:\npostgres:x:70:70::/db:\nnode:x:1000:1000::/node:\n",
	"etc/group":  "root:x:0:\nnogroup:x:65534:\nvideo:x:44:node\nwww-data:x:33:\npostgres:x:70:\nnode:x:1000:\n",
}

// Witness builds testdata/witness, for a test in a folder of test. It returns the program, and the archive of its image. That has a
// VOLUME, directories of two owners, some usual accounts, variables but no PATH, and the program as its shell too.
func Witness(t testing.TB) (program, archive string) {
	dir := t.TempDir()
	program, archive = dir+"/witness", dir+"/image.tar"
	check(t, testimage.Compile(t.Context(), "../..", "./test/dockertest/testdata/witness", program))

	image, err := testimage.Image(testimage.Options{Binary: program})
	check(t, err)

	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	for _, h := range []tar.Header{
		{Name: "bin/sh", Typeflag: tar.TypeSymlink, Linkname: "witness"},
		{Name: "seen/", Mode: 0o755},
		{Name: "seen/state/", Mode: 0o770, Gid: 1000},
		{Name: "seen/of-root/", Mode: 0o750},
		{Name: "seen/of-root/file", Mode: 0o640},
		{Name: "seen/of-user/", Mode: 0o700, Uid: 999, Gid: 998},
		{Name: "seen/of-user/link", Typeflag: tar.TypeSymlink, Linkname: "/etc/passwd", Uid: 999},
	} {
		check(t, w.WriteHeader(&h))
	}
	for path, content := range accounts {
		check(t, w.WriteHeader(&tar.Header{Name: path, Mode: 0o644, Size: int64(len(content))}))
		_, err := io.WriteString(w, content)
		check(t, err)
	}
	check(t, w.Close())

	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed.Bytes())), nil })
	check(t, err)
	image, err = mutate.AppendLayers(image, layer)
	check(t, err)
	image, err = mutate.Config(image, v1.Config{
		Entrypoint: []string{"witness", "wrap"}, Cmd: []string{"witness", "serve"}, StopSignal: "SIGUSR2",
		Env: []string{"FROM_IMAGE=image", "PORT=8080"}, Volumes: map[string]struct{}{"/seen/state": {}},
	})
	check(t, err)

	check(t, tarball.WriteToFile(archive, name.MustParseReference(WitnessImage), image))
	return program, archive
}
