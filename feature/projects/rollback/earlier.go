package rollback

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// SpecBefore returns the spec that an object had just before a time, with the digests that its images had. gaps name the parts that are
// no longer known. An object with a parent counts as not existing.
func SpecBefore(c *peer.Core, key api.Key, before time.Time) (spec api.Fields, existed bool, gaps []string) {
	stamp := uint64(before.UnixMilli())<<16 - 1
	for _, o := range slices.Backward(c.Incarnations(key)) {
		heads := o.HeadsAt(stamp)
		isGone := slices.ContainsFunc(o.Revs(), func(rev crdt.Rev) bool { return rev.Deletes && rev.Refused == "" && rev.Stamp <= stamp })
		if len(heads) == 0 || isGone || o.Values()[engine.FieldParent] != "" {
			continue
		}

		spec, err := o.SpecAt(heads...)
		if err != nil {
			spec, heads = api.Fields(o.Values()).Clone(), o.Heads()
			gaps = append(gaps, fmt.Sprintf("the revision of %s from that time is gone, so it has its last one", key))
		}
		return spec, true, append(gaps, pinRevision(c, key, o, numberOf(o, heads), spec)...)
	}
	return nil, false, nil
}

// pinRevision writes the digests that a revision ran into its spec. It returns a sentence about each that is unknown.
func pinRevision(c *peer.Core, key api.Key, o *crdt.Object, revision uint64, spec api.Fields) (gaps []string) {
	if len(spec.Keys("spec.containers")) == 0 {
		return nil
	}
	pod.PinKept(statusOf(o), pod.DigestLoop(c.Catalog().Table(key.Kind)), revision, spec)
	update.Resolve(spec)

	for _, container := range spec.Keys("spec.containers") {
		if image := spec.String(api.Child("spec.containers", container) + ".image"); !strings.Contains(image, "@") {
			gaps = append(gaps, fmt.Sprintf("the digest that %s had then is not known, so %s runs what that tag names now", image, key))
		}
	}
	return gaps
}
