package pod

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/base/secretname"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

// This file finds programs that may lack a value of a config or secret, although the cluster has it.

const (
	passwordChanged = "PasswordChanged"
	referenceInFile = "ReferenceInFile"
	valueForInit    = "ValueForInit"
	valueUnread     = "ValueUnread"
)

var staleDocs = []finding.Doc{
	{Code: passwordChanged, Means: "A password changed in the last 24 hours, and the data of a program may still have the old one."},
	{Code: referenceInFile, Means: "A mounted config contains a reference like ${secret/db:password}, which only variables can use."},
	{Code: valueForInit, Means: "A value has changed in the last 24 hours that only an init container gets. Only `why` shows that."},
	{Code: valueUnread, Means: "A config or secret changed after a container with onChange: none started."},
}

// passwordNotice is how long a changed password is worth a notice. The peer can't see the password in the program's data.
const passwordNotice = 24 * time.Hour

// staleValues reports the values that have changed under a running pod's programs.
func staleValues(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	if !mayUse(o.Fields) {
		return nil
	}

	name, status := Owner(o), o.Results["container"].Outputs
	for _, container := range o.Fields.Keys("spec.containers") {
		started := status.Time(api.Child("status.containers", container) + ".started")
		for _, u := range usesOf(o.Fields, container) {
			source := u.key(o.Key.Namespace)
			_, changed := s.Edited(source, u.paths()...)
			if changed.IsZero() {
				continue
			}

			list = append(list, s.Once(sharedValue{source, u.name}, func() []finding.Finding {
				return lockedOut(s, source, u.name, changed)
			})...)
			if s.Asked && s.Now.Sub(changed) < passwordNotice && onlyForInit(o, source) && writesVolume(o, container) {
				list = append(list, finding.Hint(valueForInit,
					fmt.Sprintf("%s has changed, but in %s only the init container %s gets it", source, name, container),
					finding.Advise("If that writes it to a volume, check that it replaces the old file. Or mount it where it is read.")))
			}
			later := changed.After(started.Add(time.Second)) || changed.After(o.Results["container"].Finished) // started has no fraction
			if later && onChange(o.Fields, container) == "none" {
				list = append(list, finding.Finding{
					Code: valueUnread, Severity: finding.Notice, Since: changed,
					Sentence: fmt.Sprintf("%s changed after container %s of %s started, and onChange: none does not tell the program",
						source, container, name),
					Remedy: finding.Run("If the program reads it only at its start, run %s.", "peer restart "+name),
				})
			}
		}
	}
	return list
}

// onlyForInit reports whether no container but those with the role init uses a config or secret.
func onlyForInit(o *lifecycle.Object, source api.Key) bool {
	isSource := func(u use) bool { return u.key(o.Key.Namespace) == source }
	return !slices.ContainsFunc(o.Fields.Keys("spec.containers"), func(name string) bool {
		return roleOf(o.Fields, name) != host.RoleInit && slices.ContainsFunc(usesOf(o.Fields, name), isSource)
	})
}

func writesVolume(o *lifecycle.Object, container string) bool {
	return slices.ContainsFunc(SetupOf(o, container).Mounts, func(m Mount) bool { return m.Type == MountVolume && !m.ReadOnly })
}

// literalReferences reports the mounted configs with a reference in their content. The program gets it as plain text.
func literalReferences(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	if !mayUse(o.Fields) {
		return nil
	}

	for _, container := range o.Fields.Keys("spec.containers") {
		for _, u := range usesOf(o.Fields, container) {
			key := u.key(o.Key.Namespace)
			if source, ok := s.Cluster.Object(key); ok && u.mount != "" && !secret.Is(key) {
				list = append(list, s.Once(mountedValue{key, u.name}, func() []finding.Finding { return referenceIn(source, u.name) })...)
			}
		}
	}
	return list
}

// mountedValue identifies a file that many pods may mount, or all files of a config.
type mountedValue sharedValue

// referenceIn reports the first reference in a file of a config, or in any of its files if only is "".
func referenceIn(source *lifecycle.Object, only string) []finding.Finding {
	files := config.Entries(source.Fields)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		found := references(files[name])
		if len(found) == 0 || (only != "" && name != only) {
			continue
		}
		return []finding.Finding{{
			Object: source.Key, Code: referenceInFile, Severity: finding.Notice,
			Sentence: fmt.Sprintf("the file %s of %s refers to %.80s, and programs get that as plain text: only variables are expanded",
				name, source.Key, found[0].source),
			Remedy: finding.Advise("Pass the value in a variable or a file of its own, or keep the whole file in a secret."),
		}}
	}
	return nil
}

// sharedValue identifies a value that many pods may use.
type sharedValue struct {
	source api.Key
	name   string
}

// paths returns the fields of the source that a use covers.
func (u use) paths() []string {
	if u.name == "" {
		return []string{"spec.values", "spec.files"}
	}
	return []string{api.Child("spec.values", u.name), api.Child("spec.files", u.name)}
}

// lockedOut reports a recent change of a password that an older workload with data uses.
func lockedOut(s *lifecycle.Scene, source api.Key, value string, changed time.Time) []finding.Finding {
	if !secret.Is(source) || !secretname.GuardsData(value) || s.Now.Sub(changed) > passwordNotice {
		return nil
	}

	for _, o := range slices.Concat(s.In("Deployment", source.Namespace), s.In(table.Name, source.Namespace)) {
		if o.Fields.Has(fieldParent) || !HasVolumes(o.Fields) {
			continue
		}
		uses := len(Effects(o.Fields, source, func(name string) bool { return name == value })) > 0
		if created, _ := s.Edited(o.Key); uses && created.Before(changed) {
			return []finding.Finding{{
				Object: o.Key, Code: passwordChanged, Severity: finding.Notice, Since: changed,
				Sentence: fmt.Sprintf("the value %s of %s changed after %s was created, whose data may still have the old one", value, source, o.Key),
				Remedy: finding.Run("If clients are locked out, change the password in the program too, or run %s.",
					"peer rollback "+source.String()),
			}}
		}
	}
	return nil
}
