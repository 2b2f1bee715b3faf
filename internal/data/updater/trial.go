package updater

import (
	"context"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/spec/update"
	"starling.dev/starling/kinds/pod"
)

const (
	// probation is how long all containers must have run before an update counts as working.
	probation = time.Minute
	// An update fails after this many failures of a pod, if a pod still fails after patience, or if it does not work by the deadline.
	failures = 3
	patience = 2 * time.Minute
	deadline = 10 * time.Minute
)

// judge ends the trial of an update that works, or from which the pods have gone back. Any other stays on trial.
func (u *Updater) judge(ctx context.Context, s *subject, m *memory) error {
	now := u.cfg.Now()
	age := now.Sub(s.updatedAt())
	stops := time.Duration(s.status.Int("status.replicas")) * 2 * s.fields.Duration("spec.stop.grace") // at worst, one after the other

	switch {
	case s.rejection != "":
		return u.undo(ctx, s)
	case s.held || (s.settled && len(s.running) == 0): // a person keeps the pods from running it
	case s.settled && age > probation && now.Sub(s.started) > probation && now.Sub(s.completed) > probation:
		edit := s.patch()
		edit.Unset = []string{update.FieldTrial}
		return u.cfg.Commit(ctx, Change{Edit: edit, Message: fmt.Sprintf("the update of revision %d works", s.last.Number)})
	case s.trouble.Result.Failures >= failures, s.trouble.Code != "" && age > patience, !s.settled && age > deadline+stops:
		m.failing = s.last.Number
	}
	return nil
}

// undo removes an update from the spec. Otherwise the next edit would roll its images out again.
func (u *Updater) undo(ctx context.Context, s *subject) error {
	before, fault := rollback.Undo(s.key, s.history, s.last)
	if fault != nil {
		return fault
	}

	edit := s.patch()
	edit.Restores, edit.Unset = before.Restores, []string{update.FieldTrial}
	for _, container := range s.fields.Keys(update.Images) {
		if path := api.Child(update.Images, container); before.Fields.Has(path) {
			edit.Fields[path] = before.Fields[path]
		} else {
			edit.Unset = append(edit.Unset, path)
		}
	}

	cause, _, _ := strings.Cut(s.rejection, pod.LastLines)
	edit.Fields[update.FieldFailure] = api.Str(fmt.Sprintf("revision %d: %s", s.last.Number, cause))
	return u.cfg.Commit(ctx, Change{Edit: edit, Message: fmt.Sprintf("undo the failed update of revision %d", s.last.Number)})
}
