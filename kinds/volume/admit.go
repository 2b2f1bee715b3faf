package volume

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

// admission warns of edits that part a program from its data or its backups. They destroy nothing, but look like a loss.
func admission() lifecycle.Admission {
	return lifecycle.Admission{
		Warn: func(d *lifecycle.Draft, r lifecycle.Edited) []string {
			list := slices.Concat(emptyVolumes(d, r), warnUnmounted(d, r), warnSync(d, r))
			if r.Before == nil {
				return list
			}
			return slices.Concat(list, shrunkVolumes(d, r), rotatedBackups(d, r))
		},
		Passwords: BackupPasswords,
		Privilege: backupToDirectory,
	}
}

// backupToDirectory reports backups that would newly be written to a directory of the machines.
func backupToDirectory(_ *lifecycle.Draft, r lifecycle.Edited) string {
	for _, path := range r.After.Paths() {
		isTarget := (Is(r.Key) && path == "spec.backup.to") || api.Match("spec.volumes.*.backup.to", path)
		if isTarget && strings.HasPrefix(r.After.String(path), "/") && r.After[path] != r.Before[path] {
			return fmt.Sprintf("%s writes backups to the directory %s of the machines", r.Key, r.After.String(path))
		}
	}
	return ""
}

// BackupPasswords returns the passwords of the backups that the fields of a volume or of a pod's volumes name.
func BackupPasswords(key api.Key, f api.Fields) (list []lifecycle.Password) {
	for path := range f { // sorted below
		if (Is(key) && path == FieldBackupSecret) || (api.Below(path, "spec.volumes") && strings.HasSuffix(path, ".backup.secret")) {
			list = append(list, lifecycle.Password{
				Secret: secret.Key(key.Namespace, f.String(path)), Name: BackupPassword,
				Purpose: "for backups; keep it outside of the cluster, since they can't be read without it",
			})
		}
	}
	slices.SortFunc(list, func(a, b lifecycle.Password) int { return a.Secret.Compare(b.Secret) })
	return list
}

// BackupPassword is the name of the secret's value that encrypts backups.
const BackupPassword = "password"

// shrunkVolumes warns if a volume loses its size, or gets too small for its data.
func shrunkVolumes(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	if !r.Whole || r.Before == nil {
		return nil
	}
	needs := []lifecycle.Need{{Key: r.Key, Fields: r.After}}
	if !Is(r.Key) {
		needs = d.Needs(r.Key, r.After)
	}

	for _, need := range needs {
		v := d.Live(need.Key)
		if v == nil || need.Fields == nil {
			continue
		}

		switch from, to := fields.VolumeSpec(v.Fields).Size(), fields.VolumeSpec(need.Fields).Size(); {
		case to >= from:
		case to == 0:
			list = append(list, fmt.Sprintf("%s keeps its limit of %s until it moves, and nothing reports when it is full; "+
				"give it a larger size instead", v.Key, api.FormatBytes(from)))
		default:
			if used, known := d.Used(v.Key); known && used >= to {
				list = append(list, fmt.Sprintf("%s holds %dMi, so its pods can't write with a size of %s", v.Key, used>>20, api.FormatBytes(to)))
			}
		}
	}
	return list
}

// emptyVolumes warns if an edit creates a volume while one with a similar name holds data that nothing uses.
func emptyVolumes(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	if r.After.Bool(FieldImplicit) { // only a fork or a rollback applies one, with its data
		return nil
	}

	created := []lifecycle.Need{{Key: r.Key}}
	if !Is(r.Key) {
		created = slices.DeleteFunc(d.Needs(r.Key, r.After), func(n lifecycle.Need) bool { return n.Fields == nil || n.Slot > 0 })
	}

	for _, need := range created {
		restores := func(e lifecycle.Edited) bool { return e.Undo && e.Key == need.Key } // with the data that was kept
		if d.Live(need.Key) != nil || slices.ContainsFunc(d.Edits, restores) {
			continue
		}
		var unused []string
		for _, o := range d.Cluster.Objects(need.Key.Kind) {
			if resembles(o.Key, need.Key) && Of(o).Claim.Machine != "" && isUnused(d, o) {
				unused = append(unused, o.Key.String())
			}
		}
		if len(unused) > 0 {
			list = append(list, fmt.Sprintf("%s begins empty, and no pod uses the data in %s; to continue with that, keep the old name",
				need.Key, strings.Join(unused[:min(len(unused), 3)], ", ")))
		}
	}
	return list
}

// WarnOfDeletion warns if the deletion of a workload starts the last day of an implicit volume with files.
func WarnOfDeletion(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	if !r.Deletes {
		return nil
	}
	for _, v := range WithImageFiles(d.Cluster, r.Key) {
		if !slices.ContainsFunc(d.Edits, func(e lifecycle.Edited) bool { return e.Key == v.Key }) {
			const format = "%s has the files in the VOLUME of an image, and is deleted in 24 hours, unless %s returns"
			list = append(list, fmt.Sprintf(format, v.Key, r.Key))
		}
	}
	return list
}

// resembles reports whether a volume may be an earlier name of another: of the same name in another namespace, or with
// the same last word in the same one.
func resembles(old, renamed api.Key) bool {
	if old.Namespace != renamed.Namespace {
		return old.Name == renamed.Name
	}
	lastWord := func(name string) string { return name[strings.LastIndex(name, "-")+1:] }
	return lastWord(old.Name) == lastWord(renamed.Name) || strings.Contains(renamed.Name, old.Name)
}

// isUnused reports whether nothing needs a volume after the change set.
func isUnused(d *lifecycle.Draft, v *lifecycle.Object) bool {
	edited := map[string]bool{}
	for _, e := range d.Edits {
		edited[e.Key.String()] = e.Deletes || e.After != nil
		if slices.ContainsFunc(d.Needs(e.Key, e.After), func(n lifecycle.Need) bool { return n.Key == v.Key }) {
			return false
		}
	}

	return !v.Deleted && !slices.ContainsFunc(d.Cluster.Users(v.Key), func(user *lifecycle.Object) bool {
		return !user.Deleted && !edited[user.Key.String()] && !edited[fields.PodSpec(user.Fields).Parent().Object()]
	})
}
