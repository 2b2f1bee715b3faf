package machine

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/lifecycle"
)

const upgradePaused = "UpgradePaused"

// upgradePatience is how long after its start an upgrade may be without a machine on trial.
const upgradePatience = time.Hour

// upgradeState summarizes the cluster's upgrade.
type upgradeState struct {
	// behind lists the live machines that have yet to be upgraded, in the order of their turns.
	behind []string
	// failed is a machine that has gone back to the old version, or "". reason says why.
	failed, reason string
	// checking says that a machine runs the new version on trial.
	checking bool
}

// isBehind reports whether a machine still runs the version that it was asked to leave.
func isBehind(o *lifecycle.Object) bool {
	from, to := o.Fields.String("lifecycle.upgrade.from"), o.Fields.String("lifecycle.upgrade.to")
	if to == "" {
		return false
	}

	version := o.Status().String("status.version")
	return version != to && (from == "" || version == from)
}

func upgradeOf(s *lifecycle.Scene) (u upgradeState) {
	for _, o := range s.In(table.Name, "") {
		if !s.Cluster.Member(o.Key.Name).Alive {
			continue
		}

		tried := o.Status().Sub("status.upgrade")
		u.checking = u.checking || tried.String("phase") == "checking"
		if !isBehind(o) {
			continue
		}

		u.behind = append(u.behind, o.Key.Name)
		if tried.String("phase") == "failed" && tried.Int("request") == o.Fields.Int("lifecycle.upgrade.request") {
			u.failed, u.reason = o.Key.Name, tried.String("reason")
		}
	}
	return u
}

// unfinishedUpgrade reports a machine whose upgrade needs a person. Only the first such machine warns, so that it is one problem.
func unfinishedUpgrade(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	type memoKey struct{}
	o := of.Object
	if !isBehind(o) {
		return nil
	}

	u := s.Memo(memoKey{}, func() any { return upgradeOf(s) }).(upgradeState)
	to := o.Fields.String("lifecycle.upgrade.to")
	asked := time.UnixMilli(o.Fields.Int("lifecycle.upgrade.request")) // the number follows the clock
	f := finding.Finding{
		Code: upgradePaused, Severity: finding.Notice, Machine: o.Key.Name, Figures: map[string]string{"to": to},
		Remedy: finding.Run("Continue it with %s.", "peer upgrade finish"),
	}
	switch {
	case u.failed != "":
		f.Sentence = fmt.Sprintf("the upgrade to %s has failed on machine/%s; %s", to, u.failed, u.reason)
		f.Remedy = finding.Run("Try again with %s, or upgrade to another release.", "peer upgrade finish")
	case o.Fields.Bool("lifecycle.upgrade.paused"):
		f.Sentence = fmt.Sprintf("the upgrade of %s to %s is paused", o.Key, to)
	case !u.checking && s.Now.Sub(asked) > upgradePatience:
		f.Sentence = fmt.Sprintf("the upgrade of %s to %s makes no progress", o.Key, to)
		f.Remedy = finding.Run("%s shows what it waits for.", "peer upgrade status")
	default:
		return nil
	}

	if slices.Index(u.behind, o.Key.Name) == 0 {
		f.Severity = finding.Warning
		f.Sentence += "; not upgraded yet: " + finding.List(u.behind)
	}
	return []finding.Finding{f}
}
