package custom

import (
	"cmp"
	"fmt"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// describeStep implements [lifecycle.Explainer.Describe]. It says when the step does not run.
func describeStep(_ *lifecycle.Scene, of lifecycle.Subject) []string {
	s := decodeStep(of.Object.Fields, "spec")
	clauses := []string{fmt.Sprintf("the loop %s runs it for the kind %s", s.Loop, s.Kind)}
	if s.Existing == ExistingNextRun {
		clauses = append(clauses, "without existing: now, older objects run it only at their next edit")
	}
	if len(s.Authors.By) > 0 {
		clauses = append(clauses, "it sees only edits by "+finding.List(s.Authors.By))
	}
	if len(s.Authors.NotBy) > 0 {
		clauses = append(clauses, "it ignores edits by "+finding.List(s.Authors.NotBy))
	}

	clauses = append(clauses, "the fields that it reads and follows: "+cmp.Or(finding.List(s.Reads), "none"))
	if !s.Undo {
		clauses = append(clauses, "without undo: true, the loop is not called when an object is deleted")
	}
	return clauses
}
