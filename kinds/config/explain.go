package config

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/lifecycle"
)

func findings(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	return append(shippingHeld(s, of), unfinishedTakeover(of.Object)...)
}

// shippingHeld reports the manager whose release keeps all machines from shipping their logs.
func shippingHeld(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	if o := of.Object; o.Deleted || o.Key != Key(api.DefaultNamespace, "log-shipping") {
		return nil
	}

	old := features.ManagerBehind(s.Cluster, features.Operations)
	if old == "" {
		return nil
	}
	return []finding.Finding{{
		Code: finding.LogShippingFailed, Severity: finding.Warning, Machine: old,
		Sentence: fmt.Sprintf("no machine starts to send logs while %s runs an older release; that does not protect %s", old, of.Object.Key),
		Remedy:   finding.Run("Run %s. The lines wait meanwhile.", "peer upgrade"),
	}}
}
