//go:build system

package deploy

import (
	"archive/tar"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/compose"
	"starling.dev/starling/test/dockertest"
)

// workshop runs real builders. The command docker runs a script first, which may call the real one as $DOCKER.
type workshop struct {
	*testing.T
	dir string
}

func (w workshop) write(name, content string) {
	check(w.T, os.MkdirAll(filepath.Dir(filepath.Join(w.dir, name)), 0o755))
	check(w.T, os.WriteFile(filepath.Join(w.dir, name), []byte(content), 0o755))
}

// wrap puts a script in front of docker.
func (w workshop) wrap(script string) {
	w.write("bin/docker", "#!/bin/sh -e\n"+script+"\nexec $DOCKER \"$@\"")
}

// build returns an image that has a text in the file /version.
func (w workshop) build(program, version string, bases map[string]compose.Build) (*image, error) {
	w.write("app/version", version)
	b, err := Session{Builder: program, Log: w.Output(), Say: w.Logf}.newBuilder(w.Context(), "")
	check(w.T, err)

	spec := compose.Build{Image: "shop", Context: w.dir + "/app", Bases: bases}
	built, err := b.produce(w.Context(), spec, filepath.Join(w.TempDir(), "image.tar"))
	if err == nil {
		w.Cleanup(func() { built.file.Close() })
	}
	return built, err
}

// files returns the contents of an image's files. It checks the digests of the layers.
func (w workshop) files(i *image) map[string]string {
	files := map[string]string{}
	for n, layer := range i.layers {
		content, err := uncompressed(layer)
		check(w.T, err)
		raw, err := io.ReadAll(content)
		check(w.T, err)
		if got, want := hash(raw), i.config.RootFS.DiffIDs[n]; got != want {
			w.Errorf("layer %d has the digest %s, want %s", n, got, want)
		}

		archive := tar.NewReader(strings.NewReader(string(raw)))
		for header, err := archive.Next(); err == nil; header, err = archive.Next() {
			text, _ := io.ReadAll(archive)
			files[header.Name] = string(text)
		}
	}
	return files
}

func TestDockerYieldsTheImageOfThisBuild(t *testing.T) {
	daemon, dir := dockertest.Start(t), t.TempDir()
	docker, err := exec.LookPath("docker")
	check(t, err)
	t.Setenv("DOCKER", docker)
	t.Setenv("DOCKER_HOST", daemon.Host())
	t.Setenv("PATH", dir+"/bin:"+os.Getenv("PATH"))
	workshop{t, dir}.write("app/Dockerfile", "FROM scratch\nCOPY Dockerfile /\nCOPY version /\nENV GREETING=hello\nVOLUME /data")

	t.Run("another build moves the tag", func(t *testing.T) {
		w := workshop{t, dir}
		w.wrap(`[ $1 != save ] || tar -c -C ` + dir + ` bin | $DOCKER import - shop >&2`)
		built, err := w.build("docker", "one", nil)
		check(t, err)
		if got := w.files(built)["version"]; got != "one" {
			t.Errorf("the image has the version %q, want one", got)
		}
	})

	t.Run("the builder keeps the result", func(t *testing.T) {
		w := workshop{t, dir}
		w.wrap(`[ $1 != build ] || exit 0`)
		if built, err := w.build("docker", "two", nil); err == nil {
			t.Errorf("got an image with %v, want a failure", w.files(built))
		}
	})

	t.Run("save omits a layer", func(t *testing.T) {
		w := workshop{t, dir}
		w.wrap(`if [ $1 = save ]; then
			cd ` + t.TempDir() + `; $DOCKER "$@" | tar -x
			rm "$(sed 's/.*"Layers":\["\([^"]*\)".*/\1/' manifest.json)"; exec tar -c .
		fi`)
		built, err := w.build("docker", "three", nil)
		check(t, err)
		if files := w.files(built); files["version"] != "three" || files["Dockerfile"] == "" {
			t.Errorf("the image has the files %v, want those of both layers", files)
		}
		if !strings.Contains(string(built.rawConfig), "GREETING=hello") {
			t.Errorf("the image has lost its settings: %s", built.rawConfig)
		}
	})

	left := daemon.Must(t, docker, "images", "--quiet", "localhost/peer-build") + daemon.Must(t, docker, "ps", "--all", "--quiet") +
		daemon.Must(t, docker, "volume", "ls", "--quiet")
	if left != "" {
		t.Errorf("Docker still has these names, containers or volumes:\n%s", left)
	}
}

func TestABaseIsBuiltFirst(t *testing.T) {
	if _, err := exec.LookPath("buildah"); err != nil {
		t.Skip("buildah is missing; run scripts/packages test")
	}
	w := workshop{t, t.TempDir()}
	w.write("storage.conf", "[storage]\ndriver = 'vfs'\nrunroot = '"+w.dir+"/run'\ngraphroot = '"+w.dir+"/root'\n")
	t.Setenv("CONTAINERS_STORAGE_CONF", w.dir+"/storage.conf")
	w.write("app/Dockerfile", "FROM base\nCOPY version /")
	w.write("base/Dockerfile", "FROM scratch\nCOPY library /")

	for _, version := range []string{"one", "two"} {
		w.write("base/library", version)
		built, err := w.build("buildah", "app", map[string]compose.Build{"base": {Image: "localhost/shop-base", Context: w.dir + "/base"}})
		check(t, err)
		if files := w.files(built); files["library"] != version || files["version"] != "app" {
			t.Errorf("the image has the files %v, want the library %s", files, version)
		}
	}
}
