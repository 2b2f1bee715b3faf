package present

import (
	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Machine describes a machine as this peer sees it.
func Machine(c *peer.Core, m peer.MemberInfo) *apiv1.MachineInfo {
	out := &apiv1.MachineInfo{
		Name: m.Name, Id: m.ID.String(), Alive: m.Alive, Voter: m.Voter, Self: m.ID == c.Self().ID,
		SinceMs: m.Since.UnixMilli(), Connected: m.Connected, Phase: "not ready", Labels: map[string]string{},
		UsedCpuMilli: m.Reserved.CPU, UsedMemory: m.Reserved.Memory, Pods: uint32(m.Pods), Rank: apiv1.RankManager,
	}
	if !c.Trust().IsManager(m.ID) {
		out.Rank = apiv1.RankMember
	}
	seen, ok := c.See(api.Key{Kind: "Machine", Name: m.Name})
	if ok {
		describe(out, seen)
	}
	if !m.Alive {
		out.Phase = "silent"
	}
	return out
}

func describe(out *apiv1.MachineInfo, s engine.Seen) {
	status := s.Object.Status()
	out.Address = status.String("status.address")
	out.CpuMilli, out.Memory = status.CPU("status.capacity.cpu"), status.Bytes("status.capacity.memory")
	out.Version, out.Prefix = status.String("status.version"), status.String("status.prefix")
	if status.Bool("status.ready") {
		if out.Phase = s.Eval.Goal; out.Phase == api.TargetDrained {
			out.Phase = explain.Phase(s)
		}
	}
	out.Labels = s.Object.Fields.Map("spec.labels")
}
