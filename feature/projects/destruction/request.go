package destruction

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// Request is a change set as its author has given it.
type Request struct {
	Edits   []peer.Edit
	Consent Consent
	// Implied lists the objects that are deleted with a project or a file, and not by their names.
	Implied []api.Key
	// Sources has the origin of the values in each edit of a secret, as a secret.Source.
	Sources map[api.Key]string
}

// DeletesData reports whether an edit deletes a volume or a secret.
func DeletesData(e peer.Edit) bool { return e.Deletes() && peer.HoldsData(e.Key) }

// Limit returns the edits without the deletions that need a name, and with the erasures that the consent asks for. The notes name
// what stays.
func (r Request) Limit(c *peer.Core, caller auth.Caller) (edits []peer.Edit, notes []string, _ *api.Error) {
	for _, e := range r.Edits {
		switch {
		case !DeletesData(e):
		case slices.Contains(r.Implied, e.Key) && !fork.Is(c.Cluster(nil), e.Key.Namespace) && opensBackups(c, e.Key):
			notes = append(notes, fmt.Sprintf("%s stays, since backups can't be read without it; `peer delete %[1]s` deletes it", e.Key))
			continue
		case r.Consent.Now:
			if fault := r.Consent.MayErase(caller, e.Key); fault != nil {
				return nil, nil, fault
			}
			e = peer.Erase(e.Key)
		}
		edits = append(edits, e)
	}
	return edits, notes, nil
}

// opensBackups reports whether a secret is or was that of a volume's backups. They outlive the volume and its settings.
func opensBackups(c *peer.Core, key api.Key) bool {
	for _, other := range c.Keys() {
		if !volume.Is(other) || other.Namespace != key.Namespace {
			continue
		}
		for _, o := range c.Incarnations(other) {
			for _, version := range o.Versions() {
				if volume.Backup(other, version.Spec()).Secret == key {
					return true
				}
			}
		}
	}
	return false
}

// Losses returns a line for each object whose data a person would miss after a change set. prepared has its completed edits.
func (r Request) Losses(c *peer.Core, prepared []peer.Edit) (list []string) {
	disposable := map[string]bool{} // by namespace
	for _, e := range prepared {
		name := e.Key.Namespace
		if _, known := disposable[name]; !known {
			disposable[name] = fork.Is(c.Cluster(nil), name) && !confine.IsShared(c, name)
		}
		if disposable[name] {
			continue
		}
		if DeletesData(e) {
			list = append(list, r.Consent.describe(e.Key.String(), "peer rollback "+e.Key.String()))
		}
		list = append(list, r.beginnings(c, e)...)
	}

	slices.Sort(list)
	return slices.Compact(list)
}
