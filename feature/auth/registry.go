package auth

import (
	"net/http"
	"path"
	"strings"
)

// RegistryNeed returns the right that a request to the image registry needs. All namespaces share the images, so an operator
// of any may pull, and push by digest. A tag decides what other people's pods run, so setting one is privileged.
func RegistryNeed(r *http.Request) Need {
	dir, id := path.Split(r.URL.Path)
	switch {
	case r.Method == http.MethodPut && strings.HasSuffix(dir, "/manifests/") && !strings.HasPrefix(id, "sha256:"):
		return Need{Right: Privileged, Because: "all namespaces share the tags of images"}
	case strings.HasSuffix(dir, "/copies/"):
		return Need{Right: Manage}
	}
	return Need{Right: Change, Namespace: AnyNamespace}
}
