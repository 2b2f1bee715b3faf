package imagestore

import (
	"net/http"
	"slices"
	"time"
)

// An untrusted machine must deliver a part within partGrace, and a second for each untrustedRate bytes. Otherwise it could hold up
// another machine's pull for days. The next source, or the next attempt, continues with the bytes that have arrived.
const (
	partGrace     = 5 * time.Second
	untrustedRate = 1 << 20
)

// trusted returns the machines that may resolve tags.
func trusted(all []Member) []Member {
	return slices.DeleteFunc(slices.Clone(all), func(m Member) bool { return m.Untrusted })
}

// untrustedPatience returns how long an untrusted machine may take for a number of bytes.
func untrustedPatience(size int64) time.Duration {
	return partGrace + time.Duration(size/untrustedRate)*time.Second
}

// ForUntrusted is like [Store.ForMembers], for machines that may only pull.
func ForUntrusted(s *Store) http.Handler {
	return router{s, map[string]func(request) error{"GET manifests": request.manifest, "GET blobs": request.blob, "HEAD blobs": request.blob}}
}
