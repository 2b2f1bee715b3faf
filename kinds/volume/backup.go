package volume

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/schedule"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

// Backup returns the settings for a volume's backups. The repository is empty if it has none.
func Backup(key api.Key, f api.Fields) host.Backup {
	spec := fields.VolumeSpec(f).Backup()
	return host.Backup{
		Repository: repository(spec.To(), key), Secret: secret.Key(key.Namespace, spec.Secret()), Keep: maps.Collect(spec.Keep().All()),
	}
}

// usesSecret implements [lifecycle.Kind.Uses].
func usesSecret(f api.Fields, source api.Key, _ func(string) bool) []string {
	if source == Backup(source, f).Secret {
		return []string{"its backups use the new values"}
	}
	return nil
}

// nextBackup implements [lifecycle.Step.Next].
func nextBackup(f api.Fields, last time.Time) time.Time {
	return schedule.Of(f, fields.VolumeSpec(f).Backup().Root()).Next(last)
}

// since returns the time of the last backup, or else the time since which there should be backups.
func (b lastBackup) since() time.Time { return cmp.Or(b.Time, b.Opened) }

// due returns the time of the next backup of a volume with these fields, or the zero time.
func (b lastBackup) due(f api.Fields) time.Time {
	if b.since().IsZero() {
		return time.Time{}
	}
	return nextBackup(f, b.since())
}

// Due returns the time of the next backup, or the zero time.
func (s State) Due() time.Time {
	last := s.status().Backup()
	return lastBackup{Time: last.Time(), Opened: last.Opened()}.due(s.Fields)
}

// Late is how long after its time a backup must have finished.
const Late = time.Hour

// secretVersion returns [backupSecret.SecretVersion].
func secretVersion(c lifecycle.Cluster, s State) string {
	if o, ok := c.Object(Backup(s.Key, s.Fields).Secret); ok {
		return fmt.Sprint(o.ID, o.Rev)
	}
	return ""
}

// missedBackup returns [timelyReads.Missed]. r is the result of the step backup.
func missedBackup(c lifecycle.Cluster, s State, r lifecycle.Result) time.Time {
	switch due := s.Due(); {
	case due.IsZero(), r.Phase == lifecycle.PhaseFailed: // the failure says more
	case c.Now().Before(due.Add(Late)):
		c.WakeAt(due.Add(Late))
	default:
		return due
	}
	return time.Time{}
}

// reportMissed is the step timely.
func reportMissed(_ lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	due := codec.Decode[timelyReads](in.Fields).Missed.Format(time.RFC3339Nano)
	return nil, &lifecycle.Error{Code: api.BackupFailed, Wait: true, Message: "the backup that was due at " + due + " has not finished"}
}

// backUp makes a backup if one is due. Otherwise it only checks the credentials and the keys. A new volume gets no backup at once,
// since that would hide the backup that a person is about to restore into it.
func backUp(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r, last := codec.Decode[backupReads](in.Fields), codec.Decode[backupStatus](in.Previous).Backup
	settings := api.Fields(r.Settings)

	b, asked := Backup(in.Key, settings), r.Request != last.Request
	b.Create = asked
	var keys Keys
	if len(r.Revoked) > 0 {
		keys.Request, b.Revoked = r.Revoked[0], r.Revoked[1:]
	}
	if last.Repository != b.Repository {
		b.Create, last = true, lastBackup{Repository: b.Repository, Opened: in.Now.UTC()}
	}
	due, misdated := last.due(settings), last.since().After(in.Now.Add(Late))
	b.OpenOnly = !asked && (due.IsZero() || (due.After(in.Now) && !misdated))

	saved, err := h.Volumes().Backup(ctx, r.volume(in), b)
	if err != nil {
		return nil, &lifecycle.Error{Code: api.BackupFailed, Message: err.Error()}
	}
	if !saved.Inherited.IsZero() { // the schedule continues from that backup, so the next one may be due
		last.Time, last.Snapshot = saved.Inherited, codec.Some(saved.Snapshot)
		in.Previous = codec.Encode(backupStatus{Backup: last})
		return backUp(ctx, h, in)
	}

	last.Request = r.Request
	if !b.OpenOnly {
		last.Time, last.Snapshot = in.Now, codec.Some(saved.Snapshot)
	}
	keys.Others, keys.Failure = saved.OtherKeys, saved.KeyFailure
	return codec.Encode(backupStatus{Backup: last, Keys: keys}), nil
}
