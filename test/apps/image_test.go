//go:build apps

package apps

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// cache keeps packages and images between runs.
const cache = "/var/cache/starling-apps"

// basePackages are in every image.
var basePackages = strings.Fields(
	"bash dash coreutils base-files base-passwd libc-bin netbase grep sed iproute2 curl hostname mawk findutils util-linux procps tar gzip")

// baseSetup replaces the packages' install scripts. account adds a user with a name, a number and a home.
const baseSetup = `
cp /usr/share/base-passwd/passwd.master /etc/passwd
cp /usr/share/base-passwd/group.master /etc/group
cp /usr/share/libc-bin/nsswitch.conf /etc
ln -s mawk /usr/bin/awk
rm -rf /var/run /var/lock
mkdir -p /run/lock
chmod 1777 /run/lock /tmp
ln -s /run /var/run
ln -s /run/lock /var/lock
ldconfig
account() {
	echo "$1:x:$2:$2::$3:/bin/bash" >>/etc/passwd
	echo "$1:x:$2:" >>/etc/group
	install -d -o "$2" -g "$2" "$3"
}
`

// recipe is the content of recipe.json.
type recipe struct {
	Packages   []string
	Drop, Path string
	Config     v1.Config
}

// shell runs a script in a directory, and returns its output.
func shell(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)

	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// archiveOf returns the file with the image localhost/NAME:1. It builds the image unless the cache has it.
func archiveOf(t *testing.T, image string) string {
	folder, err := filepath.Abs(filepath.Join("testdata/images", image))
	check(t, err)
	file := fmt.Sprintf("%s/%s-%.6x.tar", cache, image, hashOf(t, folder))
	if _, err := os.Stat(file); err == nil {
		return file
	}

	var r recipe
	check(t, json.Unmarshal([]byte(contentOf(t, folder+"/recipe.json")), &r))
	root := t.TempDir()
	unpack(t, root, r)

	env := []string{"ROOT=" + root, "RECIPE=" + folder, "SETUP=" + baseSetup + contentOf(t, folder+"/setup.sh")}
	shell(t, t.TempDir(), contentOf(t, folder+"/prepare.sh"), env...)
	shell(t, folder, `[ ! -d files ] || cp -r files/. "$ROOT"; chmod -R a+rx "$ROOT/usr/local/bin"; chroot "$ROOT" bash -ec "$SETUP"`, env...)

	pack(t, root, "localhost/"+image+":1", r, file+".part")
	check(t, os.Rename(file+".part", file))
	return file
}

// TestImages builds each image, and prints the name of its file. `make vm-test` gets its images here.
func TestImages(t *testing.T) {
	recipes, err := os.ReadDir("testdata/images")
	check(t, err)
	for _, r := range recipes {
		t.Run(r.Name(), func(t *testing.T) { t.Log(archiveOf(t, r.Name())) })
	}
}

// hashOf returns a hash of everything that an image is made from, apart from its packages.
func hashOf(t *testing.T, folder string) []byte {
	hash := sha256.New()
	fmt.Fprint(hash, basePackages, baseSetup)
	check(t, filepath.WalkDir(folder, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			fmt.Fprint(hash, d.Name(), contentOf(t, path))
		}
		return err
	}))
	return hash.Sum(nil)
}

// contentOf returns the text of a file, or "" if there is none.
func contentOf(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	if !os.IsNotExist(err) {
		check(t, err)
	}
	return string(text)
}

var planned = regexp.MustCompile(`(?m)^Inst (\S+) \((\S+)`)

// unpack downloads the packages of an image with their dependencies, and unpacks them into root.
func unpack(t *testing.T, root string, r recipe) {
	check(t, os.MkdirAll(cache+"/debs/partial", 0o755))
	apt := "apt-get -qq -y --no-install-recommends -o Dir::State::status=/dev/null -o APT::Sandbox::User=root " +
		"-o Dir::Cache::srcpkgcache=" + cache + "/apt.cache -o Dir::Cache::archives=" + cache + "/debs install " +
		strings.Join(slices.Concat(basePackages, r.Packages), " ")
	shell(t, root, apt+" --download-only")
	shell(t, root, "chmod 755 .; mkdir -p usr/local/bin; for d in bin sbin lib lib64; do mkdir usr/$d; ln -s usr/$d $d; done")

	for _, p := range planned.FindAllStringSubmatch(shell(t, root, apt+" --simulate"), -1) {
		if r.Drop != "" && regexp.MustCompile(r.Drop).MatchString(p[1]) {
			continue
		}
		deb := fmt.Sprintf("%s/debs/%s_%s_*.deb", cache, p[1], strings.ReplaceAll(p[2], ":", "%3a"))
		shell(t, root, "dpkg-deb --fsys-tarfile "+deb+" | tar -x --keep-directory-symlink --exclude=./usr/share/{doc,man,locale,info}")
	}
}

// pack writes an image of one layer.
func pack(t *testing.T, root, ref string, r recipe, file string) {
	files, err := exec.CommandContext(t.Context(), "tar", "-c", "--numeric-owner", "-C", root, ".").Output()
	check(t, err)

	r.Config.Env = append(r.Config.Env, "PATH="+r.Path+"/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: runtime.GOARCH, Config: r.Config, RootFS: v1.RootFS{Type: "layers"},
	})
	check(t, err)
	image, err = mutate.AppendLayers(image, static.NewLayer(files, types.DockerUncompressedLayer))
	check(t, err)

	tag, err := name.NewTag(ref)
	check(t, err)
	check(t, tarball.WriteToFile(file, tag, image))
}
