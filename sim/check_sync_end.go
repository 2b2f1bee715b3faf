package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// stranded checks invariant 10 once all machines are mended. It returns a volume that is not in sync, or a pod that does not run, or
// "". Meanwhile a person resumes the drained machines, and deletes a pod that has come back, through a concurrent edit or a forked log.
func (c *syncChecker) stranded() (why string) {
	if len(c.w.broken) > 0 {
		return ""
	}
	at := c.w.members()[0]
	for _, m := range c.w.members() {
		if o, ok := at.core.See(machineKey(m.name)); ok && o.Object.Fields.String("lifecycle.target") == api.TargetDrained {
			c.w.pairs.switchMachine(at, m.name, api.TargetReady)
			return m.name + " is drained"
		}
	}

	for _, o := range at.core.List("Volume") {
		why = cmp.Or(why, unconverged(o), c.unequal(volume.Of(o.Object)))
	}
	for _, o := range at.core.List("Pod") {
		if (isRevived(o) && len(at.core.List("Volume")) == 0) || c.wasDeletedOnFork(o) {
			c.w.people.write(at, "delete the database again", peer.Edit{Kind: peer.EditDelete, Key: o.Object.Key})
		}
		why = cmp.Or(why, unconverged(o))
	}
	return why
}

// isRevived reports whether an edit has outlived the deletion of an object, because neither knew of the other.
func isRevived(o engine.Seen) bool {
	return o.Folded != nil && o.Folded.ID() != o.Folded.Revs()[0].Change
}

// wasDeletedOnFork reports whether a hostile manager has undone each deletion of an object, by forking a log that it builds on.
func (c *syncChecker) wasDeletedOnFork(o engine.Seen) bool {
	if o.Folded == nil || o.Object.Deleted || !c.w.check.deleted[o.Folded.ID()] {
		return false
	}
	for _, s := range c.w.check.changes { // the order has no effect
		if s.of == o.Folded.ID() && !s.onFork {
			return false
		}
	}
	return true
}

func unconverged(o engine.Seen) string {
	if o.Eval.Verdict == lifecycle.Converged {
		return ""
	}
	return o.Object.Key.String() + " is stuck:" + steps(o.Eval)
}

// unequal returns why a volume with sync has no two equal disks of its size, or "".
func (c *syncChecker) unequal(v volume.State) string {
	if !v.Sync && !v.Claim.Sync {
		return ""
	}
	for home := range c.w.pairs.images {
		d := home.disk.record(home.key).Find(v.ID, record.Home)
		if d == nil || d.Name != home.name || home.disk.m.name != v.Home() {
			continue
		}
		s, other := home.Current(), c.imageOf(home.Peer())
		switch {
		case !v.Sync || other == nil || !s.Primary || s.Size < v.Size || !c.isProven(v, home) || !c.isProven(v, other):
			return fmt.Sprintf("%s has converged, and %s is %+v", v.Key, home, s)
		case home.Cached == other.Cached:
		case cmp.Or(home.excuse, other.excuse) == "":
			return fmt.Sprintf("%s has %v, and its copy %s has %v", home, home.Cached, other, other.Cached)
		}
		return ""
	}
	return v.Key.String() + " has converged without a home"
}

// isProven reports whether the register proves a disk of a member.
func (c *syncChecker) isProven(v volume.State, i *image) bool {
	r, s := c.registers[v.ID], i.Current()
	is := func(m pair.Member) bool {
		return m.Disk != "" && m.Disk == i.State.Disk && m.Attachment == i.State.Attachment && m.Stamp <= i.State.Stamp
	}
	return !i.disk.m.gone && s.Disk == pair.UpToDate && s.Flushes && r.Term >= v.Claim.Term && (is(r.Home) || (r.InSync && is(r.Partner)))
}

// answerAfter is how long a volume asks until a person answers. It outlasts the pause between two attempts.
const answerAfter = 25 * time.Second

// answerVolumes lets a person answer the volumes that have a reason to ask. That does not wait until the cluster is at rest, since
// the pods of such a volume count as progressing for as long as their stop on a drained machine may take.
func (c *syncChecker) answerVolumes() {
	if len(c.w.broken) > 0 || len(c.w.running()) < len(c.w.members()) {
		return
	}
	at := c.w.members()[0]
	for _, o := range at.core.List("Volume") {
		c.answer(at, o)
	}
}

// toCancel returns the volume whose request a message tells a person to cancel.
func toCancel(at *machine, o engine.Seen) (volume.State, bool) {
	for _, named := range at.core.Objects("Volume") {
		if strings.Contains(steps(o.Eval), "`peer volume cancel "+named.Key.String()+"`") {
			return volume.Of(named), true
		}
	}
	return volume.State{}, false
}

func (c *syncChecker) answer(at *machine, o engine.Seen) {
	v := volume.Of(o.Object)
	asks := slices.ContainsFunc(o.Eval.Steps, func(s lifecycle.StepState) bool {
		return s.Code == api.VolumeLost || s.Code == api.VolumeUnproven || strings.Contains(s.Message, "`peer volume ")
	})
	if !asks {
		delete(c.asking, v.Key)
		return
	}
	c.asking[v.Key] = cmp.Or(c.asking[v.Key], c.w.now)
	if c.w.now-c.asking[v.Key] < answerAfter {
		return
	}

	delete(c.asking, v.Key)
	if named, ok := toCancel(at, o); ok {
		v = named
	}
	if v.Request.Machine != "" && v.Request.From == "" {
		c.w.people.write(at, "cancel the move", peer.Edit{Kind: peer.EditPatch, Key: v.Key, Unset: []string{volume.FieldRequest}})
	} else if reason := c.reasonToAsk(v); reason != "" {
		c.w.sometimes("a volume asks a person: " + reason)
		c.w.pairs.recover(at, v)
	}
}

// reasonToAsk returns why a volume can't go on by itself, or "".
func (c *syncChecker) reasonToAsk(v volume.State) string {
	isRemoved, isProven, isTaken := false, false, false
	for i := range c.w.pairs.images {
		isRemoved = isRemoved || (i.key == v.Key && i.disk.m.gone)
		isProven = isProven || (v.Claim.Sync && c.isProven(v, i))
		isTaken = isTaken || c.isTakenFromPair(v, i)
	}
	isHomeGone := !slices.ContainsFunc(c.w.members(), func(m *machine) bool { return m.name == v.Home() })

	switch {
	case v.Request.From != "":
		return "the chosen data is unusable"
	case c.registers[v.ID].Version == 0 && c.w.figures.Sometimes["the quorum is reset"] > 0:
		return "the quorum was reset"
	case isHomeGone && (!v.Claim.Leased || !isProven):
		return "its home was removed"
	case !isProven && (isRemoved || c.harmed[v.Key]):
		return "a disk was lost, and none is proven"
	case !isProven && isTaken:
		return "a recovery was given up halfway, and no disk is proven"
	}
	return ""
}

// isTakenFromPair reports whether the register names a disk that a person's recovery has used up without reaching the log.
func (c *syncChecker) isTakenFromPair(v volume.State, i *image) bool {
	r := c.registers[v.ID]
	isNamed := i.chosen != "" && (i.chosen == r.Home.Disk || i.chosen == r.Partner.Disk)
	return isNamed && v.Claim.Sync && r.Term == v.Claim.Term && (i.State.Disk == "" || i.State.Founding)
}
