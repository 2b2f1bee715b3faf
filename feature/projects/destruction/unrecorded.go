package destruction

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/peer"
)

// A secret may lack the record of the values that a file has set, since older peers can't store one. Its history then tells.

// sourcesOfValues returns the source of each of the secret's values that has one.
func (s *secretEdit) sourcesOfValues(c *peer.Core, all []peer.Edit) map[string]secret.Source {
	sources, hasRecord := map[string]secret.Source{}, false
	for name, source := range s.current.Map(secret.SetBy) {
		sources[name] = secret.Source(source)
		hasRecord = hasRecord || sources[name] == s.source
	}

	seen, exists := c.See(s.Key)
	if hasRecord || !s.source.IsRecorded() || secret.IsVariables(s.Key) || !exists || seen.Folded == nil {
		return sources
	}
	for name, isOwn := range s.writtenByFile(seen.Folded.Revs(), holdsVisitors(c, all, s.Key)) {
		if isOwn && sources[name] == "" {
			sources[name] = s.source
		}
	}
	return sources
}

// writtenByFile reports for each value whether an earlier version of the edit's file has written it last. A change counts if its note
// fits the file, and it has created the secret or written a value that the file still has. For the users of a site the note is enough:
// one who was added alone must not stay in.
func (s *secretEdit) writtenByFile(history []crdt.Rev, holdsVisitors bool) map[string]bool {
	isEmpty := len(s.Fields.Keys(secret.Values))+len(s.Fields.Keys(secret.Generate)) == 0
	isOwn := map[string]bool{}
	for _, rev := range history {
		if rev.Refused != "" {
			continue
		}

		written := api.Fields{}
		for _, op := range rev.Ops {
			if op.Value != "" {
				written[op.Path] = op.Value
			}
		}
		names := written.Keys(secret.Values)
		creates := rev.IsRev && rev.Number == 1
		isRelated := holdsVisitors || (creates && !isEmpty) || slices.ContainsFunc(names, s.gives)
		for _, name := range names {
			isOwn[name] = isRelated && secret.SourceOfNote(rev.Message) == s.source
		}
	}
	return isOwn
}

// holdsVisitors reports whether a secret has the users of a site.
func holdsVisitors(c *peer.Core, edits []peer.Edit, key api.Key) bool {
	return slices.ContainsFunc(specsAround(c, edits, key.Namespace), func(spec peer.Edit) bool {
		return site.Is(spec.Key) && slices.Contains(site.UserSecrets(spec.Key.Namespace, spec.Fields), key)
	})
}
