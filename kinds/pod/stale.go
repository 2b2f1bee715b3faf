package pod

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file finds programs that may lack a value of a config or secret, although the cluster has it.

const (
	referenceInFile = "ReferenceInFile"
	valueUnread     = "ValueUnread"
)

var staleDocs = []finding.Doc{
	{Code: referenceInFile, Means: "A mounted config contains a reference like ${secret/db:password}, as plain text. Only `why` shows that."},
	{Code: valueUnread, Means: "A config or secret changed after a container with onChange: none started. Only `why` shows that."},
}

// staleValues reports the values that have changed under a running pod's programs.
func staleValues(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	if !mayUse(o.Fields) {
		return nil
	}

	name := Owner(o)
	for container, c := range containersOf(o.Fields).All() {
		started := reported(o).Containers().Get(container).Started()
		for _, u := range usesIn(c) {
			source := u.key(o.Key.Namespace)
			_, changed := s.Edited(source, u.paths()...)
			later := changed.After(started.Add(time.Second)) || changed.After(o.Results["container"].Finished) // started has no fraction
			if later && onChange(c) == ChangeNone {
				list = append(list, finding.Finding{
					Code: valueUnread, Severity: finding.Notice, Layer: finding.Evidence, Since: changed,
					Sentence: fmt.Sprintf("%s changed after container %s of %s started, and onChange: none does not tell the program",
						source, container, name),
					Remedy: finding.Run("If the program reads it only at its start, run %s.", "peer restart "+name),
				})
			}
		}
	}
	return list
}

// literalReferences reports the mounted configs with a reference in their content. The program gets it as plain text.
func literalReferences(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	if !mayUse(o.Fields) {
		return nil
	}

	for _, c := range containersOf(o.Fields).All() {
		for _, u := range usesIn(c) {
			key := u.key(o.Key.Namespace)
			if source, ok := s.Cluster.Object(key); ok && u.mount != "" && !secret.Is(key) {
				list = append(list, s.Once(mountedValue{key, u.name}, func() []finding.Finding { return referenceIn(source, u.name) })...)
			}
		}
	}
	return list
}

// mountedValue identifies a file that many pods may mount, or all files of a config.
type mountedValue struct {
	source api.Key
	name   string
}

// referenceIn reports the first reference in a file of a config, or in any of its files if only is "".
func referenceIn(source *lifecycle.Object, only string) []finding.Finding {
	files := config.Entries(source.Fields)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		found := references(files[name])
		if len(found) == 0 || (only != "" && name != only) {
			continue
		}
		return []finding.Finding{{
			Object: source.Key, Code: referenceInFile, Severity: finding.Notice, Layer: finding.Evidence,
			Sentence: fmt.Sprintf("the file %s of %s refers to %.80s, and programs get that as plain text: only variables are expanded",
				name, source.Key, found[0].source),
			Remedy: finding.Advise("Pass the value in a variable or a file of its own, or keep the whole file in a secret."),
		}}
	}
	return nil
}

// paths returns the fields of the source that a use covers.
func (u use) paths() []string {
	if u.name == "" {
		return []string{"spec.values", "spec.files"}
	}
	return []string{api.Child("spec.values", u.name), api.Child("spec.files", u.name)}
}
