package volume

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file tells people which passwords open a volume's backups. The step backup adds a new one, and only an admin removes others.

// FieldRevoked has the ID of a request, and then the keys of the repository that an admin wants removed. Without any, it only has
// them listed again.
const FieldRevoked = "lifecycle.revoked"

// The codes of the findings about those passwords.
const (
	otherPasswords   = "OtherBackupPasswords"
	passwordsUnsaved = "BackupPasswordsUnchanged"
)

// Keys describes the keys of a volume's repository, as the step backup has last seen them.
type Keys struct {
	// Others are the IDs of those beside the key that the volume uses.
	Others []string `path:"status.loops.volume-backup.otherKeys"`
	// Failure says why a key could not be added or removed.
	Failure string `path:"status.loops.volume-backup.keyFailure"`
	// Request is the ID in [FieldRevoked] that has been served.
	Request string `path:"status.loops.volume-backup.keyRequest"`
}

// Keys returns the keys of the volume's repository.
func (s State) Keys() Keys {
	if !s.spec().Backup().HasTo() {
		return Keys{}
	}
	return codec.Decode[Keys](s.Status)
}

// ofPasswords reports the passwords of a volume's backups, unless the current one is the only one.
func ofPasswords(v State) (list []finding.Finding) {
	keys, source := v.Keys(), Backup(v.Key, v.Fields).Secret
	if keys.Failure != "" {
		list = append(list, finding.Finding{
			Object: v.Key, Code: passwordsUnsaved, Severity: finding.Warning,
			Sentence: fmt.Sprintf("the passwords of the backups of %s could not be changed; %s", v.Key, keys.Failure),
			Remedy: finding.Run("Backups go on. Keep the earlier password, fix what the message names, and try again with %s.",
				"peer volume backup "+v.Key.String()),
		})
	}
	if len(keys.Others) > 0 {
		list = append(list, finding.Finding{
			Object: v.Key, Code: otherPasswords, Severity: finding.Notice,
			Sentence: fmt.Sprintf("another password still opens the backups of %s; their repository has %d keys", v.Key, len(keys.Others)+1),
			Remedy: finding.Advise("Keep the password in %s outside of the cluster. An admin can then remove all others with "+
				"`peer volume revoke %s`.", source, v.Key),
		})
	}
	return list
}

// rotatedBackups says what a new password means for backups.
func rotatedBackups(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	path := api.Child(secret.Values, BackupPassword)
	if !secret.Is(r.Key) || !r.Before.Has(path) || r.Before[path] == r.After[path] {
		return nil
	}

	for _, v := range d.Cluster.Objects(table.Name) {
		if !v.Deleted && Backup(v.Key, v.Fields).Secret == r.Key {
			const format = "%s is the backup password of %s: keep the new one outside of the cluster; " +
				"the earlier one works until an admin runs `peer volume revoke %[2]s`"
			list = append(list, fmt.Sprintf(format, r.Key, v.Key))
		}
	}
	return list
}
