package volume

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file reports the writes that a failover may have dropped, until a person decides: by accepting the loss, or by choosing other
// data, which has only the losses of its own past.

// FieldAccepted lists the versions of the data whose last writes a person has given up.
const FieldAccepted = "lifecycle.accepted"

// The codes of the findings about data that is lost, or could be.
const (
	writesLost  = "WritesLost"
	unprotected = "NoCopyOrBackup"
)

// Undecided returns the losses of writes about which no person has decided yet, oldest first.
func (s State) Undecided() (list []host.Loss) {
	for _, loss := range s.Claim.Losses.All() {
		if !slices.Contains(fields.VolumeLifecycle(s.Fields).Accepted(), loss.Version()) {
			list = append(list, loss)
		}
	}
	return list
}

// Accept returns the value of [FieldAccepted] that gives up all losses so far.
func (s State) Accept() string {
	var versions []string
	for _, loss := range s.Claim.Losses.All() {
		versions = append(versions, loss.Version())
	}
	return api.List(versions...)
}

// hasLostWrites reports whether a version of the data has the writes of an undecided loss.
func (s State) hasLostWrites(version string) bool {
	return slices.ContainsFunc(s.Undecided(), func(loss host.Loss) bool { return loss.Version() == version })
}

// lostWrites reports the undecided losses. Each is a problem of its own, so that each raises an alert.
func lostWrites(s *lifecycle.Scene, v State) (list []finding.Finding) {
	const format = "%s may have lost writes; it failed over from %s to the copy of %s; up to %d seconds of writes after that are missing"
	for _, loss := range v.Undecided() {
		copied := time.Unix(loss.Copied, 0).UTC()
		list = append(list, finding.Finding{
			Object: v.Key, Code: writesLost, Severity: finding.Warning, Since: time.Unix(loss.Copied+loss.Seconds, 0),
			Details:  finding.Details{Check: fmt.Sprintf("%s-%d", loss.Machine, loss.Generation)},
			Sentence: fmt.Sprintf(format, v.Key, loss.Machine, copied.Format(time.RFC3339), loss.Seconds),
			Effect:   fmt.Sprintf("%s may have lost writes", v.Key), Remedy: toLostWrites(s, v, loss),
		})
	}
	return list
}

// toLostWrites returns the remedy that leads to the data with the lost writes.
func toLostWrites(s *lifecycle.Scene, v State, loss host.Loss) finding.Remedy {
	accept := fmt.Sprintf("`peer volume accept %s`", v.Key)
	if losses := len(v.Undecided()); losses > 1 {
		accept += fmt.Sprintf(", which covers all %d losses", losses)
	}
	afterwards := " Once you have taken what you need, end this warning with " + accept + "."

	for _, f := range s.Observed(v.Key) {
		if f.Code == dataSetAside && f.Machine == loss.Machine && f.Version == loss.Version() {
			look := fmt.Sprintf("peer volume recover %s %s --as NAME", v.Key, f.Data)
			return finding.Run("They are in "+f.Data+". Open that as a new volume with %s, or go back to it without --as."+afterwards, look)
		}
	}

	switch {
	case !s.Cluster.Belongs(loss.Machine):
		return finding.Advise("Only the disk of %s has them, and that machine has left the cluster. To go on without them, run %s.",
			loss.Machine, accept)
	case !s.Cluster.Member(loss.Machine).Alive:
		return finding.Advise("They are on the disk of %s. Bring it back, and ask again. To go on without them, run %s.", loss.Machine, accept)
	}
	return finding.Run("They are in the data that %s lists as set aside on "+loss.Machine+", unless that was discarded."+afterwards,
		"peer volume ls")
}

// ofUnprotected reports a volume whose only disk is that of its home. The data of a fork is a copy itself.
func ofUnprotected(of lifecycle.Subject) []finding.Finding {
	v := Of(of.Object)
	isProtected := v.keepsCopies() || v.spec().Backup().HasTo()
	if !of.Works() || isProtected || v.spec().Disposable() || IsEmpty(of.Object) {
		return nil
	}
	return []finding.Finding{{
		Object: v.Key, Code: unprotected, Severity: finding.Notice,
		Sentence: fmt.Sprintf("%s has neither a copy nor a backup; its data would be lost with the disk of %s", v.Key, v.Home()),
		Remedy:   finding.Advise("If the data matters, give the volume a backup, copies, or both; see `peer explain volume.spec`."),
	}}
}
