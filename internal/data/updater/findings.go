package updater

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/spec/update"
)

func findings(s *subject, m *memory, now time.Time) (list []finding.Finding) {
	switch {
	case s.onTrial && m.failing == s.last.Number:
		list = append(list, paused(s))
	case s.undone:
		list = append(list, undone(s, now))
	}

	if m.obstacle != nil {
		return append(list, blocked(s, m, now))
	}
	return append(list, available(s)...)
}

func withData(s *subject) string { return "peer rollback " + s.point.Set + " --with-data" }

// paused has its command in the sentence, too, since `why` gives only the remedy of the pod's own failure.
func paused(s *subject) finding.Finding {
	remedy := finding.Run("Fix the cause, or go back with %s.", "peer rollback "+rollback.SetOf(s.last))
	if s.point.Set != "" {
		remedy = finding.Run("The new program may have changed the data. %s restores the program and the data from before "+
			"the update, and sets later writes aside.", withData(s))
	}
	return finding.Finding{
		Object: s.key, Code: update.CodePaused, Severity: finding.Critical, Remedy: remedy,
		Sentence: fmt.Sprintf("%s: its update fails, and `%s` undoes it; further updates are paused", s.key, remedy.Command),
	}
}

func undone(s *subject, now time.Time) finding.Finding {
	f := finding.Finding{
		Object: s.key, Code: update.CodeFailed, Severity: finding.Warning,
		Sentence: fmt.Sprintf("an update of %s has failed, and was undone; %s", s.key, s.fields.String(update.FieldFailure)),
		Remedy: finding.Run("The tag's next image will be tried. To try this one again, run %s.",
			fmt.Sprintf("peer rollback %s --to %d", s.key, s.last.Number)),
	}
	if s.point.Set != "" {
		f.Remedy = finding.Run("If the new program has changed the data, %s restores that, and sets later writes aside.", withData(s))
	}
	if now.Sub(s.updatedAt()) > 24*time.Hour {
		f.Severity = finding.Notice
	}
	return f
}

func blocked(s *subject, m *memory, now time.Time) finding.Finding {
	cause, _, _ := strings.Cut(rpc.Message(m.obstacle), "\n") // further lines advise a person's apply
	f := finding.Finding{
		Object: s.key, Code: update.CodeBlocked, Severity: finding.Notice, Since: m.blocked,
		Sentence: fmt.Sprintf("%s can't follow its tags; %s", s.key, cause),
		Remedy:   finding.Remedy{Text: "Fix the cause. It is retried, at the latest at the next time of its schedule."},
	}
	if !s.onlyReports() && now.Sub(m.blocked) > windowLength/2 {
		f.Severity = finding.Warning
	}
	return f
}

func available(s *subject) []finding.Finding {
	waiting := images{}
	for _, container := range s.fields.Keys(update.Found) {
		image, _ := s.found(container)
		if _, digest, ok := strings.Cut(image, "@"); ok && !slices.Contains(s.running[container], digest) {
			waiting[container] = image
		}
	}
	if len(waiting) == 0 {
		return nil
	}

	f := finding.Finding{
		Object: s.key, Code: update.CodeAvailable, Severity: finding.Notice,
		Sentence: fmt.Sprintf("%s has an update; the registry has %s", s.key, waiting),
	}
	switch {
	case !s.onlyReports():
		f.Sentence += ", which waits for the minAge and the schedule of spec.update"
	case len(s.fields.Keys(update.Images)) > 0:
		f.Remedy = finding.Run("To run it, give the container a new refresh with %s.", "peer edit "+s.key.String())
	default:
		f.Remedy = finding.Run("%s runs it, without a snapshot.", "peer restart "+s.key.String())
	}
	return []finding.Finding{f}
}
