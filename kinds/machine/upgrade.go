package machine

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

const (
	peerTooOld    = "PeerTooOld"
	upgradePaused = "UpgradePaused"
)

// upgradePatience is how long an upgrade may be without a machine on probation.
const upgradePatience = time.Hour

// upgradeState summarizes the cluster's upgrade.
type upgradeState struct {
	// behind lists the live machines that have yet to be upgraded, in the order of their turns.
	behind []string
	// failed is a machine that has gone back to the old version, or "". reason says why.
	failed, reason string
	// moving says that a machine is on probation, or that the next one has not waited too long.
	moving bool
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

// upgradeOf summarizes the upgrade of the live machines.
func upgradeOf(machines []*lifecycle.Object, now time.Time) (u upgradeState) {
	isRecent := func(t time.Time) bool { return now.Sub(t) <= upgradePatience }
	var checking, waiting, advanced bool
	for _, o := range machines {
		tried := o.Status().Sub("status.upgrade")
		checking = checking || tried.String("phase") == "checking"
		if !isBehind(o) {
			advanced = advanced || (tried.String("phase") == "done" && isRecent(o.Results["inventory"].Finished))
			continue
		}

		request := o.Fields.Int("lifecycle.upgrade.request")
		advanced = advanced || isRecent(time.UnixMilli(request)) // the number follows the clock
		waiting = waiting || !o.Fields.Bool("lifecycle.upgrade.paused")
		u.behind = append(u.behind, o.Key.Name)
		if tried.String("phase") == "failed" && tried.Int("request") == request {
			u.failed, u.reason = o.Key.Name, tried.String("reason")
		}
	}

	u.moving = u.failed == "" && (checking || (waiting && advanced))
	return u
}

func liveMachines(s *lifecycle.Scene) []*lifecycle.Object {
	return slices.DeleteFunc(slices.Clone(s.In(table.Name, "")), func(o *lifecycle.Object) bool { return !s.Cluster.Member(o.Key.Name).Alive })
}

// versionFindings reports a peer that is too old for the others, or else an unfinished upgrade.
func versionFindings(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	name := of.Object.Key.Name
	if level.BelowFloor(of.Object) == nil || !s.Cluster.Member(name).Alive {
		return unfinishedUpgrade(s, of)
	}

	return []finding.Finding{{
		Code: peerTooOld, Severity: finding.Warning, Machine: name,
		Sentence: fmt.Sprintf("the peer of %s is older than %s, so no machine can join or be upgraded further",
			of.Object.Key, level.FloorRelease),
		Remedy: finding.Run("Upgrade it one release at a time, with %s.", "peer upgrade FILE --only "+name),
	}}
}

// unfinishedUpgrade reports a machine whose upgrade needs a person. Only the first such machine warns, so that it is one problem.
func unfinishedUpgrade(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	type memoKey struct{}
	o := of.Object
	if !isBehind(o) {
		return nil
	}

	u := s.Memo(memoKey{}, func() any { return upgradeOf(liveMachines(s), s.Now) }).(upgradeState)
	to := o.Fields.String("lifecycle.upgrade.to")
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
	case !u.moving:
		f.Sentence = fmt.Sprintf("the upgrade of %s to %s makes no progress", o.Key, to)
		f.Remedy = finding.Run("%s shows the state of each machine.", "peer upgrade status")
	default:
		return nil
	}

	if !u.moving && slices.Index(u.behind, o.Key.Name) == 0 {
		f.Severity = finding.Warning
		f.Sentence += "; not upgraded yet: " + finding.List(u.behind)
	}
	return []finding.Finding{f}
}
