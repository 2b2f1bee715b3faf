package peer

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
)

// keptRevs is the number of an object's revisions, including the current one, whose images are kept. A
// rollback to any of them pulls nothing.
const keptRevs = 2

// Roots holds the images that an object needs. Garbage collectors rely on it, and on [Core.RecentImages].
type Roots struct {
	// Images are the references in the specs of the kept revisions.
	Images []string
	// Digests identify the images of its current containers, and those that its last revisions ran.
	Digests []string
}

// Roots returns the images that an object needs on this machine. If it runs elsewhere, it only needs those that
// it names by digest: their tag may have moved, and there may be no other copy.
func (c *Core) Roots(key api.Key) Roots {
	seen, ok := c.Recorded(key)
	if !ok {
		return Roots{}
	}
	status := seen.Object.Status()
	here := status.String("status.machine") == c.turn.Self.Name
	var r Roots
	for _, container := range status.Keys("status.images") {
		if here {
			r.Digests = append(r.Digests, status.String("status.images."+container))
		}
	}
	for _, rev := range lastRevs(seen.Folded, keptRevs) {
		r.Images = append(r.Images, imagesAt(seen.Folded, rev)...)
		if parent := seen.Kind.Table.Parent; parent != "" {
			r.Digests = append(r.Digests, podkind.DigestsAt(status, parent, rev.Number)...)
		} else if here {
			r.Digests = append(r.Digests, podkind.DigestsAt(status, podkind.LoopImage, rev.Number)...)
		}
	}
	slices.Sort(r.Digests)
	r.Digests = slices.Compact(r.Digests)
	r.Images = slices.DeleteFunc(r.Images, func(ref string) bool { return !here && !strings.Contains(ref, "@") })
	slices.Sort(r.Images)
	r.Images = slices.Compact(r.Images)
	return r
}

// lastRevs returns the valid revisions with the highest numbers. Concurrent revisions share a number, so
// there may be more than count of them.
func lastRevs(o *crdt.Object, count int) []crdt.Rev {
	revs := slices.DeleteFunc(o.Revs(), func(r crdt.Rev) bool { return !r.IsRev || r.Refused != "" })
	slices.SortStableFunc(revs, func(a, b crdt.Rev) int { return cmp.Compare(b.Number, a.Number) })
	numbers := 0
	for i, r := range revs {
		if i == 0 || r.Number != revs[i-1].Number {
			numbers++
		}
		if numbers > count {
			return revs[:i]
		}
	}
	return revs
}

func imagesAt(o *crdt.Object, rev crdt.Rev) []string {
	spec, err := o.SpecAt(rev.Change)
	if err != nil {
		return nil // a revision of another incarnation, which has its own pods
	}
	fields := api.Fields(spec).Clone()
	update.Resolve(fields)

	var images []string
	for _, name := range fields.Keys("spec.containers") {
		if image := fields.String(api.Join("spec", "containers", name, "image")); image != "" {
			images = append(images, image)
		}
	}
	return images
}
