package volume

import (
	"cmp"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// describeUse implements [lifecycle.Explainer.Describe].
func describeUse(s *lifecycle.Scene, of lifecycle.Subject) []string {
	status, copies, backup := fields.VolumeStatus(of.Object.Status()), "it has no copy", "it has no backup"
	if machines := status.Copied(); len(machines) > 0 {
		copies = "its newest copy is on " + finding.List(machines)
	}
	if Of(of.Object).Claim.Sync {
		copies = describeSync(s, of)
	}
	if at := status.Backup().Time(); !at.IsZero() {
		backup = fmt.Sprintf("its last backup began %s ago", s.Ago(at))
	}

	clauses := slices.Concat(describeContents(s, of), []string{copies, backup}, describeProtection(of.Object.Fields))
	if len(s.Cluster.Users(of.Object.Key)) == 0 {
		return slices.Insert(clauses, 0, "nothing uses it")
	}
	return clauses
}

// describeProtection returns clauses about the settings of copies and backups, including the defaults that surprise people.
func describeProtection(f api.Fields) (clauses []string) {
	spec, backup := fields.VolumeSpec(f), fields.VolumeSpec(f).Backup()
	if spec.Copies() > 0 && spec.HasEvery() && !spec.Sync() {
		clauses = append(clauses, "its copies are updated every "+f.String("spec.every")) // as the person wrote it
	}
	if spec.Copies() > 0 && !leased(f) {
		clauses = append(clauses, "without onLoss: failover, it does not continue from a copy by itself")
	}
	if !backup.HasTo() {
		return clauses
	}

	when := "only on request, since they have no schedule"
	if backup.HasSchedule() {
		when = fmt.Sprintf("at %q (%s)", backup.Schedule(), cmp.Or(backup.TimeZone(), "UTC"))
	}
	var periods []string
	for period, n := range backup.Keep().All() {
		periods = append(periods, fmt.Sprintf("%s: %d", period, n))
	}
	kept := "without backup.keep, none is ever deleted"
	if len(periods) > 0 {
		kept = "beyond a day, it keeps only " + finding.List(periods)
	}
	return append(clauses, "backups are made "+when, kept)
}
