package upgrade

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"aead.dev/minisign"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/upgrade/release"
)

// Dir is the directory of upgrades in the peer's data directory.
const Dir = "upgrade"

// Releases keeps the latest archive for each architecture, for this machine and for the others.
type Releases struct {
	// Data is the peer's data directory. A file release.pub in it lists further keys that may sign releases.
	Data string
	// Key is the public key that was built into the program. It may be empty.
	Key string
}

// extract writes the program of an archive to w. It fails unless this machine trusts the signature.
func (r Releases) extract(w io.Writer, archive io.Reader) (release.ID, error) {
	file := filepath.Join(r.Data, "release.pub")
	more, _ := os.ReadFile(file) // it is optional
	var keys []minisign.PublicKey
	for _, word := range strings.Fields(r.Key + " " + string(more)) {
		if key := new(minisign.PublicKey); key.UnmarshalText([]byte(word)) == nil {
			keys = append(keys, *key)
		}
	}
	id, err := release.Extract(w, archive, keys)
	if errors.Is(err, release.ErrUntrusted) {
		err = fmt.Errorf("%w; if you trust it, add the public key to %s on every machine", err, file)
	}
	if err != nil {
		return id, api.Errorf(api.Invalid, "%w", err)
	}
	return id, nil
}

// Add verifies and keeps an archive. It replaces the one for the same architecture.
func (r Releases) Add(archive io.Reader) (*apiv1.Release, error) {
	hash := sha256.New()
	dir := filepath.Join(r.Data, Dir)
	_ = os.Mkdir(dir, 0o700) // creating the file reports a problem
	f, err := os.CreateTemp(dir, "*.part")
	if err == nil {
		defer os.Remove(f.Name())
		defer f.Close()
		_, err = io.Copy(io.MultiWriter(f, hash), io.LimitReader(archive, release.MaxSize))
	}
	if err != nil {
		return nil, fmt.Errorf("store the release: %w", err)
	}
	id, err := r.extract(io.Discard, io.NewSectionReader(f, 0, release.MaxSize))
	if err != nil {
		return nil, err
	}
	added := &apiv1.Release{Version: id.Version, Arch: id.Arch, Digest: hex.EncodeToString(hash.Sum(nil))}
	r.remove(fileOf(&apiv1.Release{Arch: id.Arch, Digest: "*"}))
	return added, os.Rename(f.Name(), filepath.Join(dir, fileOf(added)))
}

func fileOf(r *apiv1.Release) string { return r.GetArch() + "-" + r.GetDigest() + ".tar.gz" }

func (r Releases) remove(pattern string) {
	files, _ := filepath.Glob(filepath.Join(r.Data, Dir, pattern))
	for _, file := range files {
		_ = os.Remove(file) // it only takes space
	}
}

// Open opens the archive of a release.
func (r Releases) Open(want *apiv1.Release) (io.ReadCloser, error) {
	f, err := os.OpenInRoot(filepath.Join(r.Data, Dir), fileOf(want))
	if err != nil {
		return nil, api.Errorf(api.NotFound, "release %s is not on this machine", want.GetVersion())
	}
	return f, nil
}
