package pool

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/sched"
)

// The codes of the findings that machines observe, about a pool and about its services.
const (
	AddressInUse   = "AddressInUse"
	AddressOffLink = "AddressOffLink"
)

const poolUnanswered = "PoolUnanswered"

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: slices.Concat(finding.OfRules(table.Name), []finding.Doc{
			{Code: poolUnanswered, Means: "No machine answers for the pool's addresses: each lacks a required label, or is drained or silent."},
		}),
		Findings: func(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
			return Unanswered(s, of.Object.Key, of.Object.Key.Name)
		},
		Observed: true, Everywhere: true,
	}
}

// Mismatch returns why the labels of a machine don't suit a pool with these fields, or "".
func Mismatch(pool api.Fields, machine *lifecycle.Object) string {
	m := sched.Machine{Name: machine.Key.Name, Labels: machine.Fields.Map("spec.labels")}
	return m.Mismatch(pool.Map("spec.require"), nil)
}

// Unanswered returns a finding for an object if no machine may answer for the addresses of the pool with a name.
func Unanswered(s *lifecycle.Scene, object api.Key, name string) []finding.Finding {
	p, ok := s.Cluster.Object(api.Key{Kind: table.Name, Name: name})
	if !ok || p.Deleted {
		return nil
	}

	reason := "no machine is a member"
	suited := false // a machine with the labels explains more than one without
	for _, o := range s.Cluster.Objects("Machine") {
		member, mismatch := s.Cluster.Member(o.Key.Name), Mismatch(p.Fields, o)
		switch {
		case member.Removed:
		case mismatch != "":
			if !suited {
				reason = fmt.Sprintf("none has the labels of its spec.require; %s %s", o.Key.Name, mismatch)
			}
		case !member.Alive:
			suited, reason = true, o.Key.Name+" may, but is silent"
		case o.Fields.String("lifecycle.target") == api.TargetDrained:
			suited, reason = true, o.Key.Name+" may, but is drained"
		default:
			return nil
		}
	}

	sentence := fmt.Sprintf("no machine answers for the addresses of %s: %s", p.Key, reason)
	if object != p.Key {
		sentence = fmt.Sprintf("clients outside the cluster can't reach %s; %s", object, sentence)
	}
	return []finding.Finding{{
		Code: poolUnanswered, Severity: finding.Warning, Sentence: sentence,
		Remedy: finding.Run("Change the pool's spec.require with %s, or give a working machine these labels.", "peer edit "+p.Key.String()),
	}}
}
