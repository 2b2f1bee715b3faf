package deploy

import (
	"cmp"
	"io"
	"os"
	"path"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"starling.dev/starling/kinds/host"
)

// CheckArchive refuses a file of `docker save` or an OCI tool if an image in it has too many layers. A peer can tell only once it has
// got the whole archive. CheckArchive reads no layer, and leaves all other faults, and compressed archives, to the peer.
func CheckArchive(name string) error {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer file.Close()

	entries, _ := entriesOf(file)
	return cmp.Or(checkSaved(name, entries), checkLayout(name, entries))
}

// checkSaved checks the images in the format of `docker save`.
func checkSaved(archive string, entries map[string]*io.SectionReader) error {
	var listed []struct{ RepoTags, Layers []string }
	_, _ = decode(entries, "manifest.json", &listed) // an OCI layout may lack it
	for _, image := range listed {
		if err := host.CheckLayers(cmp.Or(cmp.Or(image.RepoTags...), "in "+archive), len(image.Layers)); err != nil {
			return err
		}
	}
	return nil
}

// checkLayout checks the images of an OCI layout that have one platform.
func checkLayout(archive string, entries map[string]*io.SectionReader) error {
	var index v1.IndexManifest
	_, _ = decode(entries, "index.json", &index) // older versions of Docker write none
	for _, image := range index.Manifests {
		var manifest v1.Manifest
		_, _ = decode(entries, path.Join("blobs", image.Digest.Algorithm, image.Digest.Hex), &manifest) // an index has no layers
		if err := host.CheckLayers("in "+archive, len(manifest.Layers)); err != nil {
			return err
		}
	}
	return nil
}
