package site

import (
	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle"
)

// brokenPaths returns the findings of machines that explain why a site's requests are slow or don't arrive. They precede what the
// site has observed, which is only their effect.
func brokenPaths(s *lifecycle.Scene, site api.Key) (list []finding.Finding) {
	cutOff := map[string]bool{} // the ends of the paths on which pods are unreachable
	for _, f := range s.Observed(site) {
		if f.Code == ConnectionsFail && f.Figures["cause"] == "unreachable" {
			cutOff[f.Machine], cutOff[f.Figures["podMachine"]] = true, true
		}
	}

	for _, o := range s.Cluster.Objects("Machine") {
		for _, f := range s.Observed(o.Key) {
			loses := f.Code == machine.PacketLoss && f.Severity >= finding.Warning && servedBy(s, site, o.Key.Name)
			blocks := f.Code == finding.MachineCheck && f.Severity == finding.Critical && cutOff[o.Key.Name]
			if loses || blocks {
				f.Severity = finding.Warning
				list = append(list, f)
			}
		}
	}
	return list
}
