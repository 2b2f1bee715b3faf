package rollback

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/secretname"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

// This file is about the credentials in mounted files.

// mountsOf returns the paths of the mounts in a spec.
func mountsOf(f api.Fields) (paths []string) {
	for _, container := range f.Keys("spec.containers") {
		at := api.Child("spec.containers", container) + ".mounts"
		for _, name := range f.Keys(at) {
			paths = append(paths, api.Child(at, name))
		}
	}
	return paths
}

// keepFiles leaves the containers a secret that has replaced the config of its name, as a Compose project's file does if it is only
// a credential, and changes.
func (k Credentials) keepFiles(undoing []peer.Edit) (edits []peer.Edit, notes []string) {
	moved, next := map[api.Key]bool{}, k.now.after(undoing)
	for _, e := range undoing {
		e.Fields = maps.Clone(e.Fields)
		for _, mount := range mountsOf(e.Fields) {
			name := e.Fields.String(mount + ".config")
			old := config.Key(e.Key.Namespace, name)
			if name == "" || !k.hasReplaced(secret.Key(e.Key.Namespace, name), next[old]) {
				continue
			}
			delete(e.Fields, mount+".config")
			e.Fields[mount+".secret"], moved[old] = api.Str(name), true
		}
		edits = append(edits, e)
	}

	for _, key := range slices.SortedFunc(maps.Keys(moved), api.Key.Compare) {
		notes = append(notes, fmt.Sprintf("%s stays in place of %s, which shows the earlier credential to every viewer",
			secret.Key(key.Namespace, key.Name), key))
	}
	return slices.DeleteFunc(edits, func(e peer.Edit) bool { return moved[e.Key] }), notes
}

// hasReplaced reports whether a secret has the same files as a config, which no container mounts any longer.
func (k Credentials) hasReplaced(key api.Key, old api.Fields) bool {
	names := k.now[key].Keys(secret.Values)
	if len(names) == 0 || !slices.Equal(names, slices.Sorted(maps.Keys(config.Entries(old)))) {
		return false
	}

	for other, f := range k.now {
		mountsConfig := func(mount string) bool { return f.String(mount+".config") == key.Name }
		if other.Namespace == key.Namespace && slices.ContainsFunc(mountsOf(f), mountsConfig) {
			return false
		}
	}
	return true
}

// after returns the objects once some edits are written.
func (s specs) after(edits []peer.Edit) specs {
	next := maps.Clone(s)
	for _, e := range edits {
		if e.Kind == peer.EditApply {
			next[e.Key] = e.Fields
		} else if e.Deletes() {
			delete(next, e.Key)
		}
	}
	return next
}

// changedMount is a mount of a workload whose files some edits change. only names its one file, or is empty.
type changedMount struct {
	workload      api.Key
	path, only    string
	before, after map[string]string
	isNew         bool // the workload lacks it today
}

func (k Credentials) changedMounts(edits []peer.Edit) (list []changedMount) {
	next := k.now.after(edits)
	for _, key := range slices.SortedFunc(maps.Keys(next), api.Key.Compare) {
		for _, mount := range mountsOf(next[key]) {
			from, to := sourceOf(key, k.now[key], mount), sourceOf(key, next[key], mount)
			if to == (api.Key{}) || secret.IsVariables(to) || (from == to && maps.Equal(k.now[from], next[to])) {
				continue
			}

			list = append(list, changedMount{
				workload: key, path: next[key].String(mount + ".path"), only: next[key].String(mount + ".file"),
				before: k.filesIn(from, k.now[from]), after: k.filesIn(to, next[to]), isNew: from == api.Key{},
			})
		}
	}
	return list
}

// nameFiles names the mounted files to which some edits give a credential that they don't have today.
func (k Credentials) nameFiles(edits []peer.Edit) (notes []string) {
	for _, m := range k.changedMounts(edits) {
		if names := withOtherCredentials(m.before, m.after, m.only); len(names) > 0 && !m.isNew {
			notes = append(notes, fmt.Sprintf("%s: the earlier credentials are back in %s, at %s", m.workload, strings.Join(names, ", "), m.path))
		}
	}
	return notes
}

// refuseStaleFiles fails if some edits give a mounted file the earlier value of a project's credential. The credential itself stays, so
// the file would no longer fit it.
func (k Credentials) refuseStaleFiles(edits []peer.Edit) *api.Error {
	changed := slices.DeleteFunc(k.changed(), k.isCommon)
	for _, m := range k.changedMounts(edits) {
		for name, text := range m.after {
			isBack := func(c clearText) bool {
				return c.secret.Namespace == m.workload.Namespace && strings.Contains(text, c.text) && !strings.Contains(m.before[name], c.text)
			}
			if i := slices.IndexFunc(changed, isBack); i >= 0 && (m.only == "" || name == m.only) {
				return api.Errorf(api.Invalid, "the earlier revision of %s has a former value of %s at %s, and a rollback keeps today's; "+
					"nothing was changed. Deploy the earlier files with today's credentials instead", m.workload, changed[i].name, m.path)
			}
		}
	}
	return nil
}

// sourceOf returns the config or the secret of a workload's mount, or zero.
func sourceOf(workload api.Key, f api.Fields, mount string) api.Key {
	switch {
	case f.Has(mount + ".config"):
		return config.Key(workload.Namespace, f.String(mount+".config"))
	case f.Has(mount + ".secret"):
		return secret.Key(workload.Namespace, f.String(mount+".secret"))
	}
	return api.Key{}
}

// filesIn returns the files of a config or a secret, by name.
func (k Credentials) filesIn(key api.Key, f api.Fields) map[string]string {
	files := config.Entries(f)
	if secret.Is(key) {
		for name, ref := range files {
			files[name], _ = k.value(key, ref)
		}
	}
	if unpacked, _, err := config.Unpack(files); err == nil {
		return unpacked
	}
	return files
}

// withOtherCredentials returns the names of the files with a credential that they had not before. only names one file, or is empty.
func withOtherCredentials(before, after map[string]string, only string) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if before[name] == after[name] || (only != "" && name != only) {
			continue
		}
		if len(lacking(secretname.Credentials(name, after[name]), secretname.Credentials(name, before[name]))) > 0 {
			names = append(names, name)
		}
	}
	return names
}
