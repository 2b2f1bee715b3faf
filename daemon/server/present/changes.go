package present

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
)

// maxChanges is the number of fields that the description of a change names.
const maxChanges = 3

// changesOf describes a change in a few words, images first. It leaves out the lifecycle, whose edits have their own notes.
func changesOf(r crdt.Rev, version crdt.Version) string {
	switch {
	case r.Deletes:
		return ""
	case len(r.Parents) == 0:
		return "created"
	}

	var images, others []string
	for _, d := range diffOf(r, version) {
		switch {
		case d.GetOld() == d.GetNew() || !api.Below(d.GetPath(), "spec") || api.Below(d.GetPath(), "spec.parent"):
		case isImage(d.GetPath()):
			images = append(images, describeEdit(d))
		default:
			others = append(others, describeEdit(d))
		}
	}

	all := slices.Concat(images, others)
	if len(all) > maxChanges {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:maxChanges], ", "), len(all)-maxChanges)
	}
	return strings.Join(all, ", ")
}

func isImage(path string) bool { return api.Match("spec.containers.*.image", path) }

// describeEdit names an edited field. It shows only the values of images and replicas, since others may be long or confidential.
func describeEdit(d *apiv1.FieldDiff) string {
	name := d.GetPath()
	for _, prefix := range []string{"spec.containers.app.", "spec.containers.", "spec."} {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			name = rest
			break
		}
	}

	isShown := isImage(d.GetPath()) || d.GetPath() == "spec.replicas"
	switch {
	case d.GetNew() == "":
		return name + " removed"
	case isShown && d.GetOld() == "":
		return name + " " + brief(d.GetNew())
	case isShown:
		return fmt.Sprintf("%s %s -> %s", name, brief(d.GetOld()), brief(d.GetNew()))
	case d.GetOld() == "":
		return name + " added"
	}
	return name + " changed"
}

// brief returns a value without quotes, and with only the beginning of a digest.
func brief(value string) string {
	const digits = 12
	name, digest, pinned := strings.Cut(strings.Trim(value, `"`), "@sha256:")
	if pinned {
		return name + "@" + digest[:min(len(digest), digits)]
	}
	return name
}

// Changes describes the change of an object that has an ID, in a few words.
func Changes(o *crdt.Object, id string) string {
	for r, version := range o.Versions() {
		if hex.EncodeToString(r.Change[:]) == id {
			return changesOf(r, version)
		}
	}
	return ""
}
