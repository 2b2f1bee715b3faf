package updater

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api/rpc"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// commandWithData returns [subject.withData].
func commandWithData(c *peer.Core, s *subject) string {
	set, hasRun := rollback.SetOf(s.last.Rev), s.last.State == verdict.Failed
	if undoing, isUndone := s.undoing(); isUndone {
		at := timeOf(undoing)
		end := projects.ReadNotes(peer.AuditTrailBetween(c, at.Add(-time.Minute), at)).End(set)
		hasRun = end.HasRun || end.Ends == "" // earlier releases wrote no notes
	}
	if !hasRun {
		return ""
	}
	return rollback.CommandWithData(c, set)
}

// undoing returns the revision that has undone the last update, unless another one has followed.
func (s *subject) undoing() (crdt.Rev, bool) {
	rev, _ := lastRevision(s.history)
	isFailure := func(op crdt.Op) bool { return op.Path == update.FieldFailure }
	return rev, s.last.State == verdict.Undone && slices.ContainsFunc(rev.Ops, isFailure)
}

func lastRevision(o *crdt.Object) (crdt.Rev, bool) {
	for _, rev := range slices.Backward(o.Revs()) {
		if rev.IsRev && rev.Refused == "" {
			return rev, true
		}
	}
	return crdt.Rev{}, false
}

func timeOf(rev crdt.Rev) time.Time { return time.UnixMilli(crdt.Millis(rev.HLC)) }

func findings(s *subject, now time.Time) (list []finding.Finding) {
	switch _, isUndone := s.undoing(); {
	case s.last.State == verdict.Failed:
		list = append(list, paused(s))
	case isUndone:
		list = append(list, undone(s, now))
	}

	if s.obstacle != nil {
		return append(list, blocked(s, now))
	}
	return append(list, available(s)...)
}

// paused has its command in the sentence, too, since `why` gives only the remedy of the pod's own failure.
func paused(s *subject) finding.Finding {
	remedy := finding.Run("Fix the cause, or go back with %s.", "peer rollback "+rollback.SetOf(s.last.Rev))
	if s.withData != "" {
		remedy = finding.Run("The new program may have changed the data. %s restores the program and the data from before "+
			"the update, and sets later writes aside.", s.withData)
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
		Remedy:   finding.Run("The tag's next image will be tried. To try this one again, run %s.", updateCommand(s)),
	}
	if s.withData != "" {
		f.Remedy = finding.Run("If the new program has changed the data, %s restores that, and sets later writes aside.", s.withData)
	}
	if now.Sub(timeOf(s.last.Rev)) > 24*time.Hour {
		f.Severity = finding.Notice
	}
	return f
}

// updateCommand returns the command that updates the containers which follow the schedule.
func updateCommand(s *subject) string {
	command := "peer update " + s.key.String()
	if len(s.fields.Keys("spec.containers")) > 1 {
		for _, c := range s.containers {
			command += " -c " + c.name
		}
	}
	return command
}

func blocked(s *subject, now time.Time) finding.Finding {
	cause, _, _ := strings.Cut(rpc.Message(s.obstacle), "\n") // further lines advise a person's apply
	f := finding.Finding{
		Object: s.key, Code: update.CodeBlocked, Severity: finding.Notice, Since: s.blocked,
		Sentence: fmt.Sprintf("%s can't follow its tags; %s", s.key, cause),
		Remedy:   finding.Remedy{Text: "Fix the cause. It is retried, at the latest at the next time of its schedule."},
	}
	if images, _ := s.waiting(); images != "" {
		f.Sentence = fmt.Sprintf("%s can't get the new image %s; %s", s.key, images, cause)
	}
	if !s.onlyReports() && now.Sub(s.blocked) > windowLength/2 {
		f.Severity = finding.Warning
	}
	return f
}

// waiting lists the images that were found, and that don't run. isBack means that one of them is an earlier image.
func (s *subject) waiting() (images string, isBack bool) {
	var list []string
	for _, c := range s.containers {
		image, _ := c.found()
		if _, digest, ok := strings.Cut(image, "@"); ok && len(c.running) > 0 && !slices.Contains(c.running, digest) {
			list, isBack = append(list, shorten(image)), isBack || slices.Contains(c.earlier(), digest)
		}
	}
	slices.Sort(list)
	return strings.Join(slices.Compact(list), ", "), isBack
}

func available(s *subject) []finding.Finding {
	images, isBack := s.waiting()
	if images == "" {
		return nil
	}

	f := finding.Finding{
		Object: s.key, Code: update.CodeAvailable, Severity: finding.Notice,
		Sentence: fmt.Sprintf("%s has an update; the registry has %s", s.key, images),
		Remedy:   finding.Run("%s runs it now.", updateCommand(s)),
	}
	switch {
	case isBack:
		f.Sentence = fmt.Sprintf("a tag of %s has moved back to the earlier image %s, which no update follows", s.key, images)
		f.Remedy = finding.Run("If that program suits the data, %s runs it.", updateCommand(s))
	case !s.onlyReports():
		f.Sentence += ", which waits for the minAge and the schedule of spec.update"
	}
	return []finding.Finding{f}
}
