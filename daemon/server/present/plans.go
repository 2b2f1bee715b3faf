package present

import (
	"encoding/hex"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer"
)

// Outcome converts the result of an edit.
func Outcome(o peer.Outcome) *apiv1.Outcome {
	out := &apiv1.Outcome{Key: rpc.KeyTo(o.Key), Id: o.ID, Result: o.Result, Rev: o.Shown}
	if !o.Change.IsZero() {
		out.Change = hex.EncodeToString(o.Change[:])
	}
	return out
}

// Plan converts the plan for one object.
func Plan(c *peer.Core, p peer.ObjectPlan) *apiv1.ObjectPlan {
	out := &apiv1.ObjectPlan{Key: rpc.KeyTo(p.Outcome.Key), Result: p.Outcome.Result, FromMachine: p.From, ToMachine: p.To}
	for _, d := range p.Diff {
		out.Diff = append(out.Diff, &apiv1.FieldDiff{Path: d.Path, Old: d.Old, New: d.New})
	}
	for _, st := range p.Steps {
		out.Steps = append(out.Steps, &apiv1.PlanStep{
			Step: st.Step, Loop: st.Loop, Action: st.Action, Machine: st.Machine, Because: st.Because, Blocked: st.Blocked,
		})
	}
	if seen, ok := c.See(p.Outcome.Key); ok {
		out.Address = seen.Object.Status().String("status.address")
	}
	out.Gap, out.Concerns = gapOf(p, c.Catalog().Table(p.Outcome.Key.Kind)), p.Concerns
	return out
}

// gapOf says what the edit means for the users of a pod.
func gapOf(p peer.ObjectPlan, kind api.Table) string {
	actions := map[string]string{}
	for _, s := range p.Steps {
		if actions[s.Step] == "" || s.Action == "undo" {
			actions[s.Step] = s.Action
		}
		if s.Blocked != "" {
			return "it would wait: " + s.Blocked
		}
	}
	switch {
	case !kind.HasContainers || p.Outcome.Result == "unchanged":
		return ""
	case p.Outcome.Result == "deleted":
		return "it is stopped"
	case p.Outcome.Result == "created":
		return "it starts on " + p.To
	case p.From != p.To:
		return "it moves from " + p.From + " to " + p.To + ": it stops on the old machine before it starts on the new one, and keeps its address"
	case actions["container"] == "rerun":
		return "the changed containers restart in place; each new one is created before the old one stops"
	case strings.Contains(actions["container"], "undo"):
		return "its containers are stopped"
	}
	return "running containers are not affected"
}
