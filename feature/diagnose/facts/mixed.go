package facts

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// mixedCheck returns the check that names each mixed project at its first workload or site. The machine that settles projects runs it.
func mixedCheck(core *peer.Driver) observe.Check {
	return observe.NewCheck("the order of changes", 30*time.Second, func(ctx context.Context) (found []finding.Finding, err error) {
		err = core.Query(ctx, func(c *peer.Core) {
			if projects.Leads(c) {
				found = mixedProjects(c)
			}
		})
		return found, err
	})
}

func mixedProjects(c *peer.Core) (found []finding.Finding) {
	seen := map[string]bool{}
	for _, o := range slices.Concat(c.Objects("Deployment"), c.Objects("Job"), c.Objects("Pod"), c.Objects("Site")) {
		name := o.Key.Namespace
		if o.Deleted || seen[name] {
			continue
		}
		seen[name] = true

		if reason := peer.OrderOf(c, name).Mixed(); reason != "" {
			found = append(found, finding.Finding{
				Object: o.Key, Code: finding.ProjectMixed, Severity: finding.Warning,
				Sentence: "its project is mixed, since two changes were written at the same time: " + reason,
				Remedy: finding.Remedy{
					Text:    "Check the data, and see both changes in `peer history project/" + name + "`. Then deploy the files that should run.",
					Command: "peer deploy",
				},
			})
		}
	}
	return found
}
