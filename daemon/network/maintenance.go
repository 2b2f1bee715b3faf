package network

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/kinds/maintenancemode"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
)

// closedByProjects returns the maintenance that sites have from their projects.
func closedByProjects(c lifecycle.Cluster, served map[api.Key]sites.Site) map[api.Key]*routing.Maintenance {
	if len(c.Objects(maintenancemode.KindName)) == 0 {
		return nil
	}

	closed := map[api.Key]*routing.Maintenance{}
	for key, s := range served {
		closed[key] = maintenancemode.Of(c, key.Namespace).For(key.Name, s.Internal)
	}
	return closed
}

// EnforceMaintenance returns when this machine's sites follow the core's present state, and have evicted the visitors that a
// maintenance excludes.
func (f *Follower) EnforceMaintenance(ctx context.Context) error {
	defer f.Nudge() // the loop schedules any work that this step leaves
	if err := f.step(ctx); err != nil {
		return err
	}
	return f.sites.AwaitEvictions(ctx)
}
