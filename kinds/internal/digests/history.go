package digests

import (
	"cmp"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
)

// Source is the part of a container's spec that selects its image.
type Source struct{ Image, Refresh string }

// SourceOf returns the source of a container in a spec, without a lock.
func SourceOf(spec api.Fields, container string) Source {
	at := api.Child("spec.containers", container)
	refresh, _ := CutLock(spec.String(at + ".refresh"))
	return Source{Image: spec.String(at + ".image"), Refresh: refresh}
}

// entry says that a container's source has meant a digest since a revision.
type entry struct {
	container string
	revision  int64
	source    Source
	digest    string // empty if the revision has removed the container
}

// History holds the digests that an object's revisions ran. It has an entry only for a revision that changed one.
type History struct {
	entries []entry // newest revision first
}

// maxRevisions limits the revisions that have entries. A result is written whole each time.
const maxRevisions = 10

// Path returns the path below which a loop keeps its history.
func Path(loop string) string { return api.LoopStatus(loop) + ".digests" }

// Stored is a history in a status, below [Path]: the image, the refresh and the digest, by container and revision.
type Stored map[string]map[int64][]string

// Read returns the history that a loop has written to a status.
func Read(status api.Fields, loop string) *History {
	return Load(codec.Decode[subtree](status.Sub(Path(loop))).Stored)
}

// subtree is a stored history by itself.
type subtree struct {
	Stored Stored `path:"*"`
}

// Load returns a stored history.
func Load(stored Stored) *History {
	h := &History{}
	for container, revisions := range stored { // sorted below
		for revision, values := range revisions {
			if len(values) == 3 {
				h.entries = append(h.entries, entry{container, revision, Source{values[0], values[1]}, values[2]})
			}
		}
	}

	h.sort()
	return h
}

func (h *History) sort() {
	slices.SortFunc(h.entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(b.revision, a.revision), cmp.Compare(a.container, b.container))
	})
}

// Lookup returns the digest that a container's source means in a revision, or "" if it is unknown. A revision without
// an entry continues the one before it.
func (h *History) Lookup(container string, revision int64, source Source) string {
	for _, e := range h.entries {
		if e.container != container || e.revision > revision {
			continue
		}
		if e.source != source {
			return ""
		}
		return e.digest
	}
	return ""
}

// Has reports whether a revision has an entry of its own for a container.
func (h *History) Has(container string, revision int64) bool {
	return slices.ContainsFunc(h.entries, func(e entry) bool { return e.container == container && e.revision == revision })
}

// Knows reports whether any revision has an entry for a container.
func (h *History) Knows(container string) bool {
	return slices.ContainsFunc(h.entries, func(e entry) bool { return e.container == container })
}

// Record notes that a container runs a digest in a revision.
func (h *History) Record(container string, revision int64, source Source, digest string) {
	if digest == "" || h.Lookup(container, revision, source) == digest {
		return
	}

	h.entries = slices.DeleteFunc(h.entries, func(e entry) bool { return e.container == container && e.revision == revision })
	h.entries = append(h.entries, entry{container, revision, source, digest})
	h.sort()
}

// Restore gives a revision with a pod's spec the digests of the one that it rolls back to, unless it has its own by now.
func (h *History) Restore(spec api.Fields, revision, restored int64) {
	for _, container := range spec.Keys("spec.containers") {
		if source := SourceOf(spec, container); !h.Has(container, revision) {
			h.Record(container, revision, source, h.Lookup(container, restored, source))
		}
	}
}

// RecordRemovals notes that a revision has no containers but the given ones. One that returns later starts afresh.
func (h *History) RecordRemovals(revision int64, containers []string) {
	seen := map[string]bool{}
	for _, e := range slices.Clone(h.entries) {
		if e.revision > revision || seen[e.container] {
			continue
		}
		seen[e.container] = true
		if e.digest != "" && e.revision < revision && !slices.Contains(containers, e.container) {
			h.entries = append(h.entries, entry{container: e.container, revision: revision})
		}
	}
	h.sort()
}

// Without returns a copy that lacks the entries of a revision.
func (h *History) Without(revision int64) *History {
	return &History{entries: slices.DeleteFunc(slices.Clone(h.entries), func(e entry) bool { return e.revision == revision })}
}

// Store returns the history for a status. It drops old entries, but not the last one of a container in the spec.
func (h *History) Store(spec api.Fields) Stored {
	stored, revisions := Stored{}, map[int64]bool{}
	for _, e := range h.entries {
		revisions[e.revision] = true
		current := stored[e.container] == nil && SourceOf(spec, e.container).Image != ""
		if len(revisions) > maxRevisions && !current {
			continue
		}

		if stored[e.container] == nil {
			stored[e.container] = map[int64][]string{}
		}
		stored[e.container][e.revision] = []string{e.source.Image, e.source.Refresh, e.digest}
	}
	return stored
}

// At returns the digests of all containers in a revision.
func (h *History) At(revision int64) (list []string) {
	found := map[string]bool{}
	for _, e := range h.entries {
		if e.revision <= revision && !found[e.container] {
			found[e.container] = true
			list = append(list, e.digest)
		}
	}
	return slices.DeleteFunc(list, func(digest string) bool { return digest == "" })
}
