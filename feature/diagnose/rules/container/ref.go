package container

import (
	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
)

// Ref identifies a container.
type Ref struct {
	Pod api.Key
	// Owner is the object whose spec a person edits: the pod's parent, or the pod.
	Owner string
	Name  string
}

// Field returns the path of one of the container's fields in the spec.
func (r Ref) Field(name string) string { return api.Child("spec.containers", r.Name) + "." + name }

// Edit returns a remedy that recommends an edit of the spec. The text has one %s, where the command belongs.
func (r Ref) Edit(text string) finding.Remedy { return finding.Run(text, "peer edit "+r.Owner) }

// Report completes a finding about the container, whose sentence continues "container NAME".
func (r Ref) Report(f finding.Finding) []finding.Finding {
	f.Object, f.Container = r.Pod, r.Name
	f.Sentence = "container " + r.Name + " " + f.Sentence
	return []finding.Finding{f}
}
