package alerts

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// silencedBy returns the IDs of the problems that an alert's silences hold back. The silence of a cause covers its certain effects,
// unless those are worse. A cause that is an object, such as a deleted one, is silenced by its name.
func silencedBy(catalog *api.Catalog, spec alert.Spec, problems []finding.Problem, now time.Time) map[string]bool {
	direct := map[string]finding.Severity{}
	for _, p := range problems {
		if spec.SilencedThrough(p.Object, p.Code, now, p.Affected) {
			direct[p.ID()] = p.Severity
		}
	}

	silenced := map[string]bool{}
	for _, p := range problems {
		silenced[p.ID()] = direct[p.ID()] >= p.Severity || (!p.Root.Likely && direct[p.CauseID()] >= p.Severity)
		if object, code := partsOf(p.CauseID()); code == "" {
			key, err := catalog.KeyFromString(object)
			silenced[p.ID()] = silenced[p.ID()] || (err == nil && spec.Silenced(key, p.Code, now))
		}
	}
	return silenced
}

// Silenced returns the IDs of the problems that a person has silenced, and that no other alert announces.
func Silenced(catalog *api.Catalog, cluster lifecycle.Cluster, problems []finding.Problem, now time.Time) map[string]bool {
	silenced, announced := map[string]bool{}, map[string]bool{}
	severities := map[string]finding.Severity{}
	for _, p := range problems {
		severities[p.ID()] = p.Severity
	}

	for _, o := range cluster.Objects("Alert") {
		if o.Deleted || o.Fields.String("lifecycle.target") == api.TargetStopped {
			continue
		}

		spec := alert.SpecOf(o.Key, o.Fields)
		held, firing := silencedBy(catalog, spec, problems, now), alert.StatusOf(o.Results["send"].Outputs).Firing
		for _, p := range problems {
			inScope := spec.Scope() == "" || spec.Scope() == p.Object.Namespace
			// The sender decides whether a likely effect belongs to its cause.
			isCovered := held[p.CauseID()] && severities[p.CauseID()] >= p.Severity && !slices.Contains(firing, storedID(p.ID()))
			switch {
			case !inScope || spec.Form == "" || !spec.SelectsThrough(p.Object, p.Code, p.Affected):
			case held[p.ID()] || isCovered:
				silenced[p.ID()] = true
			case p.Severity >= spec.Severity:
				announced[p.ID()] = true
			}
		}
	}

	for id := range announced {
		delete(silenced, id)
	}
	return silenced
}
