package loss

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// volumes predicts the fate of the volumes on the lost machines, and of their pods.
func (p *prediction) volumes() {
	seen := map[api.Key]bool{}
	for _, o := range p.after.Objects(volume.Key("", "").Kind) {
		if o.Deleted || seen[o.Key] || !p.isLost(volume.Of(o).Claim.Machine) || pod.IsExpendable(o, p.after) {
			continue
		}

		outlook := volume.OutlookOf(p.after, pod.Pods{}, o)
		heir, why := p.heir(outlook)
		pods := slices.DeleteFunc(outlook.Pods, func(o *lifecycle.Object) bool { return !p.follows(o) })
		after := failoverTime(outlook)
		for _, v := range outlook.Volumes {
			seen[v.Key] = true
			if heir != "" {
				p.say(Statement{Object: v.Key, Fate: Back, After: after, Heir: heir, CopyTime: p.copyTime(v, heir), Why: p.delay(outlook)})
			} else {
				p.say(p.waiting(v, why, o.Key))
			}
		}

		if heir != "" && len(pods) > 0 {
			p.movers = append(p.movers, &mover{pods: pods, volumes: outlook.Volumes, heir: heir, after: after})
			continue
		}
		for _, user := range pods {
			p.say(about(user, Waits, "its volumes wait"))
		}
	}
}

// failoverTime returns about how long after the loss of their home some volumes have a new one.
func failoverTime(o volume.Outlook) (after time.Duration) {
	for _, v := range o.Volumes {
		after = max(after, grace.Wait(v.Grace(), grace.IsShort(v.Fields)), leaseEnd(v.Fields))
	}
	return after
}

// delay describes the wait of volumes for a dead peer on a machine that runs, or returns "" if they would not wait.
func (p *prediction) delay(o volume.Outlook) string {
	if !slices.ContainsFunc(o.Volumes, func(v volume.State) bool { return volume.LosesWrites(p.after, v) }) {
		return ""
	}
	return fmt.Sprintf("up to %s later if only the peer dies", api.FormatDuration(volume.PeerPatience))
}

// copyTime returns when the copy that a volume fails over to was current. A synchronous volume may still have an unused periodic one.
func (p *prediction) copyTime(v volume.State, heir string) time.Time {
	if v.Claim.Sync {
		return time.Time{}
	}
	return p.facts.Copies[v.Key][heir]
}

// partners names the synchronous volumes that lose only their copy.
func (p *prediction) partners() {
	for _, o := range p.after.Objects(volume.Key("", "").Kind) {
		v := volume.In(p.after, o)
		switch partner := volume.Partner(v); {
		case o.Deleted || !p.isLost(partner) || !slices.Contains(p.remaining, v.Claim.Machine):
		case p.after.majority:
			p.say(Statement{Object: o.Key, Fate: Pauses, Why: "writes wait for some seconds, until the voters have dropped its copy on " + partner})
		default:
			p.say(Statement{Object: o.Key, Fate: Stops, Why: "writes wait until a majority of the voters is back to drop its copy on " + partner})
		}
	}
}

// follows reports whether a pod of a lost volume has no statement yet, and should run. It needs room even if it has none now.
func (p *prediction) follows(o *lifecycle.Object) bool {
	return (machineOf(o) == "" || p.isLost(machineOf(o))) && !o.Deleted && !o.Fields.Has(pod.FieldMachine) &&
		!o.Fields.Has(pod.FieldTicket) && o.Fields.String("lifecycle.target") != api.TargetStopped
}

// heir returns the first machine whose copies are all recent enough for a failover, or else the reason.
func (p *prediction) heir(o volume.Outlook) (machine, why string) {
	for _, machine := range o.Heirs {
		unusable := func(v volume.State) bool {
			at, exists := p.facts.Copies[v.Key][machine]
			return !v.Claim.Sync && p.facts.Copies != nil && (!exists || p.after.Now().Add(grace.Usual).Sub(at) > volume.MaxLoss(v.Fields))
		}
		if !slices.ContainsFunc(o.Volumes, unusable) {
			return machine, ""
		}
	}
	if o.Why == "" {
		return "", "the copies are missing, or too old for a failover"
	}
	return "", o.Why
}

// waiting returns the statement of a volume that does not fail over, with the newest data that a person could continue from. why is the
// reason for the first volume of its group.
func (p *prediction) waiting(v volume.State, why string, first api.Key) Statement {
	s := Statement{Object: v.Key, Fate: Waits, Why: why}
	if v.Key != first {
		s.Why = fmt.Sprintf("its pods also use %s, which waits", first)
	}
	if partner := volume.Partner(v); slices.Contains(p.remaining, partner) && slices.Contains(volume.Copies(v), partner) {
		s.Heir = partner
		return s
	}
	isEmpty := func(machine string) bool { return slices.Contains(p.facts.Empty[v.Key], machine) }
	for _, machine := range p.remaining {
		if at := p.facts.Copies[v.Key][machine]; at.After(s.CopyTime) && !isEmpty(machine) {
			s.Heir, s.CopyTime = machine, at
		}
	}

	copied := slices.DeleteFunc(volume.Copies(v), func(machine string) bool { return p.isLost(machine) || isEmpty(machine) })
	switch backup := v.Status.Time("status.backup.time"); {
	case s.Heir != "" || p.facts.Copies == nil:
	case len(copied) > 0:
		s.Why += "; it should have a copy on " + copied[0] + ", which has not confirmed that"
	case backup.IsZero():
		s.Why += "; no remaining machine has a copy, and it has no backup"
	default:
		s.Why += fmt.Sprintf("; its last backup is %s old", api.FormatDuration(p.after.Now().Sub(backup).Round(time.Second)))
	}
	return s
}

// moves names the pods whose volumes may leave a remaining machine. The loss of any machine makes them check whether theirs still fits.
func (p *prediction) moves() {
	if p.facts.Copies == nil { // a brief forecast has no time for this
		return
	}

	for _, o := range p.after.Objects(volume.Key("", "").Kind) {
		home := volume.Of(o).Home()
		if o.Deleted || !slices.Contains(p.remaining, home) || p.isLost(volume.Of(o).Claim.Machine) {
			continue
		}
		if target, _ := volume.Target(p.after, pod.Pods{}, o); target == home {
			continue
		}

		rival := &mover{volumes: []volume.State{volume.Of(o)}, isRival: true}
		for _, user := range (pod.Pods{}).Users(p.after, o.Key) {
			if !user.Pod.Deleted && !slices.ContainsFunc(p.statements, func(s Statement) bool { return s.Object == user.Pod.Key }) {
				p.say(about(user.Pod, Moves, "its volumes are due to leave "+home))
				rival.pods = append(rival.pods, user.Pod)
			}
		}
		if len(rival.pods) > 0 {
			p.movers = append(p.movers, rival)
		}
	}
}
