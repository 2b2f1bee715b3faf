package imagestore

import (
	"fmt"
	"strings"

	"github.com/distribution/reference"

	"starling.dev/starling/api"
)

// localDomain is the domain of images that don't come from a registry.
const localDomain = "localhost"

// imageRef is a complete reference, with a domain and a tag or digest.
type imageRef struct {
	// name is containerd's name for the image, such as "docker.io/library/nginx:latest".
	name string
	// repository is the name without tag and digest.
	repository string
	domain     string
	// digest is set if the reference contains one.
	digest string
	// given is the reference as the user wrote it.
	given string
}

// parseRef completes a reference as users write it.
func parseRef(given string) (imageRef, error) {
	named, err := reference.ParseNormalizedNamed(given)
	if err != nil {
		return imageRef{}, NewFault(api.Invalid, err, "%q is not an image reference (%v); write it as registry.example/name:tag", given, err)
	}
	ref := imageRef{
		given:      given,
		repository: named.Name(),
		domain:     reference.Domain(named),
	}
	if digested, ok := named.(reference.Digested); ok {
		ref.digest = digested.Digest().String()
		ref.name = ref.atDigest(ref.digest)
		return ref, nil
	}
	ref.name = reference.TagNameOnly(named).String()
	return ref, nil
}

// local reports whether the image can't come from a registry. "localhost:5000/x" has a
// port, so it names a registry on this machine.
func (r imageRef) local() bool { return r.domain == localDomain }

// atDigest returns the name that keeps the image with this digest, even if its tag moves.
func (r imageRef) atDigest(digest string) string {
	return fmt.Sprintf("%s@%s", r.repository, digest)
}

// suffix returns the tag or the digest.
func (r imageRef) suffix() string { return r.name[len(r.repository)+1:] }

// refOf returns the image that a request of the distribution protocol means. A repository that doesn't begin with
// a host belongs to localhost.
func refOf(repository, suffix string) (imageRef, error) {
	if host, _, ok := strings.Cut(repository, "/"); !ok || host != localDomain && !strings.ContainsAny(host, ".:") {
		repository = localDomain + "/" + repository
	}
	if strings.Contains(suffix, ":") {
		return parseRef(repository + "@" + suffix)
	}
	return parseRef(repository + ":" + suffix)
}
