package volume

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/schedule"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

// backups makes the backups, and notices when they are late.
func backups() lifecycle.Loop {
	return lifecycle.Loop{
		Name: loopBackup,
		Steps: []lifecycle.Step{{
			Name:     "backup",
			If:       []string{"spec.backup.to"},
			Requires: []string{StepHold},
			Where:    lifecycle.OnMachine,
			Reads:    []string{"status.machine", "claim", "spec.size", "spec.snapshot", "spec.backup", FieldBackup, "secret"},
			Outputs:  []string{"status.backup"},
			Timeout:  long,
			Retry:    lifecycle.Retry{Base: 10 * time.Second, Max: 30 * time.Minute},
			Next:     func(f api.Fields, last time.Time) time.Time { return schedule.Of(f, "spec.backup").Next(last) },
			Do:       stephost.Do(backUp),

			FreshBackoff: true,
		}, {
			Name:    "timely",
			If:      []string{"late"},
			Reads:   []string{"late"},
			Timeout: 5 * time.Second,
			Decide: func(_ lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
				return nil, &lifecycle.Error{Code: api.BackupFailed, Wait: true, Message: "the backup that was due at " + in.Fields.String("late") + " has not finished"}
			},
		}},
	}
}

// Backup returns the settings for a volume's backups. The repository is empty if it has none.
func Backup(key api.Key, f api.Fields) host.Backup {
	b := host.Backup{Repository: repository(f.String("spec.backup.to"), key), Secret: secret.Key(key.Namespace, f.String("spec.backup.secret")), Keep: map[string]int64{}}
	for _, period := range f.Keys("spec.backup.keep") {
		b.Keep[period] = f.Int(api.Child("spec.backup.keep", period))
	}
	return b
}

// usesSecret implements [lifecycle.Kind.Uses].
func usesSecret(f api.Fields, source api.Key, _ func(string) bool) []string {
	if source == Backup(source, f).Secret {
		return []string{"its next backup uses the new values"}
	}
	return nil
}

// last returns the time of the last backup, or else the time since which there should be backups.
func last(status api.Fields) time.Time {
	return cmp.Or(status.Time("status.backup.time"), status.Time("status.backup.opened"))
}

// Due returns the time of the next backup, or the zero time.
func (s State) Due() time.Time {
	if last(s.Status).IsZero() {
		return time.Time{}
	}
	return schedule.Of(s.Fields, "spec.backup").Next(last(s.Status))
}

// Late is how long after its time a backup must have finished.
const Late = time.Hour

func deriveBackup(c lifecycle.Cluster, s State, r lifecycle.Result, f api.Fields) {
	if !s.Fields.Has("spec.backup.to") {
		return
	}
	if o, ok := c.Object(Backup(s.Key, s.Fields).Secret); ok {
		f["secret"] = api.Str(fmt.Sprint(o.ID, o.Rev))
	}
	switch due := s.Due(); {
	case due.IsZero(), r.Phase == lifecycle.PhaseFailed: // the failure says more
	case c.Now().Before(due.Add(Late)):
		c.WakeAt(due.Add(Late))
	default:
		f["late"] = api.Time(due)
	}
}

// backUp makes a backup if one is due. Otherwise it only checks the credentials. A new volume gets no backup at once,
// since that would hide the backup that a person is about to restore into it.
func backUp(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	b, out := Backup(in.Key, in.Fields), in.Previous.Clone()
	asked := in.Fields.Int(FieldBackup) != out.Int("status.backup.request")
	b.Create = asked
	if out.String("status.backup.repository") != b.Repository {
		b.Create, out = true, lifecycle.Outputs{"status.backup.repository": api.Str(b.Repository), "status.backup.opened": api.Time(in.Now)}
	}
	due := State{Fields: in.Fields, Status: out}.Due()
	misdated := last(out).After(in.Now.Add(Late))
	b.OpenOnly = !asked && (due.IsZero() || due.After(in.Now) && !misdated)
	snapshot, err := h.Volumes().Backup(ctx, input(in), b)
	if err != nil {
		return nil, &lifecycle.Error{Code: api.BackupFailed, Message: err.Error()}
	}
	out["status.backup.request"] = api.Int(in.Fields.Int(FieldBackup))
	if !b.OpenOnly {
		out["status.backup.time"], out["status.backup.snapshot"] = api.Time(in.Now), api.Str(snapshot)
	}
	return out, nil
}
