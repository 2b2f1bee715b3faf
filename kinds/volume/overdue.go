package volume

import (
	"cmp"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file watches the promises of spec.every and spec.backup.

// copyStale is the code of a copy that is too old. Only the home knows that, since a round that succeeds writes nothing to the log.
const copyStale = "CopyStale"

// fails reports whether a step has failed, and has not succeeded since.
func fails(s lifecycle.StepState) bool {
	isRetry := s.State == lifecycle.StateRunning && s.Result.Failures > 0
	return isRetry || s.State == lifecycle.StateBlocked || s.State == lifecycle.StateRetrying
}

// copiesRoot returns the cause that a stale copy shares with a step that fails to make copies. It is the ID of neither, so the alert
// about the first of them stands for both.
func copiesRoot(key api.Key) finding.Root { return finding.Root{ID: key.String() + ":copies"} }

// staleCopies reports the copies that a volume's home finds too old.
func staleCopies(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	o := of.Object
	for _, f := range s.Observed(o.Key) {
		if f.Code != copyStale || f.Machine != Of(o).Home() || Of(o).Claim.Sync {
			continue
		}

		stale := finding.Finding{
			Object: o.Key, Code: copyStale, Severity: finding.Warning, Machine: f.Machine, Since: f.Since, Observed: f.Observed,
			Details: finding.Details{To: f.To}, Effect: fmt.Sprintf("the copy of %s is old", o.Key), Remedy: f.Remedy, Root: copiesRoot(o.Key),
			Sentence: fmt.Sprintf("%s: its copy on %s is %s old; it is due every %s",
				o.Key, f.To, s.Ago(f.Since), api.FormatDuration(Every(o.Fields))),
		}
		if !slices.Contains(Of(o).status().Copied(), f.To) {
			stale.Sentence = fmt.Sprintf("%s: no copy to %s has finished for %s", o.Key, f.To, s.Ago(f.Since))
		}
		if !serves(of) {
			stale.Severity, stale.Remedy = finding.Notice, finding.Remedy{}
		}
		list = append(list, stale)
	}
	return list
}

// failingBackup reports a backup that fails or is late, if another step is named as the cause that holds up the volume.
func failingBackup(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	i := slices.IndexFunc(of.Eval.Steps, func(step lifecycle.StepState) bool { return step.Loop == loopBackup && fails(step) })
	if i < 0 {
		return nil
	}

	key, step := of.Object.Key, of.Eval.Steps[i]
	isNamed := func(l lifecycle.Link) bool { return l.Loop == loopBackup && fails(l.StepState) }
	if slices.ContainsFunc(of.Graph.Explain(&of.Eval), isNamed) {
		return nil
	}

	_, earlier := s.LastFailure(key, step.Step)
	return []finding.Finding{{
		Code: api.BackupFailed, Severity: finding.Warning, Effect: fmt.Sprintf("backups of %s fail", key),
		Sentence: fmt.Sprintf("%s lacks its latest backup; %s", key, cmp.Or(step.Message, earlier, "it is being retried")),
		Remedy:   finding.ForCode(api.BackupFailed),
	}}
}
