package rollback

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer"
)

// KeepDefaults keeps a rollback from bringing an earlier default back, or relying on one that has ended. It leaves out exemptions, unless
// it has nothing else, and the notes name them.
func KeepDefaults(c *peer.Core, undoing []peer.Edit) (edits []peer.Edit, notes []string) {
	hasOthers := slices.ContainsFunc(undoing, func(e peer.Edit) bool { return !exemption.Is(e.Key) })
	for _, e := range undoing {
		if hasOthers && exemption.Is(e.Key) {
			notes = append(notes, fmt.Sprintf("%s stays as it is; with the role privileged, `peer rollback %[1]s` changes that", e.Key))
			continue
		}
		edits = append(edits, withProtocols(c, e))
	}
	return edits, notes
}

// withProtocols gives a restored spec the current protocols of its ports, if these opened for all protocols when it was written.
func withProtocols(c *peer.Core, e peer.Edit) peer.Edit {
	seen, exists := c.See(e.Key)
	if !exists || e.Restores == 0 || e.Fields.Has(pod.FieldProtocols) || !seen.Object.Fields.Has(pod.FieldProtocols) {
		return e
	}

	exemptions := c.Incarnations(exemption.Key(e.Key.Namespace, exemption.BothProtocols))
	isEarlier := func(rev crdt.Rev) bool { return rev.Number == e.Restores && rev.HLC < exemptions[0].Began() }
	if len(exemptions) == 0 || !slices.ContainsFunc(seen.Folded.Revs(), isEarlier) {
		return e
	}

	var entries []string
	for _, entry := range seen.Object.Fields.Strings(pod.FieldProtocols) {
		if pod.CheckProtocol(e.Fields, entry) == nil {
			entries = append(entries, entry)
		}
	}
	if len(entries) > 0 {
		e.Fields = e.Fields.Clone()
		e.Fields[pod.FieldProtocols] = api.List(entries...)
	}
	return e
}
