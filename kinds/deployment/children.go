package deployment

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// childrenOf returns the edits as the engine takes them: with the keys and specs of the pods, and a note for their history.
func childrenOf(s state, c conclusions) (children []lifecycle.Child) {
	for _, e := range c.Edits.Now {
		child := lifecycle.Child{Key: s.podKey(e.slot), Slot: e.slot, Delete: e.remove, Note: "one pod less"}
		if !e.remove {
			template := c.Templates.get(e.template)
			child.Fields, child.Revision = c.Images.podSpec(template), uint64(template.Revision)
			child.Note = fmt.Sprintf("revision %d of %s", child.Revision, s.Key)
			if machine := s.Machines.Names[e.slot]; machine != "" {
				child.Fields[pod.FieldMachine] = api.Str(machine)
			}
		}

		child.Note += measuredReason(s, c, e)
		children = append(children, child)
	}
	return children
}

// measuredReason returns the end of the note, if measurements have led to an edit.
func measuredReason(s state, c conclusions, e edit) string {
	if c.Goal.Rollback != "" && s.Last.Verdict.Reason == describeVerdict(s.Last.Newest, c.Trial.Failure) {
		return "; " + s.Last.Verdict.Reason
	}

	event := s.Last.Scale.Last
	from, to := int(event.From), int(s.Last.Scale.Replicas)
	isDue := !event.At.IsZero() && s.Last.Replicas.Value == from && s.replicas() == to
	if isDue && e.slot >= min(from, to) && e.slot < max(from, to) {
		return fmt.Sprintf("; scaled from %d to %d: %s", from, to, event.Figure)
	}
	return ""
}
