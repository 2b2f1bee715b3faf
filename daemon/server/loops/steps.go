package loops

import (
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer"
)

// StepEdits returns one edit for each step that a program declares. It writes a Step named LOOP-STEP.
func StepEdits(req *apiv1.AttachRequest) (edits []peer.Edit) {
	for _, st := range req.GetSteps() {
		f := api.Fields{"spec.kind": api.Str(st.GetKind()), "spec.loop": api.Str(req.GetLoop()), "spec.step": api.Str(st.GetName())}
		lists := map[string][]string{
			"after": st.GetAfter(), "before": st.GetBefore(), "requires": st.GetRequires(), "requiredBy": st.GetRequiredBy(),
			"reads": st.GetReads(), "outputs": st.GetOutputs(), "claims": st.GetClaims(), "consults": st.GetConsults(),
			"wants": st.GetWants(), "wantedBy": st.GetWantedBy(), "by": st.GetBy(), "notBy": st.GetNotBy(),
		}
		for name, list := range lists {
			if len(list) > 0 {
				f["spec."+name] = api.List(list...)
			}
		}
		if ms := st.GetTimeoutMs(); ms > 0 {
			f["spec.timeout"] = api.Duration(time.Duration(ms) * time.Millisecond)
		}
		if ms := st.GetEveryMs(); ms > 0 {
			f["spec.every"] = api.Duration(time.Duration(ms) * time.Millisecond)
		}
		if n := st.GetEntries(); n > 0 {
			f["spec.entries"] = api.Int(n)
		}
		if st.GetUndo() {
			f["spec.undo"] = api.Bool(true)
		}
		for name, value := range map[string]string{"where": st.GetWhere(), "existing": st.GetExisting(), "children": st.GetChildren()} {
			if value != "" {
				f["spec."+name] = api.Str(value)
			}
		}
		edits = append(edits, peer.Edit{Kind: peer.EditApply, Key: api.Key{Kind: "Step", Name: req.GetLoop() + "-" + st.GetName()}, Fields: f})
	}
	return edits
}
